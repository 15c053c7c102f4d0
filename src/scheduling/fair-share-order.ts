import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { QueueSettings } from '../jobs/queue-settings.ts';
import { type ClusterState, queueSettingsOf } from '../state/index.ts';
import type { JobClass } from '../queue/job-classes.ts';
import { LaneOrder } from '../queue/lane-order.ts';
import type { JobOwner } from '../queue/turn-order.ts';
import { withOneLess, withOneMore } from '../queue/use.ts';
import { type LimitOwner, LimitsInRound } from './limits-in-round.ts';
import type { NearTurns } from './reservation.ts';
import { type OpenedLane, type OpenedShare, SharesInRound } from './shares-in-round.ts';

/**
 * Once one limit has blocked this many classes, no further classes under that limit are tried. Otherwise they could
 * use up the round before the classes of other queues and projects are reached.
 */
const MOST_BLOCKED = 256;

/** The queued jobs, the settings of queues and projects, their usage, and the order that follows from these. */
export type QueueState = Pick<
  ClusterState,
  'cluster' | 'queue' | 'queues' | 'projects' | 'use' | 'projectUse' | 'turns'
>;

/** The next job in fair-share order. */
export interface JobTurn {
  readonly job: QueuedJob;
  readonly jobClass: JobClass;
  readonly strategy: QueueSettings['strategy'];
}

/**
 * Iterates over queued jobs in fair-share order, which compares, in turn:
 * 1. The priority, the highest first.
 * 2. The share of the queue for its weight, the smallest first. Queues without settings count as one.
 * 3. The share of the project for its weight, the smallest first.
 * Of owners with equal shares, the one that was served less so far comes first, and then the one with the older
 * submission. Within a lane, `LaneOrder` decides. Jobs that are served count immediately, and jobs that would exceed a
 * limit are skipped. The queue must not change during the iteration.
 */
export class FairShareOrder {
  readonly #shared: QueueState;
  readonly #limits: LimitsInRound;
  readonly #shares: SharesInRound;
  /** How many classes the limits of each queue and project kept waiting. */
  readonly #blocked = new Map<string, number>();
  /** Whether classes were left out that might start. */
  isCutShort = false;
  /** The number of classes that were skipped so far. */
  passed = 0;

  /** @param ending jobs that end in the same log entry: their resources no longer count */
  constructor(shared: QueueState, ending: readonly JobPlan[]) {
    this.#shared = shared;
    this.#limits = new LimitsInRound(shared);
    for (const plan of ending) this.#limits.count(plan, plan.demand, withOneLess);
    this.#shares = new SharesInRound(shared.turns, shared.use.capacity, this.#limits, ending);
  }

  /** Returns the next job, or null if none is left. The result stays the same until `serve` or `pass` is called. */
  next(): JobTurn | null {
    for (;;) {
      const lane = this.#shares.firstLane();
      const head = lane === null ? null : orderOf(lane).next();
      if (lane === null || head === null) return null;
      const { job, jobClass } = head;
      const limit = this.#limits.inTheWay(job.plan, jobClass.demand);
      if (limit === null) return { job, jobClass, strategy: queueSettingsOf(this.#shared, job.plan.queue).strategy };
      const share = this.#countBlocked(lane, limit);
      if (share === null) this.pass();
      else this.#leaveOut(share);
    }
  }

  /**
   * Returns a test for the lanes that are next or nearly next, or null if no lane is left. A lane is nearly next if its
   * first job has the priority of the next job, and its share exceeds that of the next lane by no more than the two
   * jobs add. While jobs keep ending, each of these lanes has the smallest share now and then.
   */
  near(): NearTurns | null {
    const next = this.#shares.firstLane();
    if (next === null) return null;
    return {
      next: next.before.lane,
      turnOf: (owner, jobClass) => {
        const before = this.#shared.turns.get(owner.queue)?.byProject.get(owner.project);
        if (before === undefined) return null;
        const isAllowed = this.#limits.inTheWay(owner, jobClass.demand) === null;
        // Smaller jobs of the same lane may be what uses up the limit, so the class still counts as near if the limit
        // could ever allow it.
        if (before === next.before && !isAllowed) {
          return this.#limits.couldAllow(owner, jobClass.demand) ? 'near' : null;
        }
        if (before === next.before) return 'next';
        return isAllowed && this.#shares.isNear(before, next.priority) ? 'near' : null;
      },
    };
  }

  /** Counts the next job as placed. */
  serve(): void {
    const { lane, order, head } = this.#takeFirst();
    const { plan } = head.job;
    this.#limits.count(plan, plan.demand, withOneMore);
    this.#shares.count(lane, plan.demand);
    order.serve();
    this.#moveOn(lane, order);
  }

  /** Skips all jobs of the class for this round. */
  pass(): void {
    const { lane, order } = this.#takeFirst();
    this.passed += 1;
    order.pass();
    this.#moveOn(lane, order);
  }

  /**
   * Returns the strategy for placing a job out of order, or null if a limit or a paused queue prevents the placement.
   */
  strategyFor(owner: JobOwner, { demand }: Pick<JobClass, 'demand'>): QueueSettings['strategy'] | null {
    const { state, strategy } = queueSettingsOf(this.#shared, owner.queue);
    return state === 'open' && this.#limits.inTheWay(owner, demand) === null ? strategy : null;
  }

  /** Counts a job that was placed out of order. `next` must not be called afterwards. */
  serveOutOfTurn(owner: JobOwner, { demand }: Pick<JobClass, 'demand'>): void {
    this.#limits.count(owner, demand, withOneMore);
  }

  /**
   * Counts a class that a limit blocks. Returns the share that the limit applies to once it has blocked more than
   * `MOST_BLOCKED` classes, and otherwise null.
   */
  #countBlocked(lane: OpenedLane, { of, name }: LimitOwner): OpenedShare | null {
    const key = `${of} ${name}`;
    const blocked = (this.#blocked.get(key) ?? 0) + 1;
    this.#blocked.set(key, blocked);
    if (of === 'lane' || blocked <= MOST_BLOCKED) return null;
    for (let share = lane.above; share.above !== null; share = share.above) {
      const isOfQueue = share.above.above === null;
      if (share.before.name === name && (isOfQueue ? of === 'queue' && share.before.isOneQueue : of === 'project')) {
        return share;
      }
    }
    return null;
  }

  /** Skips all jobs of this share, which contains the first lane, for this round. */
  #leaveOut(share: OpenedShare): void {
    this.isCutShort = true;
    this.#shares.takeOut(share);
    if (share.above !== null) this.#shares.putBack(share.above);
  }

  #takeFirst() {
    const lane = this.#shares.firstLane();
    assert(lane !== null, 'only the next job can be served or passed');
    this.#shares.takeOut(lane);
    const order = orderOf(lane);
    const head = order.next();
    assert(head !== null && head.key === lane.key, 'a lane continues from its first job');
    return { lane, order, head };
  }

  #moveOn(lane: OpenedLane, order: LaneOrder): void {
    const head = order.next();
    lane.head = head;
    lane.priority = head?.job.plan.priority ?? 0;
    lane.key = head?.key ?? 0;
    this.#shares.putBack(lane);
  }
}

function orderOf(lane: OpenedLane): LaneOrder {
  lane.order ??= new LaneOrder(lane.before.lane);
  return lane.order;
}
