import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { PoolMachine } from '../../../src/pools/machine.ts';
import type { Pool } from '../../../src/pools/pool.ts';
import { DEADLINE_MARGIN_MS } from '../../worker/remote/worker-config.ts';
import type { PoolFailure, WatchedMachine } from './compare-machines.ts';
import { MANAGER_LIMITS } from './limits.ts';

/**
 * A run of machines that died while running their first jobs. The run ends when a job finishes or the pool's settings
 * change.
 */
interface Series {
  readonly revision: number;
  readonly since: Timestamp;
  /** Disjoint sets of interrupted jobs. If bad jobs killed the machines, each set contains at least one bad job. */
  readonly suspects: Set<JobId>[];
  /** The engine's latest message about one of the machines. */
  said: string | undefined;
  hasFailed: boolean;
}

/**
 * Tracks machines that die while running their first jobs, to distinguish a broken pool from a job that kills its
 * machines. The count is not stored, so a new manager starts from zero.
 */
export class Casualties {
  #series: Series | null = null;
  #counted = new Set<string>();

  /** Whether the pool has been blamed for its dying machines. Only a finished job can then show that it works again. */
  get hasFailed(): boolean {
    return this.#series?.hasFailed === true;
  }

  /** Counts the machines that have ended since the last call, and returns the failure of the pool that they show. */
  observe(pool: Pool, machines: readonly WatchedMachine[]): PoolFailure | null {
    const { revision } = pool;
    const current = machines.filter(({ machine }) => machine.revision === revision);
    const since = this.#series?.since ?? Infinity;
    const works = current.some(({ machine }) => machine.hasWorked === true && (machine.lastEndedAt ?? 0) > since);
    if (works || this.#series?.revision !== revision) this.#series = null;
    const ended = current.filter(({ machine }) => isCasualty(pool, machine));
    const said = ended.findLast(({ notes }) => notes.said !== undefined)?.notes.said;
    if (this.#series !== null && said !== undefined) this.#series.said = said;
    const failures = ended.map(({ machine }) => (this.#counted.has(machine.name) ? null : this.#count(machine)));
    this.#counted = new Set(ended.map(({ machine }) => machine.name));
    return failures.find((failure) => failure !== null) ?? null;
  }

  #count({ name, revision, requestedAt, lastEndedAt: since = 0, interrupted }: PoolMachine): PoolFailure | null {
    const series = (this.#series ??= { revision, since, suspects: [], said: undefined, hasFailed: false });
    const { suspects, said } = series;
    const jobs = new Set(interrupted);
    const known = suspects.find((earlier) => !earlier.isDisjointFrom(jobs));
    if (known !== undefined) suspects[suspects.indexOf(known)] = known.intersection(jobs);
    else if (suspects.length < MANAGER_LIMITS.badJobs) suspects.push(jobs);
    // A provider can reclaim many machines at once, so the pool is blamed only when a replacement machine dies too.
    if (suspects.length < MANAGER_LIMITS.badJobs || requestedAt < series.since) return null;
    series.hasFailed = true;
    const message = `machines such as ${name} keep ending under different jobs, and none finishes a job`;
    return { kind: 'machine', message: said === undefined ? message : `${message}: ${said}`, source: 'other' };
  }
}

/**
 * Whether the machine died while running its first jobs. An end in the second half of the lifetime does not count: it
 * may be the planned end, because the boot time is unknown.
 */
function isCasualty({ settings: { lifetimeMs = Infinity } }: Pool, machine: PoolMachine): boolean {
  const { interrupted, hasWorked, joinedAt = 0, lostAt, leftAt } = machine;
  const ageMs = (lostAt ?? leftAt ?? Infinity) - joinedAt;
  return interrupted !== undefined && hasWorked !== true && ageMs < (lifetimeMs - DEADLINE_MARGIN_MS) / 2;
}
