import * as fc from 'fast-check';
import { isDeepStrictEqual } from 'node:util';
import type { QueuedJob } from '../../../src/jobs/job.ts';
import { matches } from '../../../src/resources/constraint.ts';
import { fits } from '../../../src/resources/resources.ts';
import { apply } from '../../../src/state/apply.ts';
import { decodeEntry, decodeRecord, encodeEntry, encodeRecord } from '../../../src/state/codec.ts';
import type { EntryPayload } from '../../../src/state/proposal.ts';
import { finishLoading, loadRecord } from '../../../src/state/loading.ts';
import { ClusterState } from '../../../src/state/tables/state.ts';
import type { StateRecord } from '../../../src/state/tables/tables.ts';
import type { Ledger } from '../../sim/scheduling/ledger.ts';
import type { Start } from '../../sim/scheduling/policy.ts';
import { databaseOf, EPOCH_MS, foundingEntry, QuoratePolicy } from '../../sim/scheduling/quorate-policy.ts';
import { run, TICK_MS } from '../../sim/scheduling/run.ts';
import type { SizeClass } from '../../sim/scheduling/scenario.ts';
import type { Workload } from '../../sim/scheduling/workload.ts';
import { ensure } from '../../sim/support/violation.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';
import { picture } from '../builders.ts';
import { alike, anything, byPriority, LONGEST_MS, oneBig, SLOTS } from './promised-scenarios.ts';

/** The guarantees in docs/internals/scheduling.md, as properties of whole runs of the simulator. */
export interface SchedulingPromise {
  readonly name: string;
  readonly holds: fc.Property<[Workload]>;
}

/** The documented values. They are repeated here so that a change of the sources breaks a guarantee. */
const KEPT_AFTER_MS = 60_000;
const ONE_IN = 8;

/** Random runs of each guarantee. So many find each planted mistake: one to eight of them are enough. */
export const RUNS = 25;

type Look = (ledger: Ledger, nowMs: number, starts: readonly Start[]) => void;

/** @param look checks the state after each tick */
function play(workload: Workload, look: (policy: QuoratePolicy) => Look = () => () => undefined) {
  const [strategy = 'spread'] = workload.scenario.strategies;
  const policy = new QuoratePolicy(workload, { strategy });
  return run(workload, policy, { afterTick: look(policy) });
}

function promise(name: string, drawn: fc.Arbitrary<Workload>, holds: (workload: Workload) => void): SchedulingPromise {
  return { name, holds: fc.property(drawn, holds) };
}

export const PROMISES = {
  limits: promise(
    'no runner exceeds its resources, no job has two live attempts, constraints are met, every job ends',
    anything,
    (workload) => void play(workload),
  ),
  conservation: promise(
    'no runner is idle while a queued job fits there, unless it is reserved',
    anything,
    (workload) => {
      play(
        workload,
        ({ state }) =>
          (_, nowMs) =>
            ensureConservation(state, nowMs),
      );
    },
  ),
  order: promise(
    'no job is passed by an equal one that has a lower priority or is younger in its lane',
    byPriority,
    (workload) => {
      play(workload, ({ state }) => {
        let before: readonly QueuedJob[] = [];
        return (_, nowMs, starts) => {
          const stillWaiting = before.filter((job) => state.jobs.get(job.id) === job);
          for (const { job } of starts) ensureOrder(job, stillWaiting, workload, nowMs);
          before = [...state.queue.all()];
        };
      });
    },
  ),
  shares: promise(
    'no owner exceeds its weighted share by more than one job, while all have queued jobs',
    alike,
    (workload) => {
      const { owners } = workload.scenario;
      play(workload, () => ({ takenBy, waitingOf }, nowMs) => {
        if (waitingOf.some((waiting) => waiting === 0)) return;
        for (const [a, { weight }] of owners.entries()) {
          for (const [b, other] of owners.entries()) {
            const held = runningOf(takenBy, a);
            const its = runningOf(takenBy, b);
            const isFair = (held - 1) / weight <= its / other.weight + 1e-9;
            ensure(isFair, 'shares are fair', () => `${held} for ${weight}, ${its} for ${other.weight} at ${nowMs}`);
          }
        }
      });
    },
  ),
  smallestWeight: promise(
    'a queue of the smallest weight always has a running job, where two fit',
    alike,
    (workload) => {
      play(workload, () => ({ takenBy, waitingOf }, nowMs) => {
        if (takenBy.length > workload.runners * SLOTS) return;
        for (const [owner, taken] of takenBy.entries()) {
          const isServed = waitingOf[owner] === 0 || (taken[0] as number) > 0;
          ensure(isServed, 'every owner moves', () => `owner ${owner} at ${nowMs}`);
        }
      });
    },
  ),
  bigJob: promise(
    'a big job among small ones starts in bounded time once it is the first of its lane',
    oneBig,
    ensureStart,
  ),
  replicas: promise('replicas agree, even if one starts from a snapshot in the middle', anything, ensureReplicasAgree),
} satisfies Readonly<Record<string, SchedulingPromise>>;

