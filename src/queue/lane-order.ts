import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { BuildRota } from './build-rota.ts';
import { type ClassHead, HeadsInOrder } from './heads-in-order.ts';
import type { JobClass } from './job-classes.ts';
import type { Lane } from './lane.ts';

/**
 * The number of turns of a `BuildRota` that one round considers, which bounds the round's work. Later turns move up in
 * later rounds. If none of the considered turns can start an action, the oldest action is next.
 */
const TURNS_PER_ROUND = 100;

/** The job of a lane whose turn it is. */
export interface NextInLane {
  readonly job: QueuedJob;
  readonly jobClass: JobClass;
  /** The order key of the oldest job that is left, by which the lane competes with others. */
  readonly key: number;
}

/** For each turn in order, the remaining actions that may use it. */
type OpenedRota = HeadsInOrder[];

interface BuildTurn {
  readonly rota: OpenedRota;
  /** The first build of the rota. */
  readonly build: HeadsInOrder;
  /** The next action of that build. */
  readonly head: ClassHead;
}

/**
 * Iterates over the jobs of a lane in one round of the scheduler: the highest priority first, then the oldest. If the
 * next job in that order is an action of a build, the oldest action of the build whose turn it is comes instead (see
 * `BuildRota`). The lane must not change during the iteration.
 */
export class LaneOrder {
  readonly #lane: Lane;
  readonly #byAge: HeadsInOrder;
  readonly #rotas = new Map<BuildRota, OpenedRota>();
  /** Actions that were served in the turn of their build. `#byAge` skips them when it reaches them. */
  readonly #served = new Set<QueuedJob>();
  /** The keys of the classes that `pass` has skipped. */
  readonly #passed = new Set<string>();

  constructor(lane: Lane) {
    this.#lane = lane;
    this.#byAge = new HeadsInOrder(lane.classes.values());
  }

  /** Returns the next job, or null if none is left. The result stays the same until `serve` or `pass` is called. */
  next(): NextInLane | null {
    const oldest = this.#firstOf(this.#byAge);
    if (oldest === null) return null;
    const turn = this.#turnInPlaceOf(oldest.job);
    if (turn === null) return oldest;
    const { job, jobClass } = turn.head;
    return { job, jobClass: this.#lane.classOf(jobClass.key), key: oldest.key };
  }

  /** Moves on, because the next job was placed. */
  serve(): void {
    const oldest = this.#firstOf(this.#byAge);
    assert(oldest !== null, 'only the next job can be served');
    const turn = this.#turnInPlaceOf(oldest.job);
    if (turn === null) return this.#byAge.advance(oldest);
    const { rota, build, head } = turn;
    this.#served.add(head.job);
    build.advance(head);
    rota.shift();
    rota.push(build);
  }

  /** Skips all jobs of the class of the next job. Its build keeps the turn for actions of other classes. */
  pass(): void {
    const next = this.next();
    assert(next !== null, 'only the next job can be passed');
    this.#passed.add(next.jobClass.key);
  }

  /**
   * Returns the turn that takes the place of this job. Returns null if the job keeps its place, for example because it
   * is not an action or no other build is waiting.
   */
  #turnInPlaceOf(job: QueuedJob): BuildTurn | null {
    const shared = this.#lane.rotaOf(job);
    if (shared === null) return null;
    const rota = this.#rotas.get(shared) ?? this.#open(shared);
    for (let [build] = rota; build !== undefined; [build] = rota) {
      const head = this.#firstOf(build);
      if (head !== null) return { rota, build, head };
      rota.shift();
    }
    return null;
  }

  #open(shared: BuildRota): OpenedRota {
    const rota = shared.nextTurns(TURNS_PER_ROUND).map(({ byFirst }) => new HeadsInOrder(byFirst.values()));
    this.#rotas.set(shared, rota);
    return rota;
  }

  /** Returns the first job that was neither passed nor served. */
  #firstOf(heads: HeadsInOrder): ClassHead | null {
    for (let head = heads.next(); head !== null; head = heads.next()) {
      if (this.#passed.has(head.jobClass.key)) heads.drop(head);
      else if (this.#served.has(head.job)) heads.advance(head);
      else return head;
    }
    return null;
  }
}
