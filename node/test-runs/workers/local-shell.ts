import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { exitCodeOfSignal } from '../../client/job-exit.ts';
import type { Sink } from './copy-workspace.ts';
import type { Shell } from './run-step.ts';

/** How long a daemon that has left the process group may keep the output open. */
const LINGER_MS = 1000;
/** Descriptor 3 closes when this process exits, even if it is killed. The guard then kills the processes of the step. */
const GUARDED_SHELL = '({ read -r _ <&3; kill -KILL 0; } >/dev/null 2>&1 &); exec /bin/sh -s 3<&-';

/** Runs a script on this machine. Its processes end with it. */
export function startShell(cwd: string, env: NodeJS.ProcessEnv, script: string, sink?: Sink): Shell {
  const child = spawn('/bin/sh', ['-c', GUARDED_SHELL], {
    cwd,
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
  }) as ChildProcessByStdio<Writable, Readable, Readable>;
  const kill = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The group has no processes any more.
    }
  };
  let isStopped = false;
  child.stdin.on('error', () => undefined).end(script);
  child.on('error', (error) => child.stdout.destroy(error));
  const exited = Promise.withResolvers<number | null>();
  child.on('exit', (code, signal) => {
    kill();
    setTimeout(() => child.stdout.destroy(), LINGER_MS).unref();
    exited.resolve(code ?? (isStopped ? null : exitCodeOfSignal(signal)));
  });
  const drained = (async () => {
    for await (const chunk of child.stderr as AsyncIterable<Uint8Array>) await sink?.(chunk);
  })().catch(() => undefined);
  async function* output(): Shell['output'] {
    try {
      yield* child.stdout as AsyncIterable<Uint8Array>;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    }
    await drained;
    return await exited.promise;
  }
  return {
    output: output(),
    stop() {
      isStopped = true;
      kill();
    },
  };
}
