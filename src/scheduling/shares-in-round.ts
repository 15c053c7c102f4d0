import { assert } from '../base/errors.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { MergedQueue } from '../queue/heads-in-order.ts';
import type { LaneOrder, NextInLane } from '../queue/lane-order.ts';
import {
  compareTurns,
  type LaneTurn,
  type Rank,
  shareOf,
  type ShareTurn,
  type TurnOrder,
} from '../queue/turn-order.ts';
import { type ClusterCapacity, type ResourceUse, useOfOne, withOneLess, withOneMore } from '../queue/use.ts';
import type { LimitsInRound } from './limits-in-round.ts';

type Mutable<Value> = { -readonly [Key in keyof Value]: Value[Key] };

/** A mutable copy of a `LaneTurn`, which reflects the decisions of this round. */
export interface OpenedLane extends Mutable<Rank> {
  readonly before: LaneTurn;
  readonly above: OpenedShare;
  readonly weight: number;
  use: ResourceUse;
  /** The lane's next job, or null if no job is left. */
  head: NextInLane | null;
  /**
   * The lane's iterator. It is created when the first job of the lane comes up, because most lanes are not reached in a
   * round.
   */
  order: LaneOrder | null;
}

/** A mutable copy of a `ShareTurn`, which reflects the decisions of this round. */
export interface OpenedShare extends Mutable<Rank> {
  readonly before: ShareTurn;
  /** The parent, or null for the whole cluster. */
  readonly above: OpenedShare | null;
  readonly weight: number;
  use: ResourceUse;
  /** The children in their current order. The queue is created when the share is reached. */
  below: MergedQueue<Opened> | null;
}

type Opened = OpenedLane | OpenedShare;
type Before = LaneTurn | ShareTurn;

/**
 * The lanes in fair-share order after the decisions of a round. `TurnOrder` keeps the order from before the round. A
 * lane or share is copied from there ("opened") only when the round reaches it.
 */
export class SharesInRound {
  readonly #turns: TurnOrder;
  readonly #capacity: ClusterCapacity;
  readonly #limits: LimitsInRound;
  readonly #root: OpenedShare;
  /** The lanes and shares that were reached so far, by their turn before the round. */
  readonly #opened = new Map<Before, Opened>();

