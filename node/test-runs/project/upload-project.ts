import { hash, randomUUID } from 'node:crypto';
import { lstatSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdir, mkdtempDisposable, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import { readSmallFile, treeOf } from '../../blobs/trees/tree-of-folder.ts';
import { retryRequest } from '../../client/retry-request.ts';
import { sendMissing } from '../../client/upload-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import { DependencyStore, projectCache, trimProjectCache } from './project-cache.ts';
import { INPUT_TIME } from './relocate.ts';
import { listWorkFolder, type WorkFolderRequest } from './work-folder.ts';

const FILES_PER_EVENT = 256;

/** More than the coarsest clock of a file system, which counts in steps of two seconds. */
const TICK_MS = 3_000;
const CACHE_LINE = /^([\d:-]+) ([\da-f]{64})$/gm;
/** The offsets in the header of Python's bytecode (PEP 552). Without flags, it has the time and size of its source. */
const PYC = { flags: 4, time: 8, size: 12, end: 16 };

type Entries = readonly ScannedEntry[];
type UploadRequest = WorkFolderRequest & { readonly framework: { readonly build?: object } };

/** Uploads what the cluster lacks of a work folder. @returns the digest of its root */
export async function uploadProject(client: QuorateClient, request: UploadRequest): Promise<string> {
  const { files, env, signal, onEvent } = request;
  const cache = await DigestCache.open(env, files.root, Date.now());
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
  const tree = await treeOf(Readable.from(entries), {
    async lookUp(source, read) {
      signal.throwIfAborted();
      const digest = await cache.digestOf(source, read);
      if ((done += 1) % FILES_PER_EVENT === 0 || done === total)
        onEvent({ kind: 'uploading', phase: 'read', done, total });
      return digest;
    },
  });
  const onSent = (sent: number, missing: number): void =>
    onEvent({ kind: 'uploading', phase: 'sent', done: sent, total: missing });
  await Promise.all([cache.save(), retryRequest(() => sendMissing(client, tree, { signal, onSent }), signal)]);
  return formatName(tree.root);
}

/**
 * Copies of the valid bytecode of installed packages, with the time that their sources have in a job. A job before the
 * workers could change a source, which would then get that time again. Bytecode from pytest names the user's folder.
 */
export async function listBytecode(request: UploadRequest, listed: Entries, scratch: string): Promise<Entries> {
  const { files, env, workers, framework } = request;
  if (workers.prepare !== undefined || framework.build !== undefined || files.corrections.environments.length === 0)
    return [];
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
      return { ...entry, path: pycOf(entry.path), source: store.add(pyc, stats, copyForJob), size: stats.size };
    } catch {
      // Workers compile what cannot be read or copied.
      return [];
    }
  });
  await store.trim();
  return copies;
}

function isCurrent(pyc: string, source: string): boolean {
  const [header, { mtimeMs, size }] = [Buffer.from(readSmallFile(pyc, PYC.end)), lstatSync(source)];
  const has = (offset: number, value: number): boolean => header.readUInt32LE(offset) === value;
  return has(PYC.flags, 0) && has(PYC.time, Math.floor(mtimeMs / 1000)) && has(PYC.size, size);
}

function copyForJob(pyc: string, target: string): void {
  const bytes = readFileSync(pyc);
  bytes.writeUInt32LE(INPUT_TIME / 1000, PYC.time);
  writeFileSync(target, bytes);
}

/**
 * The SHA-256 of the files of one project, by their device, inode, size and times. A file that changed during the last
 * tick is not remembered, because it could change again and keep its times.
 */
export class DigestCache {
  readonly #file: string;
  readonly #stored: ReadonlyMap<string, string>;
  readonly #settledBeforeNs: bigint;
  readonly #current = new Map<string, string>();

  private constructor(file: string, stored: ReadonlyMap<string, string>, now: number) {
    this.#file = file;
    this.#stored = stored;
    this.#settledBeforeNs = BigInt(now - TICK_MS) * 1_000_000n;
  }

  /** A missing or damaged cache is empty. @param now the time before the first file is read */
  static async open(env: NodeJS.ProcessEnv, root: string, now: number): Promise<DigestCache> {
    const file = join(projectCache(env, 'test-digests'), hash('sha256', root).slice(0, 24));
    const text = await readFile(file, 'latin1').catch(() => '');
    const lines = text.slice(text.indexOf('\n') + 1);
    const entries = text.startsWith(hash('sha256', lines)) ? [...lines.matchAll(CACHE_LINE)] : [];
    return new DigestCache(file, new Map(entries.map(([, stamp = '', digest = '']) => [stamp, digest])), now);
  }

  async digestOf(source: string, read: () => Promise<Digest>): Promise<Digest> {
    const { dev, ino, size, mtimeNs, ctimeNs } = lstatSync(source, { bigint: true });
    const stamp = [dev, ino, size, mtimeNs, ctimeNs].join(':');
    const known = this.#stored.get(stamp);
    const digest: Digest = known === undefined ? await read() : { function: 'sha256', hash: known, size: Number(size) };
    const isSettled = mtimeNs < this.#settledBeforeNs && ctimeNs < this.#settledBeforeNs;
    if (isSettled && ino !== 0n) this.#current.set(stamp, digest.hash);
    return digest;
  }

  /** Keeps only the files of this run. A cache that cannot be written costs only time. */
  async save(): Promise<void> {
    if (this.#current.keys().every((stamp) => this.#stored.has(stamp)))
      return await utimes(this.#file, new Date(), new Date()).catch(() => undefined);
    const lines = Array.from(this.#current, (entry) => entry.join(' ')).join('\n');
    const [folder, unfinished] = [dirname(this.#file), `${this.#file}.${randomUUID()}`];
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeFile(unfinished, `${hash('sha256', lines)}\n${lines}`);
      await rename(unfinished, this.#file);
      await trimProjectCache(folder, LIMITS.testHistoryTtlMs);
    } catch {
      await rm(unfinished, { force: true }).catch(() => undefined);
    }
  }
}
