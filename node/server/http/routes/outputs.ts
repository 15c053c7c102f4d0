import { setImmediate as nextTurn } from 'node:timers/promises';
import { createTarPacker } from 'modern-tar';
import { listOutputs, readOutput } from '../../../../src/api/endpoints/outputs.ts';
import { type AttemptOutputs, attemptOutputs } from '../../../../src/api/views/attempt-outputs.ts';
import type { OutputItem } from '../../../../src/api/views/outputs-view.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { type BlobName, type Digest, parseName } from '../../../../src/content/cas/digest.ts';
import type { Directory, FileNode } from '../../../../src/content/cas/directory.ts';
import { type TreeEntry, TreeFolders, walkTree } from '../../../../src/content/cas/tree.ts';
import type { AttemptOutputTree } from '../../../../src/jobs/job.ts';
import { readDirectory } from '../../../blobs/trees/index.ts';
import type { CoreServices } from '../../service/core.ts';
import { type RouteAnswer, handle, json, type HttpRoute } from '../requests/route.ts';
import { serveBlob, type ServedBlobs, throwGone } from './blobs.ts';

/** The number of folders and entries that are read before the event loop may serve other requests. */
const STEPS_PER_TURN = 1000;

/** Every file of an archive gets this time: a tree has no times, and equal trees must give equal archives. */
const MADE_AT = new Date(0);

const NO_OUTPUTS = 'the job has left no outputs: no file matched an --output, or it had none';

interface OutputBlobs extends Pick<ServedBlobs, 'open'> {
  readonly folders: TreeFolders;
}

/** Returns the routes for the outputs of jobs, which any node lists from their trees and reads as blobs. */
export function outputRoutes(core: CoreServices, blobs: ServedBlobs): readonly HttpRoute[] {
  const onMissing = throwGone('an output of the job', 'to get it again, submit the job again');
  const open: OutputBlobs['open'] = (name, range) => blobs.open(name, range).catch(onMissing);
  // Clients read many files of the same folder one by one, and decoding a folder takes long: so folders are cached.
  const outputBlobs: OutputBlobs = { open, folders: new TreeFolders((name) => readDirectory({ open }, name)) };
  return [listRoute(core, outputBlobs), readRoute(core, outputBlobs)];
}

function listRoute(core: CoreServices, blobs: OutputBlobs): HttpRoute {
  return handle(listOutputs, async ({ params, query }) => {
    const found = findOutputs(await core.jobs.get(params.id, query.consistency), query.attempt);
    const { outputs } = found;
    const { cursor, limit, path, folder, format } = query;
    if (path !== undefined) {
      const item = toItem({ kind: 'file', ...(await findFile(blobs, found, path)), path });
      return json({ ...summarize(outputs), items: [item], nextCursor: null });
    }
    // Clients may poll the list until the job has outputs.
    if (found.state === 'notKept' || (found.state === 'pending' && format === 'tar')) throw found.rejection;
    if (outputs?.lost) throw new Rejection('gone', 'the outputs of the job were not in the restored backup');
    if (folder !== undefined) return asTar(blobs, await findFolder(blobs, found, folder), params.id);
    const root = outputs && parseName(outputs.rootDigest);
    if (format === 'tar') return asTar(blobs, root, params.id);
    const items: OutputItem[] = [];
    let nextCursor: string | null = null;
    for await (const entry of walk(blobs, root, cursor)) {
      if (items.length === limit) {
        nextCursor = String(cursor + limit);
        break;
      }
      items.push(toItem(entry));
    }
    return json({ ...summarize(outputs), items, nextCursor });
  });
}

function readRoute(core: CoreServices, blobs: OutputBlobs): HttpRoute {
  return handle(readOutput, async ({ params, query, ...request }) => {
    const found = findOutputs(await core.jobs.get(params.id, query.consistency), query.attempt);
    const { digest } = await findFile(blobs, found, params['*']);
    return await serveBlob(blobs, digest, request);
  });
}

function summarize(outputs: AttemptOutputTree | null) {
  return { rootDigest: outputs?.rootDigest ?? null, entries: outputs?.entries ?? 0, bytes: outputs?.bytes ?? 0 };
}

/** @throws Rejection `notFound` when the job had no such attempt */
function findOutputs(job: JobView, wanted: number | undefined): AttemptOutputs {
  if (wanted !== undefined && !job.attempts.some(({ attempt }) => attempt === wanted))
    throw new Rejection('notFound', `there was no attempt ${wanted}`, { field: 'attempt' });
  return attemptOutputs(job, wanted);
}

