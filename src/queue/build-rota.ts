import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { JobClasses } from './job-classes.ts';
import { SortedRun } from './sorted-run.ts';

interface Build {
  readonly actions: JobClasses;
  /** Its key in the order of turns. */
  turn: number;
}

/**
 * The builds that have queued actions of one priority in one lane, in the order of their turns. A build goes to the end
 * when it arrives, and each time one of its actions leaves the queue.
 *
 * The order is not stored, so it differs on a member that has loaded a snapshot. `apply` must not depend on it.
 */
export class BuildRota {
  readonly #builds = new Map<string, Build>();
  readonly #inTurn = new SortedRun<JobClasses>();
  #lastTurn = 0;

  /** The queued actions of each build, beginning with the build whose turn is next. */
  get builds(): Pick<SortedRun<JobClasses>, 'head' | 'size'> {
    return this.#inTurn;
  }

  actionsOf(name: string): JobClasses {
    return this.#find(name).actions;
  }

  add(name: string, action: QueuedJob): void {
    const build = this.#builds.get(name) ?? this.#open(name);
    build.actions.add(action);
  }

  remove(name: string, action: QueuedJob): void {
    const build = this.#find(name);
    build.actions.remove(action);
    this.#inTurn.delete(build.turn);
    if (build.actions.byKey.size > 0) this.#putLast(build);
    else this.#builds.delete(name);
  }

  #find(name: string): Build {
    const build = this.#builds.get(name);
    assert(build !== undefined, 'the build of a queued action is in the rota');
    return build;
  }

  #open(name: string): Build {
    const build = { actions: new JobClasses(), turn: 0 };
    this.#builds.set(name, build);
    this.#putLast(build);
    return build;
  }

  #putLast(build: Build): void {
    this.#lastTurn += 1;
    build.turn = this.#lastTurn;
    this.#inTurn.insert(build.turn, build.actions);
  }
}
