import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { attemptOutputs } from '../../src/api/views/attempt-outputs.ts';
import type { JobView, OutputItem } from '../../src/api/views/views.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/http/calls.ts';
import { checkName } from '../../src/content/cas/directory.ts';
import { downloadBlob } from './stored-content.ts';

export interface TreeItem {
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'symlink';
  readonly target?: string;
}

/** The number of files that are downloaded at the same time. */
const READ_AT_ONCE = 8;

/**
 * Writes files, folders and links into an empty folder. Links come last, so that no write can follow a link.
 * @param items the entries, with each folder before its contents
 * @param read returns the content and the permissions of a file
 */
export async function writeTree<Item extends TreeItem>(
  folder: string,
  items: AsyncIterable<Item>,
  read: (item: Item) => Promise<{ readonly bytes: AsyncIterable<Uint8Array>; readonly mode: number }>,
  onWritten: () => void,
): Promise<void> {
  const links: TreeItem[] = [];
  async function* files(): AsyncGenerator<Item, void> {
    for await (const item of items) {
      // Paths from the cluster must not escape the folder.
      for (const name of item.path.split('/')) checkName(name);
      if (item.kind === 'file') yield item;
      else if (item.kind === 'symlink') links.push(item);
      else await mkdir(join(folder, item.path), { recursive: true });
      if (item.kind !== 'file') onWritten();
    }
  }
  const write = async (item: Item): Promise<void> => {
    const { bytes, mode } = await read(item);
    await writeFile(join(folder, item.path), bytes, { flag: 'wx', mode });
    onWritten();
  };
  const source = files();
  const writing = new Set<Promise<void>>();
  const track = (item: Item): Promise<void> => {
    const written = write(item).finally(() => writing.delete(written));
    writing.add(written);
    return written;
  };
  try {
    await Readable.from(source).forEach(track, { concurrency: READ_AT_ONCE });
  } finally {
    // After an error the caller removes the folder, so all pending writes must have ended before this function returns.
    await source.return();
    await Promise.allSettled(writing);
  }
  for (const { path, target = '' } of links) await symlink(target, join(folder, path));
}

/**
 * Returns the permissions for a new file, from which the system then removes the bits of the umask.
 * @param mode the stored mode, or null for the default
 */
export function permissionsOf(executable: boolean, mode: number | null): number {
  if (mode !== null) return mode & 0o777;
  return executable ? 0o777 : 0o666;
}

/** The outputs of one attempt of a job. */
export interface OutputsReference {
  readonly client: QuorateClient;
  readonly id: string;
  readonly query: { readonly attempt?: number };
}

interface Destination extends CallOptions {
  /** An existing, empty folder. */
  readonly folder: string;
  readonly onWritten?: () => void;
  /** The path of the only file to write. */
  readonly only?: string | undefined;
}

/**
 * Returns a reference to the outputs of a job. It pins the attempt, because a retry may start during the download.
 * @throws Rejection `wrongState` if the job or the attempt has not ended, `gone` if its outputs were not kept
 */
export function outputsOf(client: QuorateClient, job: JobView, wanted?: number): OutputsReference {
  const found = attemptOutputs(job, wanted);
  if (found.state !== 'known') throw found.rejection;
  const attempt = wanted ?? job.attempts.at(-1)?.attempt;
  return { client, id: job.id, query: attempt === undefined ? {} : { attempt } };
}

export async function writeOutputs(
  { client, id, query }: OutputsReference,
  { folder, onWritten = () => undefined, only, ...call }: Destination,
): Promise<void> {
  async function* items(): AsyncGenerator<OutputItem, void> {
    for await (const item of client.jobs.allOutputs(id, query, call)) {
      if (only === undefined || item.path === only || only.startsWith(`${item.path}/`)) yield item;
    }
  }
  const read = async (item: OutputItem) => ({
    bytes: await readOutput({ client, id, query }, item, call),
    mode: outputPermissionsOf(item),
  });
  await writeTree(folder, items(), read, onWritten);
}

/** Opens an output file. If its hash is known, an interrupted download can continue at another node. */
export async function readOutput(
  { client, id, query }: OutputsReference,
  { path, hash }: Pick<OutputItem, 'path' | 'hash'>,
  call: CallOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const open = (offset: number) => client.jobs.output(id, path, query, { ...call, offset });
  return hash === undefined ? await open(0) : downloadBlob(hash, open);
}

/** Returns the permissions with which a downloaded output file is created. */
export function outputPermissionsOf({ executable = false, mode }: Partial<OutputItem> = {}): number {
  return permissionsOf(executable, mode === undefined ? null : Number.parseInt(mode, 8));
}
