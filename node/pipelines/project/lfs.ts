import { readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import { askGit } from '../../client/git.ts';
import { type Contents, plainGit } from './scratch.ts';

interface Repositories {
  /** The user's, which has the contents. */
  readonly source: string;
  /** The one whose index has the files. */
  readonly repository: string;
}

/** The limit in the specification of Git LFS. */
const POINTER_BYTES = 1024;
const POINTER = /^version \S+\n(?:.+\n)*?oid sha256:([\da-f]{64})\nsize (\d+)\n/;

/** Replaces the pointers of Git LFS by their contents, as `git lfs pull` does on a runner. */
export async function withLfsFiles(
  entries: readonly ScannedEntry[],
  { source, repository }: Repositories,
): Promise<Contents> {
  const listed = await plainGit(repository, ['ls-files', '-z', ':(attr:filter=lfs)']);
  if (listed.length === 0) return { entries, warnings: [] };
  const paths = new Set(listed.toString().split('\0'));
  const store = await storeOf(source);
  const missing: string[] = [];
  const replaced = entries.map((entry) => {
    if (entry.kind !== 'file' || entry.size >= POINTER_BYTES || !paths.has(entry.path)) return entry;
    const [, id, size] = POINTER.exec(readFileSync(entry.source, 'utf8')) ?? [];
    if (id === undefined) return entry;
    const file = join(store, 'objects', id.slice(0, 2), id.slice(2, 4), id);
    if (statSync(file, { throwIfNoEntry: false })?.size === Number(size)) {
      return { ...entry, source: file, size: Number(size) };
    }
    missing.push(entry.path);
    return entry;
  });
  const others = missing.length > 1 ? ` and ${missing.length - 1} more` : '';
  const warning = `jobs get only the LFS pointer of ${missing[0]}${others}; run git lfs fetch`;
  return { entries: replaced, warnings: missing.length > 0 ? [warning] : [] };
}

async function storeOf(folder: string): Promise<string> {
  const [common, storage] = await Promise.all([
    askGit(folder, ['rev-parse', '--git-common-dir']),
    askGit(folder, ['config', 'lfs.storage']),
  ]);
  return resolve(folder, common ?? '.git', storage ?? 'lfs');
}
