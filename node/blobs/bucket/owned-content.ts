// Walks the content of the jobs and names that the replicated state has.
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { BlobName, WantedBlob } from '../../../src/content/cas/digest.ts';
import { type ContentRoot, walkContent } from '../../../src/content/cas/walk-content.ts';
import type { BucketLog, OwnedContent } from '../api/bucket.ts';
import { UnreadableObject } from './bucket-failures.ts';
import type { Journal } from './journal.ts';

/**
 * Reads a folder from a disk or from the bucket.
 * @throws Rejection if it does not exist; Fault `corrupt` if its object has just been found damaged;
 *   UnreadableObject; other Faults
 */
export type ReadFolder = (name: BlobName) => Promise<Uint8Array>;

const PAGE_BLOBS = 1024;
const FOLDERS_AT_ONCE = 16;

export async function* ownedContent(
  log: Pick<BucketLog, 'owners'>,
  kind: 'jobs' | 'names',
): AsyncGenerator<OwnedContent, void> {
  let after: string | null = null;
  do {
    const page = await log.owners(kind, after);
    yield* page.owned;
    after = page.next;
  } while (after !== null);
}

/** Yields the names of the blobs below some roots, in pages. A lost folder is yielded too, but its files are unknown. */
export async function* blobsBelow(
  roots: readonly ContentRoot[],
  readFolder: ReadFolder,
): AsyncGenerator<readonly BlobName[], void> {
  const read = async (folders: readonly WantedBlob[]): Promise<readonly (Uint8Array | null)[]> => {
    const all: (Uint8Array | null)[] = [];
    for (let from = 0; from < folders.length; from += FOLDERS_AT_ONCE) {
      const reading = folders.slice(from, from + FOLDERS_AT_ONCE).map((folder) => readFolder(folder).catch(nullIfLost));
      all.push(...(await Promise.all(reading)));
    }
    return all;
  };
  let page: BlobName[] = [];
  for await (const { name } of walkContent(roots, { read, visited: new Set() })) {
    if (page.push(name) < PAGE_BLOBS) continue;
    yield page;
    page = [];
  }
  if (page.length > 0) yield page;
}

/**
 * Wraps `readFolder`, so that it reports a folder that the catalog lists but that cannot be read. The catalog itself
 * learns of such damage only later.
 */
export function reportingDamage(
  { readFolder, journal }: { readonly readFolder: ReadFolder; readonly journal: Pick<Journal, 'findCurrent'> },
  onDamage: () => void,
): ReadFolder {
  return (name) =>
    readFolder(name).catch(async (error: unknown) => {
      const [entry = null] = await journal.findCurrent([name]);
      if (entry !== null) onDamage();
      throw error;
    });
}

function nullIfLost(error: unknown): null {
  if (error instanceof Rejection || error instanceof UnreadableObject) return null;
  if (error instanceof Fault && error.code === 'corrupt') return null;
  throw error;
}
