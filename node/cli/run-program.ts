import { Command, CommanderError, Option } from 'commander';
import { COMMANDS } from './command-list.ts';
import { COMPLETION } from './commands/program/program-commands.ts';
import { addCommand, addFlags } from './flags/add-command.ts';
import { hideTokens } from './flags/hide-tokens.ts';
import { CONNECTION_FLAGS } from './flags/options.ts';
import { expectUtf8Arguments } from './flags/raw-arguments.ts';
import { type CommandContext, processContext } from './terminal/command-context.ts';
import type { Output } from './terminal/output.ts';
import { actionContext, EXIT } from './terminal/result.ts';

/** The code of the CommanderError that `--version` ends the parsing with. */
const VERSION_REQUESTED = 'quorate.version';

/** Runs the command that the arguments name, and ends the process with its exit code. */
export async function runProgram(args: readonly string[]): Promise<never> {
  hideTokens(args);
  const context = processContext();
  const code = await runCommand(context, args);
  // An error here means that neither stream can be written, so it cannot be reported.
  await Promise.allSettled([context.stdout.flush(), context.stderr.flush()]);
  process.exit(code);
}

/** Reports an error of the command to standard error. @returns the exit code */
export async function runCommand(context: CommandContext, args: readonly string[]): Promise<number> {
  let code: number = EXIT.done;
  const onEnd = (ended: number): void => {
    code = ended;
  };
  const program = buildProgram(context, onEnd, commandsFor(args));
  const format = asksForJson(args) ? 'json' : 'text';
  if (format === 'json') silence(program);
  try {
    expectUtf8Arguments(args);
    await program.parseAsync(args, { from: 'user' });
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
      await reportError(context.stderr, await usageErrorOf(error, `${pathOf(program, args)} --help`), { format });
    return EXIT.usage;
  }
}

/** Adding all flags to the parser takes long, so it gets only the command that comes first, if one does. */
function commandsFor([first]: readonly string[]): typeof COMMANDS {
  const named = Object.values(COMMANDS).flatMap((list) => list.filter(({ declaration }) => declaration.name === first));
  return named.length === 0 || first === COMPLETION.name ? COMMANDS : { 'Commands:': named };
}

/** Builds the parser. It imports no action, so that the help and every command start quickly. */
export function buildProgram(context: CommandContext, onEnd: (exitCode: number) => void, listed = COMMANDS): Command {
  const program = new Command('quorate')
    .description('A job API on a peer-to-peer cluster: submit a job to any node, and the cluster runs it.')
    .usage('COMMAND [OPTIONS]')
    .enablePositionalOptions()
    .exitOverride()
    .showSuggestionAfterError()
    .configureHelp({ sortSubcommands: false, showGlobalOptions: false })
    .configureOutput({
      outputError: (text, write) => write(describeUsageError(text)),
      writeOut: (text) => writeHelp(context.stdout, text),
      writeErr: (text) => writeHelp(context.stderr, text),
    })
    .helpCommand('help [COMMAND]', 'show the help of a command')
    .helpOption('-h, --help', 'show this help');
  addFlags(program, CONNECTION_FLAGS);
  program.addOption(new Option('--version', 'print the version')).on('option:version', () => {
    throw new CommanderError(0, VERSION_REQUESTED, 'the version was requested');
  });
  program.addHelpText(
    'after',
    `
Environment:
  QUORATE_URL    addresses of nodes, separated by commas (default: http://127.0.0.1:8750)
  QUORATE_TOKEN  access token

Exit codes: 0 success, 1 failure (run: the job's exit code), 2 invalid usage, 3 no node reachable, 4 refused.

Start here:  quorate dev   then, in another terminal:   quorate run -- echo hi`,
  );
  const host = { program, context, onEnd };
  for (const [heading, commands] of Object.entries(listed)) {
    program.commandsGroup(heading);
    for (const command of commands) addCommand(host, command);
  }
  showHelpAfterErrors(program, 'quorate');
  return program;
}

/** The parser cannot wait. A failure is found when the stream is flushed. */
function writeHelp(output: Output, text: string): void {
  output.write(text).catch(() => undefined);
}

/** @param text from the parser, such as `error: unknown option '--frob'`, with an optional suggestion on the next line */
function describeUsageError(text: string): string {
  return text.replace(/^error: ([^\n]*)(?:\n\(Did you mean ([^)]*)\?\))?/, (_, what: string, meant?: string) => {
    return `quorate: ${what}${meant === undefined ? '' : `; did you mean ${meant}?`} (usage)`;
  });
}

function showHelpAfterErrors(command: Command, path: string): void {
  command.showHelpAfterError(`  next: ${path} --help`);
  for (const child of command.commands) showHelpAfterErrors(child, `${path} ${child.name()}`);
}

/** Used before the arguments are parsed. The arguments after `--` belong to the command of the job. */
function asksForJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return (end === -1 ? args : args.slice(0, end)).includes('--json');
}

/** The parser's own text about errors is not JSON. */
function silence(program: Command): void {
  for (const command of [program, ...program.commands, ...program.commands.flatMap(({ commands }) => commands)]) {
    command.configureOutput({ writeErr: () => undefined });
  }
}

/** The full name of the command that the arguments select, such as `quorate queues set`. */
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

async function usageErrorOf({ code, message }: CommanderError, next: string): Promise<Error> {
  const { UsageError } = await import('../client/usage-error.ts');
  const what = message.replace(/^error: /, '').replace(/\n\(Did you mean (.*)\?\)$/, '; did you mean $1?');
  return new UsageError(code === 'commander.help' ? 'no command was given' : what, next);
}
