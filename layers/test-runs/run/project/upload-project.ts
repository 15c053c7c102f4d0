import { lstatSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { describeAt, readSmallFile, type ScannedEntry, treeOf } from '../../../../node/blobs/trees/index.ts';
import { DigestCache } from '../../../../node/client/digest-cache.ts';
import { retryRequest } from '../../../../node/client/retry-request.ts';
import { sendMissing } from '../../../../node/client/upload-folder.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { DependencyStore } from './project-cache.ts';
import { INPUT_TIME, TIMES_SCRIPT_FILE } from './relocate.ts';
import { listWorkFolder, type WorkFolderRequest } from './work-folder.ts';

const FILES_PER_EVENT = 256;

/** The offsets in the header of Python's bytecode (PEP 552). Without flags, it has the time and size of its source. */
const PYC = { flags: 4, time: 8, size: 12, end: 16 };

type Entries = readonly ScannedEntry[];

/** Matches what differs between two checkouts and installations of one commit. */
const OF_CHECKOUT = /\/\.git(?:\/|$)|\/node_modules\/\.(?:modules\.yaml|pnpm-workspace-state[^/]*)$/;

export interface UploadedProject {
  /** The digest of the work folder. */
  readonly root: string;
  /** Only with `--reuse`: a digest that is equal for equal sources and dependencies. */
  readonly contents: string | undefined;
}

/** Uploads what the cluster lacks of a work folder. */
export async function uploadProject(client: QuorateClient, request: WorkFolderRequest): Promise<UploadedProject> {
  const { files, env, signal, onEvent } = request;
  const cache = await DigestCache.open({ env, use: 'test', folder: files.root, now: Date.now() });
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'quorate-upload-'));
  const listed = await listWorkFolder(request, scratch.path);
  const entries = [...listed, ...(await listBytecode(request, listed, scratch.path))];
  if (entries.length > LIMITS.treeEntries) {
    const what = `${files.root} has more than ${LIMITS.treeEntries} files, folders and links with its dependencies`;
    throw new UsageError(what, 'choose a smaller folder with --root, or install the dependencies with --prepare');
  }
  const total = entries.filter(({ kind }) => kind === 'file').length;
  let done = 0;
  onEvent({ kind: 'uploading', phase: 'read', done, total });
  const onHashed = (): void => {
    signal.throwIfAborted();
    done += 1;
    if (done % FILES_PER_EVENT === 0 || done === total) onEvent({ kind: 'uploading', phase: 'read', done, total });
  };
  const tree = await treeOf(entries, { known: cache, onHashed });
  const onSent = (sent: number, missing: number): void =>
    onEvent({ kind: 'uploading', phase: 'sent', done: sent, total: missing });
  await Promise.all([cache.save(), retryRequest(() => sendMissing(client, tree, { signal, onSent }), signal)]);
  if (!request.workers.reuse) return { root: formatName(tree.root), contents: undefined };
  const lasting = listed.filter(({ path }) => path !== TIMES_SCRIPT_FILE && !OF_CHECKOUT.test(path));
  return { root: formatName(tree.root), contents: formatName((await treeOf(lasting, { known: cache })).root) };
}

/**
 * Returns copies of the valid bytecode of installed packages, with the time that their sources have in a job.
 *
 * There are none with `--prepare`, whose job could change a source that would then get the same time again. Bytecode
 * from pytest is left out, because it names the user's folder.
 */
export async function listBytecode(request: WorkFolderRequest, listed: Entries, scratch: string): Promise<Entries> {
  const { files, env, workers } = request;
  if (workers.prepare !== undefined || files.corrections.environments.length === 0) return [];
  const store = await DependencyStore.open(`${files.root}\0bytecode`, env, scratch);
  const paths = new Set(listed.map(({ path }) => path));
  const copies = listed.flatMap((entry) => {
    const [, major, minor] = /\/python(\d)\.(\d+)\/site-packages\/(?!pip\/).*\.py$/.exec(entry.path) ?? [];
    const pycOf = (path: string): string => path.replace(/([^/]*)\.py$/, `__pycache__/$1.cpython-${major}${minor}.pyc`);
    if (entry.kind !== 'file' || major === undefined || paths.has(pycOf(entry.path))) return [];
    const pyc = pycOf(entry.source);
    try {
      const stats = lstatSync(pyc, { throwIfNoEntry: false });
      if (stats === undefined || !isCurrent(pyc, entry.source)) return [];
      const copy = describeAt(store.add(pyc, stats, copyForJob), pycOf(entry.path));
      return { ...copy, executable: entry.executable, mode: entry.mode };
    } catch {
      // Workers compile what cannot be read or copied.
      return [];
    }
  });
  await store.trim();
  return copies;
}

function isCurrent(pyc: string, source: string): boolean {
  const header = Buffer.from(readSmallFile(pyc, PYC.end));
  const { mtimeMs, size } = lstatSync(source);
  const has = (offset: number, value: number): boolean => header.readUInt32LE(offset) === value;
  return has(PYC.flags, 0) && has(PYC.time, Math.floor(mtimeMs / 1000)) && has(PYC.size, size);
}

function copyForJob(pyc: string, target: string): void {
  const bytes = readFileSync(pyc);
  bytes.writeUInt32LE(INPUT_TIME / 1000, PYC.time);
  writeFileSync(target, bytes);
}
