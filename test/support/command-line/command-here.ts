import { Readable, Writable } from 'node:stream';
import type { StopSignal } from '../../../node/cli/terminal/command-context.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { buildProgram } from '../../../node/cli/run-program.ts';
import { PROGRAM } from '../../../node/program.ts';
import type { CommandResult } from './command-line.ts';

export interface CommandHere {
  /** What it has written so far. */
  readonly written: { stdout: string; stderr: string };
  readonly ended: Promise<CommandResult>;
  /** At most once: a second interrupt would end the process of the test. */
  interrupt(): void;
}

/**
 * Starts `quorate` within the process of the test, which saves the time that a program needs to start.
 * @param typed the input at a terminal of 100 columns; without it, there is no terminal
 */
export function startHere(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  typed?: string,
): CommandHere {
  const terminal = typed === undefined ? {} : { isTTY: true, columns: 100 };
  const written = { stdout: '', stderr: '' };
  const output = (name: keyof typeof written) =>
    new ProgramOutput(
      Object.assign(
        new Writable({
          write(chunk, _encoding, done) {
            written[name] += String(chunk);
            done();
          },
        }),
        terminal,
      ),
    );
  const listeners = new Set<(signal: StopSignal) => void>();
  const context = {
    env,
    stdin: Object.assign(Readable.from(typed ?? []), terminal),
    stdout: output('stdout'),
    stderr: output('stderr'),
    onSignal(listener: (signal: StopSignal) => void) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    onExit: () => () => undefined,
    program: PROGRAM,
  };
  let code: number | null = null;
  const parsed = buildProgram(context, (end) => (code = end)).parseAsync(args, { from: 'user' });
  return {
    written,
    ended: parsed.then(() => ({ code, ...written })),
    interrupt: () => listeners.forEach((one) => one('SIGINT')),
  };
}
