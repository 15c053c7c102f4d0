import type { Command } from 'commander';
import type { ObjectKind } from '../../../../src/base/object-names.ts';
import { unreachable } from '../../../../src/base/errors.ts';
import { quote } from '../../../../src/base/text.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { EXIT } from '../../terminal/result.ts';
import { kindOfFlag, kindOfOperand, readIdWords } from './id-words.ts';
import type { COMPLETION } from './program-commands.ts';

type Shell = 'bash' | 'zsh' | 'fish';

/** A command, with everything that a shell needs to complete it. */
interface Node {
  /** The words that lead to the command, without the program's name. */
  readonly path: readonly string[];
  readonly description: string;
  readonly flags: readonly Flag[];
  readonly children: readonly Node[];
  /** The hidden aliases. The shell does not offer them, but completes what follows them. */
  readonly aliases: readonly Node[];
  /** The valid values of the first operand. */
  readonly choices: readonly string[];
  /** The kind of object whose id the first operand accepts. */
  readonly kind: ObjectKind | undefined;
}

interface Flag {
  readonly names: readonly string[];
  readonly description: string;
  readonly takesValue: boolean;
  readonly choices: readonly string[];
  /** The kind of object whose id the flag accepts. */
  readonly kind: ObjectKind | undefined;
}

export const completion: Action<typeof COMPLETION> = async (context, { shell }, { ids }, program) => {
  if (ids !== undefined)
    return { text: (await readIdWords(connect(context, program.opts(), { unreachableMs: 0 }), ids)).join('\n') };
  await context.stdout.write(completionScript(shell, program));
  return EXIT.done;
};

/**
 * Returns a completion script for all commands and options. To complete ids, the script queries the cluster that the
 * environment names. It offers no ids if the command line names another cluster or token.
 */
export function completionScript(shell: Shell, program: Command): string {
  const nodes = flatten(nodeOf(program, []));
  switch (shell) {
    case 'bash':
      return bashScript(nodes);
    case 'zsh':
      return zshScript(nodes);
    case 'fish':
      return fishScript(nodes);
    default:
      return unreachable(shell);
  }
}

function nodeOf(command: Command, path: readonly string[]): Node {
  const help = command.createHelp();
  const flags = help.visibleOptions(command).map((option) => ({
    names: [option.short, option.long].filter((name) => name !== undefined),
    description: option.description,
    takesValue: option.required || option.optional,
    choices: option.argChoices ?? [],
    kind: kindOfFlag(option),
  }));
  const visible = help.visibleCommands(command);
  const nodeOfChild = (child: Command): Node => nodeOf(child, [...path, child.name()]);
  const children = visible.filter((child) => child.name() !== 'help').map(nodeOfChild);
  const aliases = command.commands.filter((child) => !visible.includes(child)).map(nodeOfChild);
  const choices = command.registeredArguments[0]?.argChoices ?? [];
  const [kind] = command.registeredArguments.map(kindOfOperand);
  return { path, description: command.summary() || command.description(), flags, children, aliases, choices, kind };
}

function flatten(node: Node): readonly Node[] {
  return [node, ...[...node.children, ...node.aliases].flatMap(flatten)];
}

/** Returns the subcommands and choices that may follow a command. */
function wordsAfter(node: Node): readonly string[] {
  return [...node.children.map((child) => child.path.at(-1) ?? ''), ...node.choices];
}

function bashScript(nodes: readonly Node[]): string {
  const cases = nodes.map((node) => {
    const words = [...wordsAfter(node), ...node.flags.flatMap((flag) => flag.names)];
    const values = valueCases(node, {
      ofAny: "words=''; files=1",
      ofKind: (kind) => `words='' kind=${quote(kind)}`,
      ofChoices: (choices) => `words=${quote(choices.join(' '))} kind=''`,
    });
    return [
      `    ${quote(node.path.join(' '))})`,
      `      words=${quote(words.join(' '))} kind=${quote(node.kind ?? '')}`,
      ...values,
      '      ;;',
    ].join('\n');
  });
  const parents = nodes.filter((node) => node.path.length > 0).map((node) => quote(node.path.join(' ')));
  return `# quorate completion for bash
_quorate() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} path='' words='' kind='' files=0 index word
  for ((index = 1; index < COMP_CWORD; index++)); do
    word=\${COMP_WORDS[index]}
    [[ $word == -- ]] && { COMPREPLY=($(compgen -f -- "$current")); return; }
    case "\${path:+$path }$word" in
      ${parents.join(' | ')}) path="\${path:+$path }$word" ;;
    esac
  done
  case $path in
${cases.join('\n')}
  esac
  if ((files)); then COMPREPLY=($(compgen -f -- "$current")); return; fi
  if [[ $kind && $current != -* && \${COMP_WORDS[*]} != *--url* && \${COMP_WORDS[*]} != *--token* ]]; then
    words+=" $(quorate completion bash --ids "$kind" 2>/dev/null)"
  fi
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  if [[ \${#COMPREPLY[@]} -eq 0 && $current != -* ]]; then COMPREPLY=($(compgen -f -- "$current")); fi
}
complete -o filenames -F _quorate quorate
`;
}

