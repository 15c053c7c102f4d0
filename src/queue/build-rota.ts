import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { JobClasses } from './job-classes.ts';
import { SortedRun } from './sorted-run.ts';

interface Build {
  readonly actions: JobClasses;
  /** The build's key in the order of turns. */
  turn: number;
  /** An earlier turn that only this action may use. */
  saved: { readonly turn: number; readonly action: QueuedJob } | null;
}

/**
 * A round-robin order of the builds that have queued actions of one priority in one `Lane`. An action is a job that
 * belongs to a build. A build goes to the end when it arrives, and each time one of its actions leaves the queue.
 * If the leaving action has overtaken the oldest action of its build, the build's turn is saved for that oldest action.
 * Otherwise a build that keeps starting small actions would always be last when a scarce machine becomes free.
 * The order is not stored, so it differs on a member that has loaded a snapshot. `apply` must not depend on it.
 */
export class BuildRota {
  readonly #builds = new Map<string, Build>();
  readonly #inTurn = new SortedRun<JobClasses>();
  #lastTurn = 0;

  /** The number of builds. */
  get size(): number {
    return this.#builds.size;
  }

  /** Returns, for each of the next turns, the actions that may use it. */
  nextTurns(count: number): readonly JobClasses[] {
    return this.#inTurn.head(count);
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
    const oldest = build.actions.byFirst.first()?.jobs.first();
    assert(oldest !== undefined, 'a build in the rota has a queued action');
    build.actions.remove(action);
    this.#inTurn.delete(build.turn);
    if (build.saved?.action.id === action.id) {
      this.#inTurn.delete(build.saved.turn);
      build.saved = null;
    } else if (build.saved === null && oldest.id !== action.id) this.#saveTurn(build, oldest);
    if (build.actions.byKey.size > 0) this.#putLast(build);
    else this.#builds.delete(name);
  }

  #find(name: string): Build {
    const build = this.#builds.get(name);
    assert(build !== undefined, 'the build of a queued action is in the rota');
    return build;
  }

  #open(name: string): Build {
    const build = { actions: new JobClasses(), turn: 0, saved: null };
    this.#builds.set(name, build);
    this.#putLast(build);
    return build;
  }

  #saveTurn(build: Build, action: QueuedJob): void {
    const onlyAction = new JobClasses();
    onlyAction.add(action);
    this.#inTurn.insert(build.turn, onlyAction);
    build.saved = { turn: build.turn, action };
  }

  #putLast(build: Build): void {
    this.#lastTurn += 1;
    build.turn = this.#lastTurn;
    this.#inTurn.insert(build.turn, build.actions);
  }
}