/** The number of running jobs, each of which uses one processor. */
function runningOf(takenBy: Ledger['takenBy'], owner: number): number {
  return (takenBy[owner]?.[0] ?? 0) / 1000;
}

function ensureConservation({ queue, allocationList }: ClusterState, nowMs: number): void {
  const idle = new Set<string>();
  let longest = 0;
  for (const { lanes } of queue.queues.values()) {
    for (const lane of lanes.values()) {
      for (const { demand, constraints, jobs } of lane.classes.values()) {
        const since = jobs.first()?.queuedAt ?? EPOCH_MS;
        longest = Math.max(longest, EPOCH_MS + nowMs - since);
        for (const { record, free } of allocationList) {
          const isAllowed = record.state === 'ready' && constraints.every((one) => matches(one, record.labels));
          if (isAllowed && fits(demand, free)) idle.add(record.id);
        }
      }
    }
  }
  const kept = longest < KEPT_AFTER_MS ? 0 : Math.ceil(allocationList.length / ONE_IN);
  ensure(idle.size <= kept, 'work is conserved', () => `${idle.size} runners are idle at ${nowMs}, ${kept} may be`);
}

/** Job numbers increase with each submission. */
function ensureOrder(
  job: number,
  waiting: readonly QueuedJob[],
  { ownerOf, sizeOf, scenario }: Workload,
  nowMs: number,
) {
  const { priority = 50 } = scenario.sizes[sizeOf[job] as number] as SizeClass;
  for (const { id, plan } of waiting) {
    const other = Number(id.slice(24));
    const isInLane = ownerOf[other] === ownerOf[job];
    const isInOrder = plan.priority < priority || (plan.priority === priority && (!isInLane || other > job));
    ensure(isInOrder, 'the order is kept', () => `job ${job} started at ${nowMs}, and job ${other} waits`);
  }
}

/** Each end on the reserved runner reduces its shortfall, and one comes before its longest job is over. */
function ensureStart(workload: Workload): void {
  const big = workload.sizeOf.indexOf(1);
  let firstAt = Infinity;
  const { waitMs } = play(workload, ({ state }) => (_, nowMs) => {
    for (const { lanes } of state.queue.queues.values()) {
      for (const lane of lanes.values()) {
        if (Number(lane.first()?.job.id.slice(24)) === big) firstAt = Math.min(firstAt, nowMs);
      }
    }
  });
  const bound = Math.max(firstAt, KEPT_AFTER_MS) + SLOTS * (LONGEST_MS + TICK_MS);
  ensure((waitMs[big] as number) <= bound, 'the big job does not starve', () => `${waitMs[big]} of ${bound} ms`);
}

function ensureReplicasAgree(workload: Workload): void {
  const [strategy = 'spread'] = workload.scenario.strategies;
  const entries: (readonly [Uint8Array, number])[] = [[encodeEntry(foundingEntry(workload, strategy)), 1]];
  const onEntry = (entry: EntryPayload, index: number): void => void entries.push([encodeEntry(entry), index]);
  const leader = new QuoratePolicy(workload, { strategy, onEntry });
  run(workload, leader);
  const disk = new Map(databaseOf(workload).map((record) => [`${record.table} ${record.key}`, record]));
  const twin = stateFrom(disk.values());
  let other = stateFrom(disk.values());
  const middle = workload.seed % entries.length;
  for (const [at, [bytes, index]] of entries.entries()) {
    const entry = decodeEntry(bytes);
    const applied = apply(twin, entry, index);
    for (const record of applied.changes) disk.set(`${record.table} ${record.key}`, record);
    const again = apply(other, entry, index);
    ensure(isDeepStrictEqual(again.results, applied.results), 'replicas answer alike', () => `entry ${index}`);
    if (at === middle) other = stateFrom([...disk.values()].map(throughBytes));
  }
  ensure(isDeepStrictEqual(picture(twin), picture(leader.state)), 'apply is deterministic', () => 'a twin differs');
  ensure(isDeepStrictEqual(picture(other), picture(leader.state)), 'a snapshot holds all', () => `after ${middle}`);
}

function stateFrom(records: Iterable<StateRecord>): ClusterState {
  const state = new ClusterState(STATE_LAYERS);
  for (const record of records) loadRecord(state, record);
  finishLoading(state);
  return state;
}

function throughBytes(record: StateRecord): StateRecord {
  if (record.value === null) return record;
  const value = decodeRecord(record.table, encodeRecord(record.table, record.value as never));
  return { ...record, value } as StateRecord;
}
