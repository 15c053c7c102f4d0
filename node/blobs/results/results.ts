import type { LRUCache } from 'lru-cache';
import type { NodeId } from '../../../src/base/ids.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import { createLru } from '../../platform/lru.ts';
import type { LocalResult, ResultLookUp } from '../api/result-store.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { BlobDurability } from '../cluster/blob-durability.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import type { ResultTable } from './result-table.ts';
import { provenResult, type ResultVote, undisputedResult } from './result-vote.ts';

export interface ResultsDependencies {
  readonly self: NodeId;
  readonly table: ResultTable;
  readonly peers: Pick<Peers, 'readResult' | 'pushResult' | 'noteMissedResult'>;
  readonly holders: Holders;
  readonly durability: Pick<BlobDurability, 'expectCopies'>;
}

/**
 * The results of the cluster, under keys of 64 hexadecimal digits. A result is on the members that rank highest for its
 * key, usually on all, so that a hit needs no other member. It is only a cache: a lost result costs one more execution,
 * and nothing repairs its copies except a look-up.
 *
 * A result that was replaced must not return, although a write does not wait for a holder that is away. So a holder
 * answers alone only with a result that it has stored since it last may have missed a write (`MissedWrites`). For any
 * other result it asks the holders, and keeps the one on which they agree (`result-vote.ts`). If they do not agree, the
 * look-up is a miss. Results have no versions, so nothing depends on the clocks of the members.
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
   * Returns the result of a key, or null if it is missing or may have been replaced.
   * @throws as `ResultTable.read`
   */
  async get(key: string, lookUp: ResultLookUp = 'first'): Promise<Uint8Array | null> {
    const here = await this.#dependencies.table.read(key);
    if (lookUp === 'any') return here.bytes ?? (await this.#search(key, lookUp))?.bytes ?? null;
    if (here.isCurrent && this.#holds(this.#dependencies.self, key)) return here.bytes;
    if (here.bytes !== null) return await this.#vote(key);
    const found = await this.#search(key, lookUp);
    if (found === null) return null;
    // A holder keeps the result for long, so it does not rely on the lease of one other member.
    const isEnough = found.isCurrent && this.#holds(found.at, key) && !this.#holds(this.#dependencies.self, key);
    return isEnough ? found.bytes : await this.#vote(key);
  }

  /**
   * Stores a result on its holders.
   * @throws as `BlobDurability.expectCopies`
   */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { self, table, peers, holders, durability } = this.#dependencies;
    this.#misses.delete(key);
    const left = [...ranked(key, holders.accepting())];
    const failures: unknown[] = [];
    const stored: NodeId[] = [];
    while (stored.length < holders.resultCopies && left.length > 0) {
      const writes = left.splice(0, holders.resultCopies - stored.length).map(async (id) => {
        await (id === self ? table.put(key, bytes) : peers.pushResult(id, key, bytes));
        stored.push(id);
      });
      for (const write of await Promise.allSettled(writes)) {
        if (write.status === 'rejected') failures.push(write.reason);
      }
    }
    await this.#reportMissed(key, stored);
    durability.expectCopies(stored.length, failures);
  }

  /**
   * Records the holders that a write has missed, here and at the members that have stored it. This must follow the
   * write, or a holder could learn of it and then confirm the earlier result.
   */
  async #reportMissed(key: string, stored: readonly NodeId[]): Promise<void> {
    const { self, table, peers } = this.#dependencies;
    const missed = this.#holdersOf(key).filter((id) => !stored.includes(id));
    if (missed.length === 0) return;
    table.missed.note(missed);
    if (!table.missed.hasMarks) return;
    // If a member does not get the report, the marks of this node and of the other members remain.
    await Promise.allSettled(stored.filter((id) => id !== self).map((id) => peers.noteMissedResult(id, missed)));
  }

  /** Returns the answer of the first other member that has a result, or null. */
  async #search(key: string, lookUp: ResultLookUp): Promise<(LocalResult & { readonly at: NodeId }) | null> {
    const { self, peers } = this.#dependencies;
    const hasJustMissed = performance.now() - (this.#misses.peek(key) ?? -Infinity) < this.#missMs;
    // One more member than the number of copies is asked, since a new member may rank higher than the one that has the
    // result.
    const candidates = this.#reachableFor(key).slice(0, this.#copies + 1);
    if (candidates.length === 1 || (lookUp === 'again' && hasJustMissed)) return null;
    this.#misses.delete(key);
    for (const at of candidates) {
      if (at === self) continue;
      // A member that fails to answer counts as a miss, which costs at most one more execution.
      const answer = await peers.readResult(at, key).catch(() => null);
      if (answer !== null && answer.bytes !== null) return { ...answer, at };
    }
    this.#misses.set(key, performance.now());
    return null;
  }

  /** Returns the result on which the holders agree, or null. This node keeps the result if it is one of them. */
  async #vote(key: string): Promise<Uint8Array | null> {
    const { self, table, peers, holders } = this.#dependencies;
    // The marks are read first, because a change that is noticed later would undo the confirmation.
    await table.missed.isInformed();
    const { doubts } = table.missed;
    const votes = new Map<NodeId, ResultVote>([[self, await table.read(key)]]);
    const ballot = { holders: this.#holdersOf(key), requiredCopies: holders.requiredCopies(), votes };
    const proven = Promise.withResolvers<Uint8Array>();
    const asked = this.#reachableFor(key)
      .slice(0, Math.max(holders.resultCopies, this.#copies + 1))
      .filter((id) => id !== self);
    const answers = asked.map(async (id) => {
      votes.set(id, await peers.readResult(id, key));
      const bytes = provenResult(ballot);
      if (bytes !== null) proven.resolve(bytes);
    });
    const undisputed = Promise.allSettled(answers).then(() =>
      table.missed.isMajorityWith(holders.reachable()) ? undisputedResult(ballot) : null,
    );
    const bytes = await Promise.race([proven.promise, undisputed]);
    // Other members must not keep the result, because they would not get the one that replaces it.
    if (bytes !== null && ballot.holders.includes(self)) await table.confirm(key, bytes, doubts);
    return bytes;
  }

  #holds(id: NodeId, key: string): boolean {
    const { members, resultCopies } = this.#dependencies.holders;
    return members.length < resultCopies || this.#holdersOf(key).includes(id);
  }

  /** Returns the members that should have a result. A member remains one of them however long it is away. */
  #holdersOf(key: string): readonly NodeId[] {
    const { self, holders } = this.#dependencies;
    const all = [self, ...holders.members.map(({ id }) => id)];
    return all.length <= holders.resultCopies ? all : ranked(key, all).slice(0, holders.resultCopies);
  }

  #reachableFor(key: string): readonly NodeId[] {
    const { self, holders } = this.#dependencies;
    return ranked(key, [self, ...holders.reachable()]);
  }
}

function ranked(key: string, members: readonly NodeId[]): readonly NodeId[] {
  return rankHolders({ function: 'sha256', hash: key }, members);
}
