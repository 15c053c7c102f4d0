import { Command, CommanderError, Option } from 'commander';
import { UsageError } from '../client/usage-error.ts';
import type { MemberLayer } from '../server/layer.ts';
import { listCommands } from './command-list.ts';
import { COMPLETION } from './commands/program/program-commands.ts';
import { addCommand, addFlags } from './flags/add-command.ts';
import type { Declaration, LazyCommand } from './flags/define-command.ts';
import { hideTokens } from './flags/hide-tokens.ts';
import { CONNECTION_FLAGS } from './flags/options.ts';
import { expectUtf8Arguments } from './flags/raw-arguments.ts';
import { selectCommand, type UnknownCommand } from './flags/select-command.ts';
import type { CommandLayer } from './layer.ts';
import { mainHelp } from './main-help.ts';
import { type CommandContext, processContext, type Program } from './terminal/command-context.ts';
import type { ProgramOutput } from './terminal/program-output.ts';
import { actionContext, EXIT } from './terminal/result.ts';

/** The code of the CommanderError that `--version` ends the parsing with. */
const VERSION_REQUESTED = 'quorate.version';

type Layer = CommandLayer & MemberLayer;

/** Runs the command that the arguments name, and ends the process with its exit code. */
export async function runProgram(program: Program<Layer>, args: readonly string[]): Promise<never> {
  hideTokens(args);
  const context = processContext(program);
  const code = await runCommand(context, args);
  // An error here means that neither stream can be written, so it cannot be reported.
  await Promise.allSettled([context.stdout.flush(), context.stderr.flush()]);
  process.exit(code);
}

/** Runs the command that the arguments name, reports any error to standard error, and returns the exit code. */
export async function runCommand(context: CommandContext<Layer>, args: readonly string[]): Promise<number> {
  let code: number = EXIT.done;
  const onEnd = (ended: number): void => {
    code = ended;
  };
  const commands = listCommands(context.program.layers);
  const declarations = commands.map(({ declaration }) => declaration);
  const selected = selectCommand(declarations, args);
  const program = buildProgram(
    context,
    onEnd,
    commandsFor(commands, selected.kind === 'known' ? selected.name : selected.noun?.name),
  );
  const format = asksForJson(args) ? 'json' : 'text';
  if (format === 'json') silence(program);
  try {
    expectUtf8Arguments(args);
    if (selected.kind === 'unknown') await refuseUnlessOperand(context, declarations, selected);
    await program.parseAsync(selected.kind === 'known' ? selected.args : args, { from: 'user' });
    return code;
  } catch (error) {
    if (error instanceof CommanderError && error.code === VERSION_REQUESTED) {
      const { versionResult } = await import('./commands/program/version.ts');
      await actionContext(context, format).print(versionResult());
      return EXIT.done;
    }
    if (error instanceof CommanderError && error.exitCode === 0) return EXIT.done;
    const { reportError } = await import('./terminal/report-error.ts');
    if (!(error instanceof CommanderError)) return reportError(context.stderr, error, { format });
    if (format === 'json')
      await reportError(context.stderr, usageErrorOf(error, `${pathOf(program, args)} --help`), { format });
    return EXIT.usage;
  }
}

/**
 * Returns the commands that the parser needs. Adding all flags is slow, so the parser gets only the named command. It
 * gets all commands if none is named, or for completion.
 */
function commandsFor(commands: readonly LazyCommand[], name: string | undefined): readonly LazyCommand[] {
  if (name === undefined || name === COMPLETION.name) return commands;
  return commands.filter(({ declaration }) => declaration.name === name);
}

/**
 * Throws a usage error for an unknown command, unless the word may be an operand. A script may give its backup any
 * name, but at a terminal `backup lst` is more likely a typo.
 */