async function* walk({ folders }: OutputBlobs, root: BlobName | null, skip = 0): AsyncGenerator<TreeEntry, void> {
  if (root === null) return;
  let steps = 0;
  // Consensus runs in this thread, and cached folders are returned without waiting: so the loop has to yield by itself.
  const step = async (): Promise<void> => {
    steps += 1;
    if (steps % STEPS_PER_TURN === 0) await nextTurn();
  };
  const get = async (folder: BlobName): Promise<Directory> => {
    await step();
    return await folders.get(folder);
  };
  for await (const entry of walkTree(root, { get }, skip)) {
    yield entry;
    await step();
  }
}

/**
 * Returns the folder that contains the path, and reads only the folders on the way to it.
 * @throws Rejection `notFound`
 */
async function findParent({ folders }: OutputBlobs, found: AttemptOutputs, path: string): Promise<Directory> {
  const { outputs } = found;
  // The code is never `gone`, because released Python clients expect `notFound` for the result of a failed call.
  if (outputs === null) throw new Rejection('notFound', found.state === 'known' ? NO_OUTPUTS : found.rejection.message);
  let folder: BlobName = parseName(outputs.rootDigest);
  for (const name of path.split('/').slice(0, -1)) {
    const next = (await folders.get(folder)).directories.find((child) => child.name === name);
    if (next === undefined) throw new Rejection('notFound', `the outputs of the job have no parent folder of ${path}`);
    folder = next.digest;
  }
  return await folders.get(folder);
}

/** @throws Rejection `notFound` unless it is a folder */
async function findFolder(blobs: OutputBlobs, found: AttemptOutputs, path: string): Promise<BlobName> {
  const { directories } = await findParent(blobs, found, path);
  const last = path.split('/').at(-1);
  const folder = directories.find(({ name }) => name === last);
  if (folder === undefined) throw new Rejection('notFound', `there is no folder ${path} in the outputs of the job`);
  return folder.digest;
}

/** @throws Rejection `notFound` unless it is a file */
async function findFile(blobs: OutputBlobs, found: AttemptOutputs, path: string): Promise<FileNode> {
  const { files, directories, symlinks } = await findParent(blobs, found, path);
  const last = path.split('/').at(-1);
  const file = files.find(({ name }) => name === last);
  if (file !== undefined) return file;
  const link = symlinks.find(({ name }) => name === last);
  if (link !== undefined) throw new Rejection('notFound', `${path} is a symbolic link to ${link.target}`);
  if (directories.some(({ name }) => name === last)) throw new Rejection('notFound', `${path} is a folder`);
  throw new Rejection('notFound', `there is no ${path} in the outputs of the job`);
}

function asTar(blobs: OutputBlobs, root: BlobName | null, id: JobId): RouteAnswer<never> {
  return {
    kind: 'stream',
    status: 200,
    headers: { 'content-type': 'application/x-tar', 'content-disposition': `attachment; filename="${id}.tar"` },
    pieces: writeTar(walk(blobs, root), async (digest) => (await blobs.open(digest)).stream),
  };
}

function toItem(entry: TreeEntry): OutputItem {
  if (entry.kind !== 'file') return entry;
  const { path, kind, digest, executable, mode } = entry;
  const item = { path, kind, size: digest.size, hash: digest.hash, executable };
  return mode === null ? item : { ...item, mode: mode.toString(8) };
}

/**
 * Yields a tree as an archive (POSIX.1-2001 pax), which is written while it is read.
 * @param open returns the bytes of a file
 * @throws what `open` and the entries throw; the archive then has no end
 */
async function* writeTar(
  entries: AsyncIterable<TreeEntry>,
  open: (digest: Digest) => Promise<AsyncIterable<Uint8Array>>,
): AsyncGenerator<Uint8Array, void> {
  const { readable, controller } = createTarPacker();
  const packed = (async () => {
    for await (const entry of entries) {
      const body = controller.add(tarHeader(entry));
      if (entry.kind === 'file') await ReadableStream.from(await open(entry.digest)).pipeTo(body);
      else await body.close();
    }
    controller.finalize();
  })().catch((error: unknown) => controller.error(error));
  try {
    yield* readable;
  } finally {
    // Packing ends when the reader stops.
    await packed;
  }
}

function tarHeader(entry: TreeEntry) {
  const common = { name: entry.path, size: 0, mtime: MADE_AT };
  switch (entry.kind) {
    case 'file': {
      const mode = entry.mode ?? (entry.executable ? 0o755 : 0o644);
      return { ...common, type: 'file', size: entry.digest.size, mode } as const;
    }
    case 'directory':
      return { ...common, name: `${entry.path}/`, type: 'directory', mode: 0o755 } as const;
    case 'symlink':
      return { ...common, type: 'symlink', linkname: entry.target } as const;
  }
}
