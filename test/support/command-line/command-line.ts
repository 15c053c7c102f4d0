import { execFile } from 'node:child_process';
import { cleanEnvironment } from '../nodes/node-process.ts';
import { QUORATE } from '../nodes/program.ts';

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly timeoutMs?: number;
  /** The command, if it is not that of the current sources. */
  readonly program?: string;
}

/** Runs `quorate` to its end; a code other than 0 is a result, not an error. */
export function runQuorate(
  args: readonly string[],
  { env = {}, stdin = '', timeoutMs = 120_000, program = QUORATE }: RunOptions = {},
): Promise<CommandResult> {
  const { promise, resolve } = Promise.withResolvers<CommandResult>();
  const child = execFile(
    program,
    args,
    { env: cleanEnvironment(env), timeout: timeoutMs, maxBuffer: 64 * 1024 * 1024 },
    (_error, stdout, stderr) => resolve({ code: child.exitCode, stdout, stderr }),
  );
  child.stdin?.end(stdin);
  return promise;
}
