import { spawn } from 'node:child_process';
import { EngineError } from '../driver.ts';
import { lastLines } from './last-lines.ts';

const OUTPUT_BYTES = 8 * 1024 * 1024;
const ERROR_LENGTH = 2000;
const RUN_MS = 60_000;

export interface ProgramOptions {
  readonly signal: AbortSignal;
  readonly input?: string;
  /** The whole environment. Default: `programEnvironment()`. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  readonly timeoutMs?: number;
}

export interface ProgramResult {
  readonly exitCode: number;
  readonly stdout: string;
  /** Its end, trimmed. */
  readonly stderr: string;
}

/** The variables of this process without those of Quorate, which include tokens. */
export function programEnvironment(): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('QUORATE_')));
}

/**
 * Runs a program without a shell until it has exited and its outputs are closed. Any exit code is a result.
 * @throws EngineError `refused` if it cannot be started. `unreachable` if a signal ends it, or if it is aborted, takes
 * too long or prints too much; its process group is then killed.
 */
export function runProgram(command: readonly string[], options: ProgramOptions): Promise<ProgramResult> {
  const { signal, input = '', env = programEnvironment(), cwd, timeoutMs = RUN_MS } = options;
  const [program = '', ...args] = command;
  if (signal.aborted) return Promise.reject(new EngineError('unreachable', `${program} was not started in time`));
  const { promise, resolve, reject } = Promise.withResolvers<ProgramResult>();
  const child = spawn(program, args, { env, cwd, detached: true });
  const output: Buffer[] = [];
  let outputBytes = 0;
  let stderr = '';

  const kill = (why: string): void => {
    reject(new EngineError('unreachable', `${program} ${why}${stderr === '' ? '' : `: ${lastLines(stderr)}`}`));
    if (child.pid !== undefined) killGroup(child.pid);
    child.stdout.destroy();
    child.stderr.destroy();
  };
  const onAbort = (): void => kill('did not answer in time');
  const timer = setTimeout(() => kill(`did not answer within ${timeoutMs / 1000} s`), timeoutMs);
  signal.addEventListener('abort', onAbort);

  child.on('error', (cause) =>
    reject(new EngineError('refused', `cannot run ${program}: ${cause.message}`, { cause })),
  );
  child.on('close', (exitCode, endedBy) => {
    if (exitCode === null) reject(new EngineError('unreachable', `${program} was ended by ${endedBy}`));
    else resolve({ exitCode, stdout: Buffer.concat(output).toString(), stderr: stderr.trim() });
  });
  child.stdout.on('data', (chunk: Buffer) => {
    outputBytes += chunk.length;
    if (outputBytes > OUTPUT_BYTES) kill(`printed more than ${OUTPUT_BYTES} bytes`);
    else output.push(chunk);
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-ERROR_LENGTH)));
  // A program may end without reading; its exit code says why.
  child.stdin.on('error', () => undefined).end(input);

  return promise.finally(() => {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
  });
}

/** Kills the process group of a child that was started with `detached`. */
export function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // All of its processes have ended.
  }
}
