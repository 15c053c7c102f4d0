import { Rejection } from '../../../src/base/errors.ts';
import { parseRef } from '../rules/forges/repository.ts';
import { isOfForge } from '../rules/forges/repository-event.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeContext } from './forge-context.ts';

/** Interrupts the pipelines of one repository when a later event of their ref has started one. */
export class Superseder {
  readonly #context: ForgeContext;
  readonly #id: string;
  /** The new pipelines whose predecessors have been interrupted. */
  #done = new Set<Pipeline['id']>();

  constructor(context: ForgeContext, repository: string) {
    this.#context = context;
    this.#id = repository;
  }

  get hasWork(): boolean {
    return this.#newPipelines().some(({ id }) => !this.#done.has(id));
  }

  async work(signal: AbortSignal): Promise<void> {
    const pipelines = this.#newPipelines();
    for (const pipeline of pipelines.filter(({ id }) => !this.#done.has(id))) {
      for (const earlier of this.#supersededBy(pipeline)) {
        await this.#context
          .evaluation()
          .interrupt(earlier, signal)
          .catch((err: unknown) => {
            // An error makes the leader repeat this work, which is harmless for the pipelines that are done.
            if (!(err instanceof Rejection) || err.code === 'tooManyRequests') throw err;
            this.#context.logger.warn({ err, pipeline: earlier.id }, 'a superseded pipeline could not be interrupted');
          });
      }
    }
    this.#done = new Set(pipelines.map(({ id }) => id));
  }

  /** Returns the pipelines whose statuses are still being posted, which includes all new pushes, and the running ones. */
  #newPipelines(): readonly Pipeline[] {
    const { repositories, repositoryEvents, pipelines } = this.#context.replica.state.of(GitlabTables);
    const unreported = repositoryEvents.by.unreported
      .of(this.#id)
      .from()
      .flatMap(({ stage }) => (stage.kind === 'started' ? [pipelines.get(stage.pipeline)] : []));
    // Manual runs have no statuses.
    const running = pipelines.by.runningForEvents
      .of(repositories.get(this.#id)?.project ?? '')
      .from()
      .filter(({ event = '' }) => repositoryEvents.get(event)?.repository === this.#id);
    return [...new Set([...unreported, ...running])].filter((pipeline) => pipeline !== undefined);
  }

  /** Returns the earlier pipelines of a ref that have not ended. One that a user has played or retried since is spared. */
  #supersededBy(newer: Pipeline): readonly Pipeline[] {
    const { pipelines, repositoryEvents } = this.#context.replica.state.of(GitlabTables);
    const later = repositoryEvents.get(newer.event ?? '');
    // The repository may have been disconnected since the pipeline was listed.
    if (later === undefined || later.ref === null) return [];
    const replacesSameCommit = isOfForge(later) && parseRef(later.ref).kind !== 'branch';
    const isSuperseded = ({ event = '', commit, sequence = 0, epochIndex = sequence }: Pipeline): boolean => {
      const earlier = repositoryEvents.get(event);
      if (earlier?.repository !== this.#id || earlier.ref !== later.ref || epochIndex >= later.sequence) return false;
      // Two pushes of one commit to a branch have different changes, and its status needs the jobs of both.
      return commit !== newer.commit || (replacesSameCommit && isOfForge(earlier));
    };
    const running = pipelines.by.runningForEvents.of(newer.project).from().filter(isSuperseded);
    // Hundreds of pipelines can wait at a manual job, but earlier events have examined all except those of the last commit.
    const waiting = pipelines.by.status.of('manual').from().filter(isSuperseded).toArray();
    const last = waiting.toSorted((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0)).at(-1);
    return [...running, ...waiting.filter(({ commit }) => commit === last?.commit)];
  }
}
