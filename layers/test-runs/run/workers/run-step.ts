import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { addAbortListener } from 'node:events';
import { Readable, type Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { errorCode } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { quote } from '../../../../src/base/text.ts';
import { exitCodeOfSignal } from '../../../../node/client/job-exit.ts';
import { killGroup } from '../../../../node/platform/run-tool.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import type { FinishedStep, StepControl } from './workspace.ts';

/** Receives what a shell writes to standard error. It never rejects. */
export type Sink = (chunk: Uint8Array) => Promise<void>;

/** The standard input of a shell, in pieces. */
export type ShellInput = AsyncIterable<string>;

/** How long a daemon that has left the process group may keep the output open. */
const LINGER_MS = 1000;

/**
 * Starts a shell with a guard. Descriptor 3 closes when this process exits, even if it is killed, and the guard then
 * kills the processes of the step.
 */
const GUARDED_SHELL = `({ trap '' TERM; read -r _ <&3; kill -KILL 0; } >/dev/null 2>&1 &); exec /bin/sh -s 3<&-`;

/** The folders of a step, quoted for a shell. */
export interface StepFolders {
  readonly project: string;
  readonly build: string;
  readonly in: string;
  readonly out: string;
}

/** A shell that runs a step. */
export interface Shell {
  /** Yields the output of the shell, and then returns its exit code, or null if it was stopped. */
  readonly output: AsyncGenerator<Uint8Array, number | null>;
  /** Kills all processes of the shell. See `StepControl.graceMs`. */
  stop(graceMs?: number): void;
}

/**
 * Returns the variables that number the workers of a run, and say whether it has `--reuse`.
 * @param at the position of the worker, counted from 0
 */
export function workerVariables(at: number, workers: number, reuse = false): Readonly<Record<string, string>> {
  const numbers = { QUORATE_TEST_WORKER: String(at + 1), QUORATE_TEST_WORKERS: String(workers) };
  return reuse ? { ...numbers, QUORATE_TEST_REUSE: '1' } : numbers;
}

/**
 * Returns the script of a step for `sh -s`. Unlike an argument, standard input can hold the names of any number of
 * tests.
 */
export function stepScript({ script, files = {} }: TestStep, folders: StepFolders): string {
  return [
    'exec 2>&1',
    // This run may be started by a test of another one.
    'unset QUORATE_TEST_IN_PLACE QUORATE_TEST_IN_SCRIPT',
    `export QUORATE_TEST_IN=${folders.in} QUORATE_TEST_OUT=${folders.out} QUORATE_TEST_BUILD=${folders.build}`,
    `mkdir -p "$QUORATE_TEST_IN" "$QUORATE_TEST_OUT" "$QUORATE_TEST_BUILD" && cd ${folders.project} || exit`,
    ...Object.entries(files).map(
      ([name, text]) => `printf %s ${quote(text)} >"$QUORATE_TEST_IN"/${quote(name)} || exit`,
    ),
    `eval ${quote(script)} </dev/null`,
    '',
  ].join('\n');
}

/** Waits for the end of a shell, and stops it when the signal aborts. */
export async function supervise(
  shell: Shell,
  { signal, graceMs, onOutput }: StepControl,
): Promise<Pick<FinishedStep, 'exitCode' | 'output'>> {
  using _abort = addAbortListener(signal, () => shell.stop(graceMs));
  const decoder = new TextDecoder();
  let output = '';
  for (;;) {
    const next = await shell.output.next();
    if (next.done) return { exitCode: next.value, output: output.toWellFormed() };
    onOutput?.(next.value);
    output = (output + decoder.decode(next.value, { stream: true })).slice(-LIMITS.testOutputLength);
  }
}

/** Runs a script on this machine. The processes that it starts end with it. */
export function startShell(cwd: string, env: NodeJS.ProcessEnv, script: string | ShellInput, sink?: Sink): Shell {
  const child = spawn('/bin/sh', ['-c', GUARDED_SHELL], {
    cwd,
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
  }) as ChildProcessByStdio<Writable, Readable, Readable>;
  let isStopped = false;
  // Write errors are ignored: the shell may exit before it has read its input, and its exit code reports that.
  Readable.from(script).pipe(child.stdin.on('error', () => undefined));
  child.on('error', (error) => child.stdout.destroy(error));
  const exited = Promise.withResolvers<number | null>();
  const signalAll = (signal?: NodeJS.Signals): void => {
    if (child.pid !== undefined) killGroup(child.pid, signal);
  };
  /** Resolves when an interrupted step has closed its output, or has had its time. */
  let cleanedUp: Promise<unknown> | null = null;
  child.on('exit', (code, signal) => {
    const end = (exitCode: number | null): void => {
      signalAll();
      setTimeout(() => child.stdout.destroy(), LINGER_MS).unref();
      exited.resolve(exitCode);
    };
    if (cleanedUp === null) end(code ?? (isStopped ? null : exitCodeOfSignal(signal)));
    else void cleanedUp.then(() => end(null));
  });
  // If reading standard error fails, the output and the exit code still say how the shell has ended.
  const drained = (async () => {
    for await (const chunk of child.stderr as AsyncIterable<Uint8Array>) await sink?.(chunk);
  })().catch(() => undefined);
  async function* output(): Shell['output'] {
    try {
      yield* child.stdout as AsyncIterable<Uint8Array>;
    } catch (error) {
      if (errorCode(error) !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    }
    await drained;
    return await exited.promise;
  }
  return {
    output: output(),
    stop(graceMs) {
      isStopped = true;
      if (graceMs === undefined) return signalAll();
      signalAll('SIGINT');
      // An error of the output reaches its reader.
      cleanedUp = withTimeout(
        finished(child.stdout).catch(() => undefined),
        graceMs,
      ).then(() => signalAll());
    },
  };
}
