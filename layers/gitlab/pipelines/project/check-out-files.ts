import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import { type KnownDigests, type ScannedEntry, stampOf } from '../../../../node/blobs/trees/index.ts';
import type { DigestCache } from '../../../../node/client/digest-cache.ts';
import { askGit, plainGit } from '../../../../node/client/git.ts';
import { type CheckoutContents, scanWritten, temporaryFolder } from './scratch.ts';

/** A file, symbolic link or submodule in a tree of git. */
export interface GitEntry {
  readonly mode: string;
  readonly type: string;
  readonly id: string;
  readonly path: string;
}

export interface CheckOutRequest {
  /** Any folder of the user's repository. */
  readonly source: string;
  /** A new repository whose index has the entries. */
  readonly repository: string;
  readonly listed: readonly GitEntry[];
  readonly digests: DigestCache;
}

const MODES = { file: '100644', executable: '100755' };

/** The size limit of a pointer file, from the specification of Git LFS. */
const LFS_POINTER_BYTES = 1024;
/** Git converts the line ends of a pointer if its attributes lack `-text`. */
const LFS_POINTER = /^version \S+\r?\n(?:.+\r?\n)*?oid sha256:([\da-f]{64})\r?\nsize (\d+)\r?\n/;
const ONLY_POINTER = 'jobs get only the LFS pointer of';
const NOT_UTF8 = 'it is named in bytes that are not UTF-8';

export function isMissingFileWarning(message: string): boolean {
  return message.endsWith(NOT_UTF8);
}

export function isLfsWarning(message: string): boolean {
  return message.startsWith(ONLY_POINTER);
}

/**
 * Checks out the files as a new clone has them: only the `.gitattributes` of the tree convert them. A file whose digest
 * is in the `DigestCache` is written only if it must be uploaded.
 */
export async function checkOutFiles(
  cleanup: AsyncDisposableStack,
  request: CheckOutRequest,
): Promise<CheckoutContents> {
  const { source, repository, listed, digests } = request;
  const folder = await temporaryFolder(cleanup);
  const write = async (paths: readonly string[]): Promise<void> => {
    const command = [`--work-tree=${folder}`, 'checkout-index', '--force', '-z', '--stdin'];
    if (paths.length > 0) await plainGit(repository, command, `${paths.join('\0')}\0`);
  };
  const attributes = listed.filter(({ path }) => /(?:^|\/)\.gitattributes$/.test(path));
  const conversion = hash('sha256', JSON.stringify(attributes)).slice(0, 16);
  const inLfs = attributes.length === 0 ? new Set<string>() : await listLfsPaths(repository);

  // The keys of these two maps are paths on the disk.
  const remembered = new Map<string, Digest>();
  const keysOfNew = new Map<string, string>();
  const entries: ScannedEntry[] = [];
  const toWrite: string[] = [];
  const warnings: string[] = [];
  for (const { mode, type, id, path } of listed) {
    // Node.js replaces bytes that are not UTF-8 with this character.
    if (path.includes('\ufffd')) warnings.push(`jobs lack ${path}: ${NOT_UTF8}`);
    else if (type === 'commit') entries.push({ kind: 'directory', path });
    else if ((mode !== MODES.file && mode !== MODES.executable) || inLfs.has(path)) toWrite.push(path);
    else {
      const file = `${folder}/${path}`;
      const key = `${conversion} ${id} ${path}`;
      const digest = digests.ofContent(key);
      if (digest === undefined) {
        keysOfNew.set(file, key);
        toWrite.push(path);
      } else {
        remembered.set(file, digest);
        const executable = mode === MODES.executable;
        entries.push({ kind: 'file', path, source: file, size: digest.size, executable, mode: null });
      }
    }
  }
  await write(toWrite);
  const written = (await scanWritten(folder)).filter(({ kind }) => kind === 'file' || kind === 'symlink');
  const complete = await withLfsFiles(written, inLfs, source);

  const known: KnownDigests = {
    ofFile: (file) => remembered.get(file.source) ?? digests.ofFile(file),
    addFile(file, digest) {
      const key = keysOfNew.get(file.source);
      if (key === undefined) digests.addFile(file, digest);
      else digests.addContent(key, digest);
    },
  };
  return {
    // The entries are sorted, so that their order does not depend on which digests were cached.
    entries: [...entries, ...complete.entries].sort((a, b) => (a.path < b.path ? -1 : 1)),
    warnings: [...complete.warnings, ...warnings],
    known,
    write: (files) => write(files.filter((file) => remembered.has(file)).map((file) => file.slice(folder.length + 1))),
  };
}

async function listLfsPaths(repository: string): Promise<ReadonlySet<string>> {
  const listed = await plainGit(repository, ['ls-files', '-z', ':(attr:filter=lfs)']);
  return new Set(listed.toString().split('\0').slice(0, -1));
}

/**
 * Replaces the pointers of Git LFS by their contents, as `git lfs pull` does on a runner.
 * @param source the user's repository, which has the contents
 */
async function withLfsFiles(
  entries: readonly ScannedEntry[],
  paths: ReadonlySet<string>,
  source: string,
): Promise<CheckoutContents> {
  if (paths.size === 0) return { entries, warnings: [] };
  const store = await findLfsStore(source);
  const missing: string[] = [];
  const replaced = entries.map((entry) => {
    if (entry.kind !== 'file' || entry.size >= LFS_POINTER_BYTES || !paths.has(entry.path)) return entry;
    const [, id, size] = LFS_POINTER.exec(readFileSync(entry.source, 'utf8')) ?? [];
    if (id === undefined) return entry;
    const file = join(store, 'objects', id.slice(0, 2), id.slice(2, 4), id);
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.size === Number(size)) return { ...entry, source: file, size: stats.size, stamp: stampOf(stats) };
    missing.push(entry.path);
    return entry;
  });
  const others = missing.length > 1 ? ` and ${missing.length - 1} more` : '';
  const warning = `${ONLY_POINTER} ${missing[0]}${others}; run git lfs fetch`;
  return { entries: replaced, warnings: missing.length > 0 ? [warning] : [] };
}

async function findLfsStore(folder: string): Promise<string> {
  const [common, storage] = await Promise.all([
    askGit(folder, ['rev-parse', '--git-common-dir']),
    askGit(folder, ['config', 'lfs.storage']),
  ]);
  return resolve(folder, common ?? '.git', storage ?? 'lfs');
}