/** Returns a `case` statement that completes the value of the preceding flag. Its syntax suits both bash and zsh. */
function valueCases(
  node: Node,
  complete: {
    readonly ofAny: string;
    readonly ofKind: (kind: ObjectKind) => string;
    readonly ofChoices: (choices: readonly string[]) => string;
  },
): readonly string[] {
  const valued = node.flags.filter((flag) => flag.takesValue);
  const any = valued
    .filter((flag) => flag.choices.length === 0 && flag.kind === undefined)
    .flatMap((flag) => flag.names);
  const chosen = valued.filter((flag) => flag.choices.length > 0);
  const lines = [
    ...(any.length === 0 ? [] : [`        ${any.join(' | ')}) ${complete.ofAny} ;;`]),
    ...valued.flatMap(({ names, kind }) => (kind ? `        ${names.join(' | ')}) ${complete.ofKind(kind)} ;;` : [])),
    ...chosen.map((flag) => `        ${flag.names.join(' | ')}) ${complete.ofChoices(flag.choices)} ;;`),
  ];
  return lines.length === 0 ? [] : ['      case $previous in', ...lines, '      esac'];
}

function zshScript(nodes: readonly Node[]): string {
  const cases = nodes.map((node) => {
    const words = [
      ...node.children.map((child) => describeForZsh(child.path.at(-1) ?? '', child.description)),
      ...(node.kind ? [`$(_quorate_ids ${quote(node.kind)})`] : []),
      ...node.choices.map((choice) => describeForZsh(choice, '')),
      ...node.flags.flatMap((flag) => flag.names.map((name) => describeForZsh(name, flag.description))),
    ];
    const values = valueCases(node, {
      ofAny: '_files; return',
      ofKind: (kind) => `compadd -- $(_quorate_ids ${quote(kind)}); return`,
      ofChoices: (choices) => `compadd -- ${choices.map(quote).join(' ')}; return`,
    });
    return [`    ${quote(node.path.join(' '))})`, ...values, `      entries=(${words.join(' ')})`, '      ;;'].join(
      '\n',
    );
  });
  const parents = nodes.filter((node) => node.path.length > 0).map((node) => quote(node.path.join(' ')));
  return `#compdef quorate
_quorate_ids() {
  [[ \${words[CURRENT]} == -* || "$words" == *--(url|token)* ]] || quorate completion zsh --ids "$1" 2>/dev/null
}
_quorate() {
  local previous=\${words[CURRENT-1]} place='' word
  local -a entries
  for word in "\${(@)words[2,CURRENT-1]}"; do
    [[ $word == -- ]] && { _files; return; }
    case "\${place:+$place }$word" in
      ${parents.join(' | ')}) place="\${place:+$place }$word" ;;
    esac
  done
  case $place in
${cases.join('\n')}
  esac
  _describe 'quorate' entries || _files
}
if [[ \${funcstack[1]} == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
`;
}

function describeForZsh(word: string, description: string): string {
  const name = word.replaceAll(':', '\\:');
  return quote(description === '' ? name : `${name}:${description}`);
}

function fishScript(nodes: readonly Node[]): string {
  const lines = nodes.flatMap((node) => {
    const condition = quote(`__quorate_at ${quote(node.path.join(' '))}`);
    return [
      ...node.children.map(
        (child) =>
          `complete -c quorate -f -n ${condition} -a ${quote(child.path.at(-1) ?? '')} -d ${quote(child.description)}`,
      ),
      ...(node.kind ? [`complete -c quorate -n ${condition} ${fishIds(node.kind)}`] : []),
      ...node.choices.map((choice) => `complete -c quorate -f -n ${condition} -a ${quote(choice)}`),
      ...node.flags.map(
        (flag) => `complete -c quorate -n ${condition} ${fishFlag(flag)} -d ${quote(flag.description)}`,
      ),
    ];
  });
  const parents = nodes.filter((node) => node.path.length > 0).map((node) => quote(node.path.join(' ')));
  return `# quorate completion for fish
function __quorate_ids
    string match -qr -- '--(url|token)' (commandline -opc); or quorate completion fish --ids $argv[1] 2>/dev/null
end
function __quorate_at
    set -l place
    for word in (commandline -opc)[2..]
        if contains -- "$place$word" ${parents.join(' ')}
            set place "$place$word "
        end
    end
    test (string trim -- "$place") = "$argv[1]"
end
${lines.join('\n')}
`;
}

function fishFlag(flag: Flag): string {
  const names = flag.names.map((name) => (name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`));
  if (flag.takesValue) names.push('-r');
  if (flag.choices.length > 0) names.push(`-f -a ${quote(flag.choices.join(' '))}`);
  if (flag.kind) names.push(fishIds(flag.kind));
  return names.join(' ');
}

function fishIds(kind: ObjectKind): string {
  return `-f -a '(__quorate_ids "${kind}")'`;
}
