import { hash } from 'node:crypto';
import { Lease } from '../../../src/async/lease.ts';
import { Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ReadDiscards, ResultLookUp, ResultName, ResultStore } from '../api/result-store.ts';
import type { Results } from './results.ts';

export interface ProjectResultsDependencies {
  readonly results: Pick<Results, 'get' | 'put'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/**
 * The results of each project. The index of the project's last discard is a part of its keys, so a discard makes all
 * its earlier results unreachable, on whichever member they are. Those are then never used, and are evicted like any
 * unused result.
 */
export class ProjectResults implements ResultStore {
  readonly #results: ProjectResultsDependencies['results'];
  readonly #lease: Lease;
  /** The index of the last discard of each project that has had one. */
  readonly #discards = new Map<string, number>();
  #lastIndex = 0;
  #readDiscards: ReadDiscards = async () => [];

  constructor({ results, clock }: ProjectResultsDependencies) {
    this.#results = results;
    this.#lease = new Lease({ renew: () => this.#catchUp(), clock }, { ms: LIMITS.cacheDiscardMs });
  }

  /** Connects the results to the replicated state. This must precede their first use. */
  readDiscardsWith(read: ReadDiscards): void {
    this.#readDiscards = read;
  }

  async get(name: ResultName, lookUp: ResultLookUp = 'first'): Promise<Uint8Array | null> {
    const key = await this.keyOf(name).catch((error: unknown) => {
      // While this node cannot learn of discards, any result may be a discarded one.
      if (error instanceof Fault) return null;
      throw error;
    });
    return key === null ? null : await this.#results.get(key, lookUp);
  }

  async put(name: ResultName, bytes: Uint8Array): Promise<void> {
    await this.#results.put(await this.keyOf(name), bytes);
  }

  /**
   * Returns the index of the log entry that has last discarded the results of a project, or 0.
   * @throws as `ReadDiscards`
   */
  async lastDiscard(project: string): Promise<number> {
    await this.#lease.hold();
    return this.#discards.get(project) ?? 0;
  }

  /**
   * Returns the key under which a result is stored, which changes with each discard.
   * @throws as `ReadDiscards`
   */
  async keyOf({ project, key }: ResultName): Promise<string> {
    const index = await this.lastDiscard(project);
    return index === 0 ? key : hash('sha256', `${key} ${index}`);
  }

  async #catchUp(): Promise<void> {
    for (const { project, index } of await this.#readDiscards(this.#lastIndex)) {
      this.#discards.set(project, index);
      this.#lastIndex = Math.max(this.#lastIndex, index);
    }
  }
}
