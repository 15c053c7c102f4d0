import type { StoredObject, StorageTarget } from '../../../node/platform/object-storage/target.ts';
import { MemoryBucket } from '../../support/bucket/memory-target.ts';

/** A bucket in memory that keeps only the sizes of the objects with content, because their files have no bytes. */
export class SizedBucket {
  readonly memory = new MemoryBucket();
  /** The sizes of all objects, by key. */
  readonly sizes = new Map<string, number>();

  target(): StorageTarget {
    const { sizes } = this;
    const direct = this.memory.target();
    const target: StorageTarget = {
      name: direct.name,
      until: () => target,
      async put(key, content) {
        const chunks = content instanceof Uint8Array ? [content] : await Array.fromAsync(content);
        await direct.put(key, key.includes('/content/') ? new Uint8Array() : Buffer.concat(chunks));
        sizes.set(
          key,
          chunks.reduce((sum, { length }) => sum + length, 0),
        );
      },
      create: (key, content) => direct.create(key, content),
      async get(key, range) {
        const stream = await direct.get(key, range);
        if (stream === null || range === undefined || !key.includes('/content/')) return stream;
        return streamOfZeros(Math.min(range.length, (sizes.get(key) ?? 0) - range.offset));
      },
      async *list(prefix): AsyncGenerator<StoredObject, void> {
        for await (const object of direct.list(prefix)) yield { ...object, size: sizes.get(object.key) ?? 0 };
      },
      async delete(key) {
        await direct.delete(key);
        sizes.delete(key);
      },
      removeUnfinished: (prefix, names) => direct.removeUnfinished(prefix, names),
    };
    return target;
  }
}

const ZEROS = new Uint8Array(256 * 2 ** 20);

/** Stands for the bytes of a file. All results share their memory. */
export function zerosOf(size: number): Uint8Array {
  return ZEROS.subarray(0, size);
}

/** The same for a file of any size. */
export async function* streamOfZeros(size: number): AsyncGenerator<Uint8Array, void> {
  for (let left = size; left > 0; left -= ZEROS.length) yield zerosOf(left);
}
