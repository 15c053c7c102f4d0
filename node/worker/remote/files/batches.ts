import { sleep } from '../../../../src/async/sleep.ts';
import { BATCH } from '../../../blobs/workers/transfer-format.ts';

interface Waiting<Item, Result> extends PromiseWithResolvers<Result> {
  readonly item: Item;
  readonly bytes: number;
}

/** Callers add their items over several turns of the event loop. */
const GATHER_MS = 1;
const REQUESTS_AT_ONCE = 2;

/** Combines the small blobs that concurrent callers want to transfer into few requests. */
export class Batches<Item, Result> {
  readonly #send: (items: readonly Item[]) => Promise<readonly Result[]>;
  readonly #waiting: Waiting<Item, Result>[] = [];
  #senders = 0;

  /** @param send returns the results in the order of the items. All waiting callers get its error */
  constructor(send: (items: readonly Item[]) => Promise<readonly Result[]>) {
    this.#send = send;
  }

  /** @param bytes what the item adds to a request */
  add(item: Item, bytes: number): Promise<Result> {
    const waiting = { item, bytes, ...Promise.withResolvers<Result>() };
    this.#waiting.push(waiting);
    if (this.#senders < REQUESTS_AT_ONCE) void this.#sendAll();
    return waiting.promise;
  }

  async #sendAll(): Promise<void> {
    this.#senders += 1;
    while (this.#waiting.length > 0) {
      const batch = await this.#gather();
      try {
        const results = batch.length === 0 ? [] : await this.#send(batch.map(({ item }) => item));
        results.forEach((result, at) => batch[at]?.resolve(result));
      } catch (error) {
        for (const { reject } of [...batch, ...this.#waiting.splice(0)]) reject(error);
      }
    }
    this.#senders -= 1;
  }

  /** Waits while items keep arriving. Their callers are limited in number. */
  async #gather(): Promise<readonly Waiting<Item, Result>[]> {
    for (let before = 0; before < this.#waiting.length && before < BATCH.blobs; await sleep(GATHER_MS)) {
      before = this.#waiting.length;
    }
    let sum = 0;
    const end = this.#waiting.findIndex(
      ({ bytes }, at) => ((sum += bytes) > BATCH.bytes && at > 0) || at === BATCH.blobs,
    );
    return this.#waiting.splice(0, end === -1 ? Infinity : end);
  }
}
