import { spawn } from 'node:child_process';
import { once } from 'node:events';

const OUTPUT_BYTES = 1024 * 1024;
const STDERR_LENGTH = 64 * 1024;

export interface ToolOptions {
  readonly cwd?: string | undefined;
  /** The whole environment. Default: that of this process. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly input?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The time after which the tool is stopped. Default: no limit. */
  readonly timeoutMs?: number;
  /** The size of the standard output above which the tool is stopped. */
  readonly outputBytes?: number;
  /**
   * What happens at a limit or an abort. With `terminate`, the default, the tool gets TERM and can clean up. With
   * `killGroup` it runs in a process group of its own, without the terminal, and the whole group gets KILL.
   */
  readonly stop?: 'terminate' | 'killGroup';
}

/**
 * Why this process has stopped a tool. The reason counts whatever the exit code is: Podman 4 exits with 0 when it
 * receives TERM.
 */
type StopReason = 'aborted' | 'timedOut' | 'tooMuchOutput';

type ToolEnd =
  | { readonly kind: 'exited'; readonly exitCode: number }
  | { readonly kind: 'signalled'; readonly signal: string | null }
  | { readonly kind: 'notStarted'; readonly cause: Error }
  | { readonly kind: StopReason };

export interface ToolResult {
  readonly end: ToolEnd;
  /** The failure as an error, or null if the tool has exited with 0 by itself. */
  readonly error: Error | null;
  readonly stdout: Buffer;
  /** The standard error of the tool, or only its end if it is long. */
  readonly stderr: string;
}

/**
 * Runs a program that must succeed, and returns its standard output.
 * @throws the `error` of its result
 */
export async function readTool(command: readonly string[], options?: ToolOptions): Promise<string> {
  const { error, stdout } = await runTool(command, options);
  if (error !== null) throw error;
  return stdout.toString();
}

/** Runs a program without a shell until it has exited and its outputs are closed. Every failure is a result. */
export async function runTool(command: readonly string[], options: ToolOptions = {}): Promise<ToolResult> {
  const output: Output = { stdout: [], stderr: '' };
  const end = await collectOutput(command, options, output).catch((cause: Error): ToolEnd => ({
    kind: 'notStarted',
    cause,
  }));
  const { stdout, stderr } = output;
  return { end, error: describeFailure(command, end, stderr), stdout: Buffer.concat(stdout), stderr };
}

/** Kills the process group of a child that was started with `detached`. */
export function killGroup(pid: number, signal: NodeJS.Signals = 'SIGKILL'): void {
  try {
    process.kill(-pid, signal);
  } catch {
    // All processes of the group have already ended.
  }
}

interface Output {
  readonly stdout: Buffer[];
  stderr: string;
}

/** @throws a system error if the program cannot be started */
async function collectOutput(
  [program = '', ...args]: readonly string[],
  options: ToolOptions,
  output: Output,
): Promise<ToolEnd> {
  const { cwd, env, input, signal, timeoutMs, outputBytes = OUTPUT_BYTES, stop = 'terminate' } = options;
  if (signal?.aborted) return { kind: 'aborted' };
  const child = spawn(program, args, { cwd, env, detached: stop === 'killGroup' });
  const { pid } = child;
  if (pid === undefined) throw (await once(child, 'error'))[0];

  const { promise, resolve } = Promise.withResolvers<ToolEnd>();
  let stopped: ToolEnd | undefined;
  const stopTool = (kind: StopReason): void => {
    stopped ??= { kind };
    // The outputs are closed here, because the tool's children may keep them open.
    child.stdout.destroy();
    child.stderr.destroy();
    if (stop === 'killGroup') killGroup(pid);
    else child.kill();
    // The clean-up after TERM is awaited, unless the caller has given up.
    if (stop === 'killGroup' || kind === 'aborted') resolve(stopped);
  };
  const abort = (): void => stopTool('aborted');
  signal?.addEventListener('abort', abort);
  const timer = timeoutMs === undefined ? undefined : setTimeout(() => stopTool('timedOut'), timeoutMs);

  // Sending the signal fails if the tool has become another user. Its end is then not awaited.
  child.on('error', () => stopped && resolve(stopped));
  child.on('close', (exitCode, endedBy) =>
    resolve(stopped ?? (exitCode === null ? { kind: 'signalled', signal: endedBy } : { kind: 'exited', exitCode })),
  );
  let bytes = 0;
  child.stdout.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > outputBytes) stopTool('tooMuchOutput');
    else output.stdout.push(chunk);
  });
  child.stderr.setEncoding('utf8');
  child.stderr.on('data', (text: string) => (output.stderr = (output.stderr + text).slice(-STDERR_LENGTH)));
  // Write errors are ignored, because a program may exit without reading its input. Its exit code says why.
  child.stdin.on('error', () => undefined).end(input);

  return await promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  });
}

function describeFailure(command: readonly string[], end: ToolEnd, stderr: string): Error | null {
  if (end.kind === 'exited' && end.exitCode === 0) return null;
  if (end.kind === 'notStarted') return end.cause;
  if (end.kind === 'aborted') return new DOMException('The operation was aborted', 'AbortError');
  if (end.kind === 'tooMuchOutput') return new Error(`${command[0]} printed too much`);
  // The fields of `end` are added to the error so that they appear in logs.
  return Object.assign(new Error(`Command failed: ${command.join(' ')}\n${stderr}`), end);
}
