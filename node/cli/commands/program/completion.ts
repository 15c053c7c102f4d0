import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import type { ObjectKind } from '../../../../src/base/object-names.ts';
import { unreachable } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { EXIT } from '../../terminal/result.ts';
import { kindOfFlag, kindOfOperand, readIdWords } from './id-words.ts';
import type { COMPLETION } from './program-commands.ts';

type Shell = 'bash' | 'zsh' | 'fish';

const BASH_FUNCTIONS = shellCode(readFileSync(new URL('./completion.sh', import.meta.url), 'utf8'));
const ZSH_FUNCTIONS = shellCode(readFileSync(new URL('./completion.zsh', import.meta.url), 'utf8'));
const FISH_FUNCTIONS = shellCode(readFileSync(new URL('./completion.fish', import.meta.url), 'utf8'));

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
  const choose = ['_quorate_choose() {', '  case $1 in', ...cases, '  esac', '}'];
  return ['# quorate completion for bash', ...defineIsCommand(nodes), ...choose, BASH_FUNCTIONS, ''].join('\n');
}

/** Returns the path of each command as a word of the shell. */
function commandPaths(nodes: readonly Node[]): readonly string[] {
  return nodes.filter((node) => node.path.length > 0).map((node) => quote(node.path.join(' ')));
}

/** Returns the lines of the function `_quorate_is_command`. Its syntax suits both bash and zsh. */
function defineIsCommand(nodes: readonly Node[]): readonly string[] {
  return ['_quorate_is_command() {', `  case $1 in ${commandPaths(nodes).join(' | ')}) ;; *) false ;; esac`, '}'];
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
  return lines.length === 0 ? [] : ['      case $2 in', ...lines, '      esac'];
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
  const offer = [
    '_quorate_offer() {',
    '  case $1 in',
    ...cases,
    '  esac',
    '  _describe quorate entries || _files',
    '}',
  ];
  return ['#compdef quorate', ...defineIsCommand(nodes), ...offer, ZSH_FUNCTIONS, ''].join('\n');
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
  const commands = `set -g __quorate_commands ${commandPaths(nodes).join(' ')}`;
  return ['# quorate completion for fish', commands, FISH_FUNCTIONS, ...lines, ''].join('\n');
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
