import { existsSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { listFilesInUse } from '../../support/files-in-use.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { sum } from '../support/statistics.ts';

const EVERY_MS = 2000;

/** Samples the size of the folder `blobs` of each member, which includes its index and its unfinished writes. */
export class DiskWatch implements AsyncDisposable {
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  #peakBytes = 0;

  constructor(cluster: TestCluster) {
    this.#running = this.#run(cluster);
  }

  /** The largest sample since the last call. */
  takePeak(): number {
    const peak = this.#peakBytes;
    this.#peakBytes = 0;
    return peak;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(cluster: TestCluster): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const sizes = cluster.nodes.map(({ dataDir }) => sizeOf(join(dataDir, 'blobs')));
      this.#peakBytes = Math.max(this.#peakBytes, ...sizes);
      await sleepOrAbort(EVERY_MS, { signal });
    }
  }
}

/** A count that overlaps with an eviction includes both the old blobs and the new one, so the smaller of two is taken. */
function sizeOf(folder: string): number {
  return Math.min(countBytes(folder), countBytes(folder));
}

/** Files may disappear while they are counted. */
function countBytes(folder: string): number {
  const files = existsSync(folder) ? listFilesInUse(folder) : [];
  return sum(files.map((path) => lstatSync(path, { throwIfNoEntry: false })?.size ?? 0));
}
