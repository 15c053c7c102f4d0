import type { JobId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import { ISOLATION_PROBLEM_LABEL } from '../jobs/isolation.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { SettingsEdit, WaitingClass } from '../pools/decision.ts';
import { type PoolMachine, PROVEN_MS } from '../pools/machine.ts';
import { classKey } from '../queue/job-classes.ts';
import { type Allocation, type ClusterState, isLive, type RunnerRecord } from '../state/index.ts';

/** The number of classes whose durations are kept. */
const PACED_CLASSES = 1024;
/** A duration counts as known after this many jobs. */
const LEAST_SAMPLES = 5;
/** The minimum weight of the newest job in the mean duration. */
const NEWEST_WEIGHT = 0.1;
/**
 * How long the labels and resources of ended machines are remembered. They expire because the machines' image may be
 * repaired without a change of the pool's settings.
 */
const OFFERS_KEPT_MS = 3_600_000;

/**
 * What a member has seen of the pools' machines, and the state does not record. Losing it is harmless: durations are
 * measured again, and unsuitable machines and new settings are tried once more.
 */
export class PoolHistory {
  #running = new Map<JobId, { readonly key: string; readonly since: Timestamp }>();
  #runningByClass = new Map<string, number>();
  readonly #durations = new Map<string, { readonly meanMs: number; readonly samples: number }>();
  readonly #offers = new Map<string, Offers>();
  readonly #edits = new Map<string, SettingsEdit & { readonly revision: number }>();

  get edits(): ReadonlyMap<string, SettingsEdit> {
    return this.#edits;
  }

  observe(state: ClusterState, now: Timestamp): void {
    const joined = [...state.machines.values()].flatMap((machine) => {
      const allocation = machine.worker === undefined ? undefined : state.allocations.get(machine.worker);
      return allocation === undefined ? [] : [{ machine, allocation }];
    });
    this.#observeEdits(state, now);
    this.#observeOffers(state, joined, now);
    this.#observeJobs(state, joined, now);
  }

  /**
   * Returns the runners of the machines that have the pool's current settings. If none is left, returns the runners
   * that were seen last, for up to `OFFERS_KEPT_MS`.
   */
  offersOf(pool: string): readonly RunnerRecord[] {
    return this.#offers.get(pool)?.runners ?? [];
  }

  /**
   * Returns the mean duration of jobs with the plan's queue, project and class, and how many of them are running.
   * Returns undefined if too few have ended.
   */
  paceOf(plan: JobPlan): WaitingClass['pace'] {
    const key = paceKey(plan);
    const known = this.#durations.get(key);
    if (known === undefined || known.samples < LEAST_SAMPLES) return undefined;
    return { durationMs: known.meanMs, running: this.#runningByClass.get(key) ?? 0 };
  }

  #observeEdits({ pools, machines, runners }: ClusterState, now: Timestamp): void {
    const edits = this.#edits;
    for (const [name, { revision }] of edits) if (pools.get(name)?.revision !== revision) edits.delete(name);
    for (const { name, revision } of pools.values())
      if (!edits.has(name)) edits.set(name, { revision, at: now, isProven: false });
    for (const machine of machines.values()) {
      const { pool, revision, state, changedAt, worker, joinedAt = now, hasWorked, lacks, lostAt } = machine;
      const edit = edits.get(pool);
      if (edit === undefined) continue;
      if (edit.revision !== revision && state === 'stopping' && changedAt > (edit.stoppedAt ?? 0))
        edits.set(pool, { ...edit, stoppedAt: changedAt });
      if (edit.revision !== revision || edit.isProven || lacks !== undefined) continue;
      const runner = worker && runners.get(worker);
      const isHealthy = runner !== undefined && runner.paused === undefined && lostAt === undefined;
      if (hasWorked === true || (isHealthy && now - joinedAt >= PROVEN_MS))
        edits.set(pool, { ...edit, isProven: true });
    }
  }

  #observeOffers({ pools }: ClusterState, joined: readonly Joined[], now: Timestamp): void {
    for (const [name, { revision, seenAt }] of this.#offers) {
      if (pools.get(name)?.revision !== revision || now - seenAt >= OFFERS_KEPT_MS) this.#offers.delete(name);
    }
    // A machine with broken isolation is left out, because the pool's next machine may work.
    const current = joined.filter(
      ({ machine, allocation }) =>
        machine.revision === pools.get(machine.pool)?.revision &&
        !(ISOLATION_PROBLEM_LABEL in allocation.record.labels),
    );
    for (const [name, own] of Map.groupBy(current, ({ machine }) => machine.pool)) {
      const revision = pools.get(name)?.revision ?? 0;
      this.#offers.set(name, { revision, seenAt: now, runners: own.map(({ allocation }) => allocation.record) });
    }
  }

  #observeJobs({ jobs }: ClusterState, joined: readonly Joined[], now: Timestamp): void {
    const before = this.#running;
    this.#running = new Map();
    this.#runningByClass = new Map();
    for (const id of joined.flatMap(({ allocation }) => [...allocation.jobs])) {
      const job = jobs.get(id);
      if (job === undefined || !isLive(job)) continue;
      const seen = before.get(id) ?? { key: paceKey(job.plan), since: job.current.assignedAt };
      this.#running.set(id, seen);
      this.#runningByClass.set(seen.key, (this.#runningByClass.get(seen.key) ?? 0) + 1);
    }
    for (const [id, { key, since }] of before)
      if (!this.#running.has(id)) this.#noteDuration(key, Math.max(0, now - since));
  }

  #noteDuration(key: string, durationMs: number): void {
    const { meanMs, samples } = this.#durations.get(key) ?? { meanMs: 0, samples: 0 };
    const weight = Math.max(NEWEST_WEIGHT, 1 / (samples + 1));
    this.#durations.delete(key);
    this.#durations.set(key, { meanMs: meanMs + weight * (durationMs - meanMs), samples: samples + 1 });
    if (this.#durations.size > PACED_CLASSES) this.#durations.delete(this.#durations.keys().next().value ?? key);
  }
}

interface Offers {
  readonly revision: number;
  readonly seenAt: Timestamp;
  readonly runners: readonly RunnerRecord[];
}

interface Joined {
  readonly machine: PoolMachine;
  readonly allocation: Allocation;
}

function paceKey(plan: JobPlan): string {
  return `${plan.queue}\n${plan.project}\n${classKey(plan)}`;
}
