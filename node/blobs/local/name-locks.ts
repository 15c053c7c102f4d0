import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';

/** Serialises changes of the same blob; changes of different blobs run concurrently. */
export class NameLocks {
  readonly #tails = new Map<string, Promise<unknown>>();

  async run<Result>(name: BlobName, work: () => Promise<Result>): Promise<Result> {
    return await this.runAll([name], work);
  }

  /** One change of several blobs. Each change waits only for earlier ones, so there are no deadlocks. */
  async runAll<Result>(names: readonly BlobName[], work: () => Promise<Result>): Promise<Result> {
    const keys = names.map(formatName);
    const before = Promise.allSettled(keys.map((key) => this.#tails.get(key) ?? Promise.resolve()));
    const mine = before.then(work);
    for (const key of keys) this.#tails.set(key, mine);
    try {
      return await mine;
    } finally {
      for (const key of keys) if (this.#tails.get(key) === mine) this.#tails.delete(key);
    }
  }
}
