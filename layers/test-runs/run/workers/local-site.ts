import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorCode } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { findProjectFiles } from '../project/project-files.ts';
import type { PrepareScript } from '../settings/settings.ts';
import { CopyWorkspace, type WorkerHost } from './copy-workspace.ts';
import { scriptInWork } from './job-layout.ts';
import { snapshotProject } from './local-copies.ts';
import { stepScript, startShell, supervise, workerVariables } from './run-step.ts';
import { keyOfPreparation, type SiteRequest } from './site-request.ts';
import { type Site, type Slot, StepFailed } from './workspace.ts';

const REMOVE_FOLDER = shellCode(readFileSync(new URL('./remove-folder.sh', import.meta.url), 'utf8'));
/** How many paths a run tries, because other runs may use the first ones, or have been killed and left them. */
const REUSED_PATHS = 8;

/**
 * Returns the site of this machine. It prepares in the user's folder itself, as the user would, and then runs tests in
 * copies of the project, with the environment of the caller.
 * @param stamp a file in the folder of the reports, for the key of the last preparation
 */
export async function openLocalSite(request: SiteRequest, stamp: string): Promise<Site<CopyWorkspace>> {
  const { folder, workers, cleanup, signal, onEvent } = request;
  expectNoClusterSettings(request);
  const temporary = await realpath(cleanup.adopt(await createFolder(request), removeFolder));
  const length = workers.count ?? Math.max(Math.floor(availableParallelism() / (workers.cpu || 1)), 1);
  const envOf = (at: number): NodeJS.ProcessEnv => ({
    ...request.env,
    ...workers.env,
    ...workerVariables(at, length, workers.reuse),
  });
  const inTemporary = (path: string): string => quote(join(temporary, path));
  const build = inTemporary('build');
  const runPreparation = async (script: string): Promise<void> => {
    onEvent({ kind: 'preparing', job: null });
    const folders = {
      project: quote(folder),
      build,
      in: inTemporary('preparing/in'),
      out: inTemporary('preparing/out'),
    };
    const { exitCode, output } = await supervise(startShell(folder, envOf(0), stepScript({ script }, folders)), {
      signal,
    });
    signal.throwIfAborted();
    if (exitCode !== 0) throw new StepFailed(`preparing failed with exit code ${exitCode}`, output);
  };
  const { prepare } = workers;
  const key = prepare?.cache === 'use' ? await localKey(request, prepare) : null;
  // Without a readable stamp, the project is prepared again.
  const lastKey = key === null ? null : await readFile(stamp, 'utf8').catch(() => null);
  const isPrepared = prepare === undefined || (key !== null && lastKey === key);
  if (!isPrepared) {
    await rm(stamp, { force: true });
    await runPreparation(prepare.script);
  }
  const files = isPrepared ? request.files : await findProjectFiles(request);
  if (!isPrepared) await writeFile(stamp, (await localKey({ ...request, files }, prepare)) ?? '');
  const fill = await snapshotProject({ ...request, files }, temporary);
  const openings = new Map<number, number>();
  const slotOf = (at: number): Slot<CopyWorkspace> => ({
    pool: '',
    async open(stop, onPlaced) {
      onPlaced();
      openings.set(at, (openings.get(at) ?? 0) + 1);
      const work = join(temporary, `worker-${at + 1}-${openings.get(at)}`);
      await mkdir(work);
      await fill(work, stop);
      const host: WorkerHost = {
        machine: hostname(),
        pool: '',
        work,
        mask: (text) => request.secrets.mask(text),
        scriptOf: (step, number) => scriptInWork(step, number, files, build),
        start: async (script, sink) => startShell(work, envOf(at), script, sink),
      };
      return CopyWorkspace.open(host, files, '', stop);
    },
  });
  return { pools: [''], slots: Array.from({ length }, (_, at) => slotOf(at)) };
}

/**
 * Creates the temporary folder of a run. With `--reuse` it has the same path as in earlier runs, because the keys of
 * jest's cache contain the paths of the sources.
 */
async function createFolder({ files, workers }: SiteRequest): Promise<string> {
  const prefix = join(tmpdir(), 'quorate-test-');
  for (let number = 1; workers.reuse && number <= REUSED_PATHS; number += 1) {
    const path = `${prefix}${hash('sha256', `${process.getuid?.()} ${files.root}`).slice(0, 8)}-${number}`;
    try {
      await mkdir(path, { mode: 0o700 });
      return path;
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
    }
  }
  return await mkdtemp(prefix);
}

/**
 * Returns the cache key of a preparation on this machine. It includes PATH and the times of the dependencies, because
 * the user may have chosen other tools, or installed other packages, since the last preparation.
 */
function localKey(request: SiteRequest, preparation: PrepareScript): Promise<string | null> {
  const times = request.files.dependencies.map((path) => statSync(join(request.files.root, path)).mtimeMs);
  return keyOfPreparation(request, preparation, [request.folder, request.env['PATH'], times]);
}

/** Removes a folder, in which tests may have left subfolders that are not writable. */
async function removeFolder(folder: string): Promise<void> {
  const script = `${REMOVE_FOLDER}\nremove_folder ${quote(folder)}`;
  await supervise(startShell('/', process.env, script), { signal: new AbortController().signal });
}

/** Refuses the flags that need a cluster. Ignoring them would run the tests in another environment than requested. */
function expectNoClusterSettings({ workers, poolBy }: SiteRequest): void {
  const { image, services, isolation, secrets, constraints, device } = workers;
  const byFlag = {
    'pool-by': poolBy[0],
    service: services?.[0],
    image,
    isolation,
    secret: secrets?.[0],
    constraint: constraints?.[0],
    device,
  };
  const [flag] = Object.entries(byFlag).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`--${flag} needs a cluster`, 'start one with `quorate dev`, or set QUORATE_URL');
}
