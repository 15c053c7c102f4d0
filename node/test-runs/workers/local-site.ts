import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { cp, mkdtempDisposable, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { quote } from '../../../src/base/quote.ts';
import type { CommandContext } from '../../cli/terminal/command-context.ts';
import { folderRepository } from '../../client/folder-repository.ts';
import { exitCodeOfSignal } from '../../client/job-exit.ts';
import { pairs } from '../../cli/flags/spec-from-flags.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { scriptOf, type Shell, supervise } from './run-step.ts';
import { keyOfPreparation, type SiteRequest } from './site-request.ts';
import { type Site, type Slot, StepFailed, type Workspace } from './workspace.ts';

/** How long a daemon that has left the process group may keep the output open. */
const LINGER_MS = 1000;
/** Descriptor 3 ends with this program, even if that is killed. The processes of the step are killed then. */
const GUARDED_SHELL = '({ read -r _ <&3; kill -KILL 0; } >/dev/null &); exec /bin/sh -s 3<&-';

/** Runs tests in the folder itself, with the environment of the user. @param stamp a file for the last `--prepare` */
export async function openLocalSite(context: CommandContext, request: SiteRequest, stamp: string): Promise<Site> {
  const { folder, framework, options, cleanup, signal } = request;
  expectNoClusterFlags(request);
  const temporary = await realpath(cleanup.use(await mkdtempDisposable(join(tmpdir(), 'quorate-test-'))).path);
  const env = { ...context.env, ...pairs('--env', options.env ?? [], (key) => context.env[key]) };
  const workspaceIn = (root: string): Workspace => localWorkspace({ ...context, env }, root, temporary);
  const runOnce = async (what: string, step: Step): Promise<void> => {
    request.notice(what);
    const { exitCode, output } = await workspaceIn(folder).run(step, join(temporary, what), { signal });
    signal.throwIfAborted();
    if (exitCode !== 0) throw new StepFailed(`${what} failed with exit code ${exitCode}`, output);
  };
  if (options.prepare !== undefined) {
    const key = await keyOfPreparation(request, await folderRepository(folder).entries(), folder);
    if (options.prepareAgain || (await readFile(stamp, 'utf8').catch(() => null)) !== key) {
      await rm(stamp, { force: true });
      await runOnce('preparing', { script: options.prepare });
      await writeFile(stamp, key);
    }
  }
  if (framework.build !== undefined) await runOnce('compiling', framework.build);
  const slotOf = (copy: string): Slot => ({
    pool: '',
    async open(_signal, onPlaced) {
      onPlaced();
      if (!framework.needsOwnFolder) return workspaceIn(folder);
      await cp(folder, copy, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true });
      return workspaceIn(copy);
    },
  });
  const length = options.workers ?? Math.max(Math.floor(availableParallelism() / (options.cpu || 1)), 1);
  return { pools: [''], slots: Array.from({ length }, (_, at) => slotOf(join(temporary, `worker-${at}`))) };
}

/** Ignoring them would run the tests elsewhere than the user wants. */
function expectNoClusterFlags({ options, poolBy }: SiteRequest): void {
  const flag =
    poolBy.length > 0
      ? 'pool-by'
      : (['image', 'isolation', 'secret', 'constraint', 'device'] as const).find((name) => name in options);
  if (flag !== undefined)
    throw new UsageError(`--${flag} needs a cluster`, 'start one with `quorate dev`, or set QUORATE_URL');
}

function localWorkspace(context: CommandContext, root: string, temporary: string): Workspace {
  return {
    machine: hostname(),
    pool: '',
    mask: (text) => text,
    async run(step, folder, limits) {
      await using input = await mkdtempDisposable(join(temporary, 'in-'));
      const folders = {
        project: quote(root),
        build: quote(join(temporary, 'build')),
        in: quote(input.path),
        out: quote(folder),
      };
      return { ...(await supervise(startShell(context, scriptOf(step, folders)), limits)), folder, root };
    },
    [Symbol.asyncDispose]: async () => undefined,
  };
}

function startShell(context: CommandContext, script: string): Shell {
  const child = spawn('/bin/sh', ['-c', GUARDED_SHELL], {
    env: context.env,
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
  const forget = context.onExit(kill);
  let isStopped = false;
  child.stdin.on('error', () => undefined).end(script);
  child.on('error', (error) => child.stdout.destroy(error));
  const exited = Promise.withResolvers<number | null>();
  child.on('exit', (code, signal) => {
    kill();
    forget();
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