async function refuseUnlessOperand(
  { stdout }: CommandContext,
  declarations: readonly Declaration[],
  unknown: UnknownCommand,
): Promise<void> {
  const { word, noun, mayBeOperand } = unknown;
  if (mayBeOperand && !(stdout.isTerminal && /^[a-z]+$/.test(word))) return;
  const { describeUnknownCommand, suggestCommands } = await import('./flags/suggest-command.ts');
  const meant = suggestCommands(declarations, unknown);
  if (mayBeOperand && meant.length === 0 && !['show', 'status', 'restore'].includes(word)) return;
  const help = noun === null ? 'quorate --help' : `quorate ${noun.name} --help`;
  throw new UsageError(
    describeUnknownCommand(unknown, meant),
    mayBeOperand ? `for a file of this name, write ./${word}` : help,
  );
}

/** Builds the parser. It imports no action, so that the help and every command start quickly. */
export function buildProgram(
  context: CommandContext<Layer>,
  onEnd: (exitCode: number) => void,
  listed = listCommands(context.program.layers),
): Command {
  const { layers } = context.program;
  const program = new Command('quorate')
    .enablePositionalOptions()
    .exitOverride()
    .showSuggestionAfterError()
    .configureHelp({ sortSubcommands: false, showGlobalOptions: false })
    .configureOutput({
      outputError: (text, write) => write(describeUsageError(withoutArguments(text))),
      writeOut: (text) => writeHelp(context.stdout, text),
      writeErr: (text) => writeHelp(context.stderr, text),
    })
    .helpCommand('help [COMMAND]', 'show the help of a command')
    .helpOption('-h, --help', 'show this help');
  addFlags(program, CONNECTION_FLAGS);
  program.addOption(new Option('--version', 'print the version')).on('option:version', () => {
    throw new CommanderError(0, VERSION_REQUESTED, 'the version was requested');
  });
  for (const command of listed) addCommand({ program, context, onEnd }, command);
  // The main help is configured last, because commands that are added afterwards would inherit it.
  program.configureHelp({ formatHelp: () => mainHelp(layers) });
  showHelpAfterErrors(program, 'quorate');
  return program;
}

/** Writes without waiting, because the parser is synchronous. */
function writeHelp(output: ProgramOutput, text: string): void {
  // A write error can be ignored here, because the stream throws it again at the next write or flush.
  output.write(text).catch(() => undefined);
}

/**
 * Rewrites an error of the parser in the style of the program's other errors.
 * @param text the parser's message, such as `error: unknown option '--frob'`, with an optional suggestion on the next
 * line
 */
function describeUsageError(text: string): string {
  return text.replace(/^error: ([^\n]*)(?:\n\(Did you mean ([^)]*)\?\))?/, (_, what: string, meant?: string) => {
    return `quorate: ${what}${meant === undefined ? '' : `; did you mean ${meant}?`} (usage)`;
  });
}

/** Removes the list of arguments from the parser's message that there are too many, because one may be a secret. */
function withoutArguments(message: string): string {
  return message.replace(/^(error: too many arguments.*? but got \d+): .*\./s, '$1.');
}

function showHelpAfterErrors(command: Command, path: string): void {
  command.showHelpAfterError(`  next: ${path} --help`);
  for (const child of command.commands) showHelpAfterErrors(child, `${path} ${child.name()}`);
}

/** Returns whether the unparsed arguments contain `--json`. Arguments after `--` belong to the job's command. */
function asksForJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return (end === -1 ? args : args.slice(0, end)).includes('--json');
}

/** Suppresses the parser's own error messages, which are not JSON. */
function silence(program: Command): void {
  for (const command of [program, ...program.commands, ...program.commands.flatMap(({ commands }) => commands)]) {
    command.configureOutput({ writeErr: () => undefined });
  }
}

/** Returns the full name of the command that the arguments select, such as `quorate queue set`. */
function pathOf(program: Command, args: readonly string[]): string {
  let named: Command = program;
  const path = ['quorate'];
  for (const word of args) {
    const next = named.commands.find((command) => command.name() === word);
    if (next === undefined) continue;
    named = next;
    path.push(word);
  }
  return path.join(' ');
}

function usageErrorOf({ code, message }: CommanderError, next: string): Error {
  const what = withoutArguments(message)
    .replace(/^error: /, '')
    .replace(/\n\(Did you mean (.*)\?\)$/, '; did you mean $1?');
  return new UsageError(code === 'commander.help' ? 'no command was given' : what, next);
}
