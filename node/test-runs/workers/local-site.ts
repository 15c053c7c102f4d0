import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { cp, mkdtempDisposable, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { quote } from '../../../src/base/quote.ts';
import { folderRepository } from '../../client/folder-repository.ts';
import { exitCodeOfSignal } from '../../client/job-exit.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { Step } from '../frameworks/common/framework.ts';
import type { BuildStep } from '../results/test-run-event.ts';
import { scriptOf, type Shell, supervise, workerVariables } from './run-step.ts';
import { keyOfPreparation, type SiteRequest } from './site-request.ts';
import { type Site, type Slot, StepFailed, type Workspace } from './workspace.ts';

/** How long a daemon that has left the process group may keep the output open. */
const LINGER_MS = 1000;
/** Descriptor 3 closes when this process exits, even if it is killed. The guard then kills the processes of the step. */
const GUARDED_SHELL = '({ read -r _ <&3; kill -KILL 0; } >/dev/null &); exec /bin/sh -s 3<&-';

/** Runs tests in the folder itself, with the environment of the caller. @param stamp a file for the key of the last preparation */
export async function openLocalSite(request: SiteRequest, stamp: string): Promise<Site> {
  const { folder, framework, workers, cleanup, signal, onEvent } = request;
  expectNoClusterSettings(request);
  const temporary = await realpath(cleanup.use(await mkdtempDisposable(join(tmpdir(), 'quorate-test-'))).path);
  const env = { ...request.env, ...workers.env };
  const length = workers.count ?? Math.max(Math.floor(availableParallelism() / (workers.cpu || 1)), 1);
  const workspaceIn = (root: string, at = 0): Workspace =>
    localWorkspace({ ...env, ...workerVariables(at, length) }, root, temporary);
  const runOnce = async (what: BuildStep, step: Step): Promise<void> => {
    onEvent({ kind: 'stepStarted', step: what, job: null });
    const { exitCode, output } = await workspaceIn(folder).run(step, join(temporary, what), { signal });
    signal.throwIfAborted();
    if (exitCode !== 0) throw new StepFailed(`${what} failed with exit code ${exitCode}`, output);
  };
  const { prepare } = workers;
  if (prepare !== undefined) {
    const key = await keyOfPreparation(request, prepare, await folderRepository(folder).entries(), folder);
    if (prepare.cache === 'refresh' || (await readFile(stamp, 'utf8').catch(() => null)) !== key) {
      await rm(stamp, { force: true });
      await runOnce('preparing', { script: prepare.script });
      await writeFile(stamp, key);
    }
  }
  if (framework.build !== undefined) await runOnce('compiling', framework.build);
  const slotOf = (copy: string, at: number): Slot => ({
    pool: '',
    async open(_signal, onPlaced) {
      onPlaced();
      if (!framework.needsOwnFolder) return workspaceIn(folder, at);
      await cp(folder, copy, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true });
      return workspaceIn(copy, at);
    },
  });
  return { pools: [''], slots: Array.from({ length }, (_, at) => slotOf(join(temporary, `worker-${at}`), at)) };
}

/** Ignoring them would run the tests in another environment than the user requested. */
function expectNoClusterSettings({ workers, poolBy }: SiteRequest): void {
  const { image, isolation, secrets, constraints, device } = workers;
  const byFlag = { 'pool-by': poolBy[0], image, isolation, secret: secrets?.[0], constraint: constraints?.[0], device };
  const [flag] = Object.entries(byFlag).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`--${flag} needs a cluster`, 'start one with `quorate dev`, or set QUORATE_URL');
}

function localWorkspace(env: NodeJS.ProcessEnv, root: string, temporary: string): Workspace {
  let running: string | null = null;
  return {
    machine: hostname(),
    pool: '',
    mask: (text) => text,
    async run(step, folder, limits) {
      await using input = await mkdtempDisposable(join(temporary, 'in-'));
      running = input.path;
      const folders = {
        project: quote(root),
        build: quote(join(temporary, 'build')),
        in: quote(input.path),
        out: quote(folder),
      };
      const ended = await supervise(startShell(env, scriptOf(step, folders)), limits).finally(() => (running = null));
      return { ...ended, folder, root };
    },
    reset: async () => undefined,
    async claim(from, to) {
      let unit = to;
      try {
        for (; unit >= from; unit -= 1) {
          if (running === null) break;
          mkdirSync(join(running, `claim-${unit}`));
        }
      } catch {
        // The step has this unit.
      }
      return to - unit;
    },
    [Symbol.asyncDispose]: async () => undefined,
  };
}

function startShell(env: NodeJS.ProcessEnv, script: string): Shell {
  const child = spawn('/bin/sh', ['-c', GUARDED_SHELL], {
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore', 'pipe'],
  }) as ChildProcessByStdio<Writable, Readable, null>;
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
  async function* output(): Shell['output'] {
    try {
      yield* child.stdout as AsyncIterable<Uint8Array>;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    }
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
