import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type KnownDigests, scanFolder, type ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import { plainGit } from '../../../../node/client/git.ts';

/** Files for jobs, and how they differ from those that GitLab would give them. */
export interface CheckoutContents {
  readonly entries: readonly ScannedEntry[];
  readonly warnings: readonly string[];
  /** The digests that are already known. A file with a known digest may not exist until `write` is called for it. */
  readonly known?: KnownDigests;
  /** Creates the files at these paths on the disk. Paths that belong to other contents are ignored. */
  readonly write?: (files: readonly string[]) => Promise<void>;
}

export async function temporaryFolder(cleanup: AsyncDisposableStack): Promise<string> {
  return cleanup.use(await mkdtempDisposable(join(tmpdir(), 'quorate-pipeline-'))).path;
}

/**
 * Creates a temporary repository, and returns its working tree.
 * @param id the id of any object that it will have, whose length shows the hash function
 */
export async function emptyRepository(cleanup: AsyncDisposableStack, id: string): Promise<string> {
  const folder = await temporaryFolder(cleanup);
  await plainGit(folder, ['init', '--quiet', '--template=', `--object-format=${id.length > 40 ? 'sha256' : 'sha1'}`]);
  return folder;
}

/** Lets git find the objects of the second folder as if they were in the first. */
export async function borrowObjects(objects: string, lender: string): Promise<void> {
  await mkdir(join(objects, 'info'), { recursive: true });
  await writeFile(join(objects, 'info/alternates'), `${lender}\n`);
}

/**
 * Returns the entries of a folder that git has written. Their modes are dropped, so that they do not depend on the
 * umask.
 */
export function scanWritten(folder: string): Promise<ScannedEntry[]> {
  return Array.fromAsync(scanFolder(folder), (entry) => (entry.kind === 'file' ? { ...entry, mode: null } : entry));
}
