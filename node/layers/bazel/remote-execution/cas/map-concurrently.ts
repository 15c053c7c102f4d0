import { Readable } from 'node:stream';
import { GRPC_LIMITS } from '../../../grpc/limits.ts';

/** Processes a limited number of items at a time and returns the results in order. */
export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  return await Readable.from(items)
    .map(async (item: Item) => await work(item), { concurrency: GRPC_LIMITS.batchConcurrency })
    .toArray();
}
