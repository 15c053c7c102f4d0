import type { Digest } from '../../../src/content/cas/digest.ts';
import type { AddressedBlobWithHash, AddressedRun, LocatedFiles } from '../api/worker-blobs.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogEntry } from './catalog-format.ts';
import type { BucketCatalog } from './bucket-catalog.ts';

export interface LocateDependencies {
  readonly catalog: Pick<BucketCatalog, 'find'>;
  readonly objects: Pick<BucketObjects, 'addressOf' | 'enforcesRanges'>;
  readonly recordUses: (entries: readonly CatalogEntry[]) => Promise<void>;
}

type Limits = Pick<BlobLimits, 'bucketRunBytes' | 'bucketTreeAddresses' | 'surveyBatch'>;

/** Blobs that follow each other in one object, without any byte between them. */
interface Run {
  readonly object: string;
  readonly offset: number;
  length: number;
  readonly entries: CatalogEntry[];
}

/**
 * Signs addresses that give access to these files and to nothing else. A pack also has the blobs of other projects, so
 * the address of a run is valid only for its range.
 * @param files must not contain duplicates
 * @throws Fault
 */
export async function locateFiles(
  files: readonly Digest[],
  { catalog, objects, recordUses }: LocateDependencies,
  limits: Limits,
): Promise<LocatedFiles> {
  const runs = runsOf(await findIntact(files, catalog, limits))
    .filter(({ length }) => length >= limits.bucketRunBytes)
    .toSorted((one, other) => other.length - one.length)
    .slice(0, limits.bucketTreeAddresses);
  const pack = runs.find(isInPack);
  const allowsPacks = pack !== undefined && (await objects.enforcesRanges('content', pack.object));
  const located: { runs: AddressedRun[]; large: AddressedBlobWithHash[] } = { runs: [], large: [] };
  for (const run of allowsPacks ? runs : runs.filter((one) => !isInPack(one))) {
    const { object, offset, length, entries } = run;
    const address = await objects.addressOf('content', object, isInPack(run) ? { offset, length } : undefined);
    if (address === null) break;
    const blobs = entries.map(({ name, size }) => ({ hash: name.hash, size }));
    if (isInPack(run)) located.runs.push({ address, offset, size: length, blobs });
    else located.large.push(...blobs.map((blob) => ({ ...blob, address })));
    await recordUses(entries);
  }
  return located;
}

async function findIntact(
  files: readonly Digest[],
  catalog: LocateDependencies['catalog'],
  { surveyBatch }: Limits,
): Promise<readonly CatalogEntry[]> {
  const found: CatalogEntry[] = [];
  for (let from = 0; from < files.length; from += surveyBatch) {
    const batch = files.slice(from, from + surveyBatch);
    for (const [at, entry] of (await catalog.find(batch)).entries()) {
      if (entry !== null && !entry.isDamaged && entry.size === batch[at]?.size) found.push(entry);
    }
  }
  return found;
}

function runsOf(entries: readonly CatalogEntry[]): readonly Run[] {
  const runs: Run[] = [];
  for (const [object, inside] of Map.groupBy(entries, (entry) => entry.object)) {
    let run: Run | null = null;
    for (const entry of inside.toSorted((one, other) => one.offset - other.offset)) {
      if (run === null || run.offset + run.length !== entry.offset) {
        run = { object, offset: entry.offset, length: 0, entries: [] };
        runs.push(run);
      }
      run.length += entry.size;
      run.entries.push(entry);
    }
  }
  return runs;
}

function isInPack({ entries }: Run): boolean {
  return entries[0]?.checksums === null;
}
