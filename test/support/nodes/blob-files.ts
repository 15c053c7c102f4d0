import { cp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { BlobIndex, type IndexedBlob } from '../../../node/blobs/local/blob-index.ts';
import { hasFile } from '../../../node/blobs/local/index-format.ts';
import { makeTempFolder } from '../temp-folder.ts';
import type { NodeProcess } from './node-process.ts';

const BATCH = 10_000;

/** The hashes of the blobs that lie on the disk of a node, whether it runs or not. */
export async function blobsOn({ dataDir }: NodeProcess): Promise<ReadonlySet<string>> {
  const blobs = join(dataDir, 'blobs');
  const files = await readdir(join(blobs, 'sha256'), { withFileTypes: true, recursive: true }).catch(() => []);
  const small = await blobsWithoutFile(join(blobs, 'index')).catch(() => []);
  return new Set([...files.filter((entry) => entry.isFile()).map(({ name }) => name), ...small]);
}

/** Lists the blobs that have no file. It reads a copy of the index, because the node has the index open. */
async function blobsWithoutFile(location: string): Promise<readonly string[]> {
  const temp = await makeTempFolder('index');
  try {
    const copy = join(temp.path, 'index');
    await cp(location, copy, { recursive: true, filter: (path) => !path.endsWith('LOCK') });
    const index = await BlobIndex.open(copy);
    const found: IndexedBlob[] = [];
    for (let batch = await index.listAfter(null, BATCH); batch.length > 0;) {
      found.push(...batch);
      batch = await index.listAfter(batch.at(-1)?.name ?? null, BATCH);
    }
    await index.close();
    return found.filter((row) => !hasFile(row)).map(({ name }) => name.hash);
  } finally {
    await temp.remove();
  }
}
