import type { Command } from 'commander';
import type { CommandContext } from '../terminal/command-context.ts';
import { connectionOptions } from './options.ts';

/** What the functions that declare commands need. */
export interface Declare {
  readonly program: Command;
  readonly context: CommandContext;
  /** Receives the exit code of the command. */
  readonly onEnd: (exitCode: number) => void;
}

/** Declares a command that sends requests to a cluster. */
export function clientCommand(declare: Declare, usage: string, description: string): Command {
  return connectionOptions(declare.program.command(usage).description(description));
}

/**
 * Sets the function that a command runs; its file is loaded when it runs. The function receives the context, the
 * operands and the given options, including those before the name of the command, and returns the exit code.
 */
export function setAction<Operands extends readonly unknown[], Options>(
  declare: Declare,
  command: Command,
  load: () => Promise<(context: CommandContext, operands: Operands, options: Options) => Promise<number>>,
): Command {
  return command.action(async (...args: unknown[]) => {
    const perform = await load();
    // Commander calls with the operands, then the options, then the command.
    const operands = args.slice(0, -2) as unknown as Operands;
    const options = { ...declare.program.opts(), ...givenOptions(command) } as Options;
    declare.onEnd(await codeOf(declare, command, () => perform(declare.context, operands, options), options ?? {}));
  });
}

/** Runs the command and returns its exit code. An error is reported in JSON if the user requested that. */
async function codeOf(
  { context }: Declare,
  command: Command,
  perform: () => Promise<number>,
  options: object,
): Promise<number> {
  try {
    const code = await perform();
    await context.stdout.flush();
    return code;
  } catch (error) {
    const { errorFormat, reportError } = await import('../terminal/report-error.ts');
    return reportError(context.stderr, error, { format: errorFormat(options), command: firstWordOf(command) });
  }
}

/** The first word after `quorate`. */
function firstWordOf(command: Command): string {
  const above = command.parent;
  return above === null || above.parent === null ? command.name() : firstWordOf(above);
}

/** The options that the user gave, without the defaults of commander. */
function givenOptions(command: Command): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(command.opts()).filter(([name]) => command.getOptionValueSource(name) === 'cli'),
  );
}
