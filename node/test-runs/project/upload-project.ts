import { hash, randomUUID } from 'node:crypto';
import { lstatSync, readFileSync } from 'node:fs';
import { mkdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import { treeOf } from '../../blobs/trees/tree-of-folder.ts';
import { retryRequest } from '../../client/retry-request.ts';
import { sendMissing } from '../../client/upload-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import { nameSome } from '../results/describe-case.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { entriesAt } from './ignored-files.ts';
import { isMissing, type Place, realPathOf, targetInCopy } from './places.ts';
import { projectCache, trimProjectCache } from './project-cache.ts';
import { PROJECT, type ProjectFiles } from './project-files.ts';

interface UploadRequest {
  readonly files: ProjectFiles;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly onEvent: TestRunListener;
}

const FILES_PER_EVENT = 256;
/** The files of a virtual environment in which users keep passwords. */
const PRIVATE = /^(?:pip\.conf|bin\/(?:pre|post)(?:de)?activate)$/;
const SETS_SECRET = /(?:KEY|TOKEN|SECRET|PASSW)\w*[= ]|:\/\/[^/\s]*:[^/\s]*@/;

/** More than the coarsest clock of a file system, which counts in steps of two seconds. */
const TICK_MS = 3_000;
const CACHE_LINE = /^([\d:-]+) ([\da-f]{64})$/gm;

/** Uploads what the cluster lacks of a work folder. @returns the digest of its root */
export async function uploadProject(client: QuorateClient, request: UploadRequest): Promise<string> {
  const { files, env, signal, onEvent } = request;
  const cache = await DigestCache.open(env, files.root, Date.now());
  const entries = await listWorkFolder(request);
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

/** The entries of a worker's folder, in which links lead to the copies of their targets. */
export async function listWorkFolder({
  files,
  signal,
  onEvent,
}: Omit<UploadRequest, 'env'>): Promise<readonly ScannedEntry[]> {
  const { root, cwd, sources, dependencies, outside, corrections } = files;
  const folders = [
    ...dependencies.map((path) => ({ source: join(root, path), path: join(PROJECT, path) })),
    ...outside,
  ];
  const leadingOut: string[] = [];
  const inCopy =
    (folder: Place) =>
    (entry: ScannedEntry): ScannedEntry => {
      const path = join(folder.path, entry.path);
      if (entry.kind !== 'symlink') return { ...entry, path };
      const written = join(folder.source, entry.path);
      const source = join(realPathOf(dirname(written)) ?? dirname(written), relative(dirname(written), written));
      const target = targetInCopy(corrections.places, { source, path }, entry.target);
      const isInterpreter = corrections.environments.some((one) => dirname(path) === `${one.path}/bin`);
      if (!isInterpreter && isMissing(corrections.places, target)) leadingOut.push(relative(join(root, cwd), written));
      return { ...entry, path, target };
    };
  const caches = new Set(files.caches.map((path) => join(root, path)));
  const shared = await Array.fromAsync(folders, async (folder) => {
    const skips = (path: string): boolean => caches.has(`${folder.source}/${path}`);
    return (await entriesAt(folder.source, '', { signal, skips }))
      .filter((entry) => !isPrivate(entry))
      .map(inCopy(folder));
  });
  const entries = [...sources.map(inCopy({ source: root, path: PROJECT })), ...shared.flat()];
  if (leadingOut.length > 0)
    onEvent({
      kind: 'notice',
      text: `workers do not get what these links lead to: ${nameSome(leadingOut)}; add --include PATH`,
    });
  const listed = new Set(entries.map(({ path }) => path));
  const tops = [join(PROJECT, cwd), ...folders.map(({ path }) => path)].filter((path) => !listed.has(path));
  return [...tops.map((path) => ({ kind: 'directory', path }) as const), ...entries];
}

/** Users also add their passwords to the script that activates an environment. */
function isPrivate(entry: ScannedEntry): boolean {
  const isActivation = entry.kind === 'file' && /^bin\/activate(?:\.\w+)?$/.test(entry.path);
  return PRIVATE.test(entry.path) || (isActivation && SETS_SECRET.test(readFileSync(entry.source, 'latin1')));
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