  /** @param ending jobs whose resources no longer count */
  constructor(turns: TurnOrder, capacity: ClusterCapacity, limits: LimitsInRound, ending: readonly JobPlan[]) {
    this.#turns = turns;
    this.#capacity = capacity;
    this.#limits = limits;
    this.#root = openShare(turns.root(), null);
    const freed = new Set(ending.flatMap((plan) => this.#free(plan)));
    // Entries are put back from the lanes to the root, because the rank of a share depends on what is below it.
    for (const one of [...freed].toSorted((a, b) => levelOf(b) - levelOf(a))) this.#putBack(one);
  }

  /** Returns the lane whose turn it is, or null if no lane is left. */
  firstLane(): OpenedLane | null {
    let share = this.#root;
    for (;;) {
      const first = this.#below(share).peek();
      if (first !== undefined && isRankedBy(share, first)) {
        if (isLane(first)) return first;
        share = first;
        continue;
      }
      if (share.above === null) return null;
      // The entry that gave this share its rank is at a limit, so the share must be ranked again.
      const { above } = share;
      this.#below(above).pop();
      this.#putBack(share);
      share = above;
    }
  }

  /**
   * Takes the first lane, or a share above it, out of the order together with all its ancestors. `putBack` reverses
   * this.
   */
  takeOut(first: Opened): void {
    for (let one = first; one.above !== null; one = one.above) {
      assert(this.#below(one.above).pop() === one, 'the first lane is below the first shares');
    }
  }

  /** Puts a lane or share, and all shares that contain it, where they belong now. */
  putBack(first: Opened): void {
    for (let one = first; one.above !== null; one = one.above) this.#putBack(one);
  }

  /** Counts a job of the lane, which was taken out, as started. */
  count(lane: OpenedLane, demand: JobPlan['demand']): void {
    const cost = this.#costOf(demand);
    for (let one: Opened = lane; one.above !== null; one = one.above) {
      one.use = withOneMore(one.use, demand);
      one.share = shareOf(one.use, this.#capacity) / one.weight;
      one.served += cost / one.weight;
    }
  }

  /**
   * Whether the lane is nearly next. Its first job must have this priority. At each level of the tree, its share may
   * exceed that of the first sibling by no more than the next jobs of the two add.
   */
  isNear(lane: LaneTurn, priority: number): boolean {
    const { head, priority: own } = (this.#opened.get(lane) as OpenedLane | undefined) ?? lane;
    if (head === null || own !== priority) return false;
    const cost = this.#costOf(head.jobClass.demand);
    for (let one: Before | null = lane; one !== null && one.above !== null; one = one.above) {
      const now = this.#opened.get(one) ?? one;
      const least = this.#leastBelow(one.above);
      if (least === undefined || least.priority !== priority) return false;
      // Most owners run nothing and so have no larger share. This shortcut saves comparing their demands.
      if (now.share <= least.share) continue;
      if (now.share - least.share > cost / weightOf(now) + this.#costOfNext(least)) return false;
    }
    return true;
  }

  #below(share: OpenedShare): MergedQueue<Opened> {
    share.below ??= new MergedQueue(this.#unopened(share), compareTurns);
    return share.below;
  }

  /** Opens what is below a share in the order that it had before the round, each when it is reached. */
  *#unopened(share: OpenedShare): Generator<Opened, undefined> {
    for (const before of share.before.below.values()) {
      if (this.#opened.has(before)) continue;
      const opened = this.#open(before, share);
      if (!this.#isFull(opened)) yield opened;
    }
    return undefined;
  }

  #open(before: Before, above: OpenedShare): Opened {
    const known = this.#opened.get(before);
    if (known !== undefined) return known;
    const opened = 'lane' in before ? openLane(before, above) : openShare(before, above);
    this.#opened.set(before, opened);
    return opened;
  }

  /** Subtracts an ending job from the lane and the shares that it counts for, and returns them. */
  #free(plan: JobPlan): readonly Opened[] {
    const lane = this.#turns.get(plan.queue)?.byProject.get(plan.project);
    const path: Before[] = lane === undefined ? [] : [lane];
    for (let share = this.#turns.shareOf(plan); share.above !== null; share = share.above) path.push(share);
    const freed: Opened[] = [];
    let above = this.#root;
    for (const before of path.toReversed()) {
      const opened = this.#open(before, above);
      opened.use = withOneLess(opened.use, plan.demand);
      opened.share = shareOf(opened.use, this.#capacity) / opened.weight;
      freed.push(opened);
      if (!isLane(opened)) above = opened;
    }
    return freed;
  }

  /** Puts a lane or share into the queue of its parent, unless none of its jobs may start. */
  #putBack(one: Opened): void {
    if (one.above === null) return;
    if (!isLane(one)) {
      const first = this.#below(one).peek();
      if (first === undefined) return;
      one.priority = first.priority;
      one.key = first.key;
    } else if (one.head === null) return;
    if (!this.#isFull(one)) this.#below(one.above).push(one);
  }

  #isFull(one: Opened): boolean {
    return isLane(one) ? this.#limits.isFullFor(one.before.lane) : this.#limits.isFullBelow(one.before);
  }

  #leastBelow(share: ShareTurn): Opened | Before | undefined {
    const opened = share.above === null ? this.#root : this.#opened.get(share);
    if (opened === undefined || isLane(opened) || opened.below === null) return share.below.peek();
    return opened.below.peek();
  }

  /** Returns how much the next job of a lane or share would add to its share. */
  #costOfNext(share: Opened | Before): number {
    let first: Opened | Before | undefined = share;
    while (first !== undefined && !('head' in first)) {
      first = this.#leastBelow('before' in first ? first.before : first);
    }
    const head = first?.head ?? null;
    return head === null ? 0 : this.#costOf(head.jobClass.demand) / weightOf(share);
  }

  #costOf(demand: JobPlan['demand']): number {
    return shareOf(useOfOne(demand), this.#capacity);
  }
}

function openLane(before: LaneTurn, above: OpenedShare): OpenedLane {
  const { priority, share, served, key, use, head } = before;
  return { before, above, head, order: null, priority, share, served, key, use, weight: 1 };
}

function openShare(before: ShareTurn, above: OpenedShare | null): OpenedShare {
  const { priority, share, served, key, use, weight } = before;
  return { before, above, below: null, priority, share, served, key, use, weight };
}

function isLane(one: Opened): one is OpenedLane {
  return 'head' in one;
}

/** Whether the rank of a share is that of its first child. That always holds for the root, which is not ranked. */
function isRankedBy({ above, priority, key }: OpenedShare, first: Rank): boolean {
  return above === null || (priority === first.priority && key === first.key);
}

function levelOf({ above }: Opened): number {
  return above === null ? 0 : 1 + levelOf(above);
}

function weightOf(one: Opened | Before): number {
  return 'weight' in one ? one.weight : 1;
}
