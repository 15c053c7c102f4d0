import { type Command, CommanderError } from 'commander';
import { type CommandContext, processContext } from './terminal/command-context.ts';
import { EXIT } from '../client/exit-codes.ts';
import { expectUtf8Arguments } from './flags/raw-arguments.ts';
import { buildProgram, VERSION_REQUESTED } from './program.ts';

/** Runs the command that the arguments name, and ends the process with its exit code. */
export async function runProgram(args: readonly string[]): Promise<never> {
  const context = processContext();
  const code = await runCommand(context, args);
  // An error here means that neither stream can be written, so it cannot be reported.
  await Promise.allSettled([context.stdout.flush(), context.stderr.flush()]);
  process.exit(code);
}

/** Reports an error of the command to standard error. @returns the exit code */
export async function runCommand(context: CommandContext, args: readonly string[]): Promise<number> {
  let code: number = EXIT.done;
  const program = buildProgram(context, (ended) => {
    code = ended;
  });
  const format = asksForJson(args) ? 'json' : 'text';
  if (format === 'json') silence(program);
  try {
    expectUtf8Arguments(args);
    await program.parseAsync(args, { from: 'user' });
    return code;
  } catch (error) {
    if (error instanceof CommanderError && error.code === VERSION_REQUESTED) {
      const { version } = await import('./commands/program/version.ts');
      return version(context, [], format === 'json' ? { json: true } : {});
    }
    if (error instanceof CommanderError && error.exitCode === 0) return EXIT.done;
    const { reportError } = await import('./terminal/report-error.ts');
    if (!(error instanceof CommanderError)) return reportError(context.stderr, error, { format });
    if (format === 'json')
      await reportError(context.stderr, await usageErrorOf(error, `${pathOf(program, args)} --help`), { format });
    return EXIT.usage;
  }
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

/** The command that was named, with those above it: the words that lead to it. */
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
  return new UsageError(code === 'commander.help' ? 'no command was named' : what, next);
}
