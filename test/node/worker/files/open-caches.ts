import { randomUUID } from 'node:crypto';
import { link, mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import type { TreeBlobs } from '../../../../node/blobs/api/job-trees.ts';
import { DiskJobTrees } from '../../../../node/worker/trees/job-trees.ts';
import { readDirectory, readListed } from '../../../../node/blobs/trees/read-directory.ts';
import { cacheNamesIn } from '../../../../node/server/replica-control.ts';
import { CacheFolders } from '../../../../node/worker/files/caches/cache-folders.ts';
import { JobCaches } from '../../../../node/worker/files/job-caches.ts';
import { removeFolder } from '../../../../node/worker/images/own-user-namespace.ts';
import type { BlobName } from '../../../../src/content/cas/digest.ts';
import type { JobCache } from '../../../../src/jobs/caches.ts';
import { checkJobSpec } from '../../../../src/jobs/check-spec.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import { jobId } from '../../../src/builders.ts';
import { FakeBlobs } from '../../server/http/fake-blobs.ts';
import { FakeCore } from '../../server/http/fake-core.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

export const never = new AbortController().signal;

export function jobWith(caches: readonly JobCache[], project = 'web', more: object = {}) {
  const spec = checkJobSpec({ command: ['true'], project, caches, ...more });
  return { id: jobId(1), spec, plan: planOf(spec) };
}

/** A machine with caches, and a cluster in memory. */
export async function openCaches(role: 'member' | 'worker' = 'member', hasPlainUser = false) {
  const folder = await tempFolder();
  const linked = await tempFolder();
  const fake = new FakeBlobs();
  fake.add(Buffer.alloc(0));
  const put = async (_name: BlobName, bytes: Uint8Array) => void fake.add(Buffer.from(bytes));
  const blobs: TreeBlobs = {
    open: (name) => fake.open(name),
    readMany: (digests) => Promise.all(digests.map((digest) => readListed(fake, digest))),
    readFolder: (name) => readDirectory(fake, name),
    putMany: (some) => Promise.all(some.map(({ name, bytes }) => put(name, bytes))),
    // A member links a large file to its blob, unless it is that of another user.
    putFile: async (name, path) => {
      if (!path.startsWith('/proc/')) await link(path, join(linked, randomUUID()));
      await put(name, await readFile(path));
    },
    checkDisk: async () => undefined,
  };
  const options = { filesFolder: join(folder, 'files'), filesBytes: 1000, outputBytes: 1_000_000 };
  const trees = await DiskJobTrees.open(blobs, options);
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  const lines: string[] = [];
  const logger = pino({ level: 'debug' }, { write: (line: string) => lines.push(line) });
  const kept = await tempFolder();
  const room = { free: 1e12, total: 1e12 };
  const start = async (boot = 'first') => {
    const folders = await CacheFolders.open({ room: () => room, removeFolder, logger, boot }, kept);
    const dependencies = { trees, blobs: fake, names: cacheNamesIn(core.state, logger), folders, removeFolder, logger };
    const forgetFolders = async (): Promise<void> => {
      // The first call may only join one that is in progress.
      await folders.trim(Infinity);
      await folders.trim(Infinity);
    };
    return { folders, forgetFolders, caches: new JobCaches(dependencies, { hasPlainUser, role }) };
  };
  /** An empty work folder. */
  const makeWork = async (name: string): Promise<string> => {
    await mkdir(join(folder, name));
    return join(folder, name);
  };
  const names = () => [...core.replica.state.names.values()];
  return {
    ...(await start()),
    start,
    kept,
    room,
    blobs,
    core,
    trees,
    fake,
    folder,
    names,
    makeWork,
    logged: () => lines.join(''),
  };
}
