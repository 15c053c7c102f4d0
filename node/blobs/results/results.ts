import type { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { rankHolders, wantedHolders } from '../../../src/content/cas/placement.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { createLru } from '../../platform/lru.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BlobDurability } from '../cluster/blob-durability.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import type { ResultTable } from './result-table.ts';

export interface ResultsDependencies {
  readonly self: NodeId;
  /** Returns the table of this node, which is opened on first use. */
  readonly table: () => Promise<ResultTable>;
  readonly peers: Pick<Peers, 'readResult' | 'pushResult'>;
  readonly holders: Holders;
  readonly durability: Pick<BlobDurability, 'expectCopies'>;
  readonly logger: Logger;
}

/**
 * The kind of a look-up. With `again`, the client has probably just had a cache miss, so the other members are not
 * asked twice.
 */
export type ResultLookUp = 'first' | 'again';

/**
 * The action cache of the cluster. A result is on the members that rank highest for its key, usually on all, so that a
 * hit needs no other member. It is only a cache: a lost result costs one more execution, and nothing repairs its copies
 * except a look-up at a holder that lacks it.
 */
export class Results {
  readonly #dependencies: ResultsDependencies;
  readonly #copies: number;
  /**
   * The keys that no other member had, and when. Bazel looks an action up and then executes it, which looks it up
   * again. This saves the round trips of the second look-up, which a benchmark with one member cannot show.
   */
  readonly #misses: LRUCache<string, number>;
  readonly #missMs: number;

  constructor(
    dependencies: ResultsDependencies,
    options: { readonly copies: number } & Pick<BlobLimits, 'missMs' | 'misses'>,
  ) {
    this.#dependencies = dependencies;
    this.#copies = options.copies;
    this.#misses = createLru(options.misses);
    this.#missMs = options.missMs;
  }

  /**
   * Returns the result of a key of 64 hexadecimal digits, or null. An unreadable result counts as missing.
   * @throws as `ResultTable.open`
   */
  async get(key: string, lookUp: ResultLookUp = 'first'): Promise<Uint8Array | null> {
    const { self, peers } = this.#dependencies;
    const table = await this.#dependencies.table();
    const here = this.#readHere(table, key);
    if (here !== null) return here;
    const hasJustMissed = performance.now() - (this.#misses.peek(key) ?? -Infinity) < this.#missMs;
    // One more member than the number of holders is asked, since a new member may rank higher than the one that has the
    // result.
    const candidates = this.#ranked(key).slice(0, this.#copies + 1);
    if (candidates.length === 1 || (lookUp === 'again' && hasJustMissed)) return null;
    this.#misses.delete(key);
    for (const id of candidates) {
      if (id === self) continue;
      // A member that fails to answer counts as a miss, which costs at most one more execution.
      const found = await peers.readResult(id, key).catch(() => null);
      if (found === null) continue;
      await this.#keepIfHolder(table, key, found);
      return found;
    }
    this.#misses.set(key, performance.now());
    return null;
  }

  /**
   * Stores a result on its holders.
   * @throws as `BlobDurability.expectCopies`
   */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { self, peers, holders, durability } = this.#dependencies;
    const table = await this.#dependencies.table();
    const name = { function: 'sha256', hash: key } as const;
    this.#misses.delete(key);
    const left = [...rankHolders(name, holders.accepting())];
    const failures: unknown[] = [];
    let copies = 0;
    while (copies < holders.resultCopies && left.length > 0) {
      const given = left
        .splice(0, holders.resultCopies - copies)
        .map(async (id) => await (id === self ? table.put(key, bytes) : peers.pushResult(id, key, bytes)));
      for (const result of await Promise.allSettled(given)) {
        if (result.status === 'rejected') failures.push(result.reason);
        else copies += 1;
      }
    }
    durability.expectCopies(copies, failures);
  }

  #readHere(table: ResultTable, key: string): Uint8Array | null {
    const { logger } = this.#dependencies;
    try {
      return table.get(key);
    } catch (err) {
      logger.warn({ err, key }, 'a result cannot be read');
      return null;
    }
  }

  /**
   * Stores a result here if this node is one of its holders. Other members must not keep it, because they would not get
   * the result that replaces it.
   */
  async #keepIfHolder(table: ResultTable, key: string, bytes: Uint8Array): Promise<void> {
    const { self, holders, logger } = this.#dependencies;
    const wanted = wantedHolders({ function: 'sha256', hash: key }, holders.all(), holders.resultCopies);
    // A newer result may have arrived during the look-up, and must not be overwritten.
    if (!wanted.includes(self) || this.#readHere(table, key) !== null) return;
    await table.put(key, bytes).catch((err: unknown) => logger.warn({ err, key }, 'a result cannot be kept'));
  }

  #ranked(key: string): readonly NodeId[] {
    const { self, holders } = this.#dependencies;
    return rankHolders({ function: 'sha256', hash: key }, [self, ...holders.reachable()]);
  }
}
