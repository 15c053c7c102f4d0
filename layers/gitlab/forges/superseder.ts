import { Rejection } from '../../../src/base/errors.ts';
import { parseRef } from '../rules/forges/repository.ts';
import { isOfForge } from '../rules/forges/repository-event.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeContext } from './forge-context.ts';

/** Interrupts the pipelines of one repository when a later push to their ref has started one. */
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
    const pipelines = this.#newPipelines().toArray();
    for (const pipeline of pipelines.filter(({ id }) => !this.#done.has(id))) {
      for (const earlier of this.#supersededBy(pipeline)) {
        await this.#context
          .evaluation()
          .interrupt(earlier, signal)
          .catch((err: unknown) => {
            if (!(err instanceof Rejection)) throw err;
            this.#context.logger.warn({ err, pipeline: earlier.id }, 'a superseded pipeline could not be interrupted');
          });
      }
    }
    this.#done = new Set(pipelines.map(({ id }) => id));
  }

  /** Returns the pipelines whose statuses are still being posted, which includes all new ones except manual runs. */
  #newPipelines(): IteratorObject<Pipeline> {
    const { repositoryEvents, pipelines } = this.#context.replica.state.of(GitlabTables);
    return repositoryEvents.by.unreported
      .of(this.#id)
      .from()
      .map(({ stage }) => (stage.kind === 'started' ? pipelines.get(stage.pipeline) : undefined))
      .filter((pipeline) => pipeline !== undefined);
  }

  /** Returns the earlier pipelines of a ref that still run. One that a user has played or retried since is spared. */
  #supersededBy(newer: Pipeline): readonly Pipeline[] {
    const { pipelines, repositoryEvents } = this.#context.replica.state.of(GitlabTables);
    const push = repositoryEvents.get(newer.event ?? '');
    // The repository may have been disconnected since the pipeline was listed.
    if (push === undefined || push.ref === null) return [];
    const isOfBranch = parseRef(push.ref).kind === 'branch';
    const isSuperseded = ({ event = '', commit, sequence = 0, epochIndex = sequence }: Pipeline): boolean => {
      const earlier = repositoryEvents.get(event);
      if (earlier?.repository !== this.#id || earlier.ref !== push.ref || epochIndex >= push.sequence) return false;
      // Two pushes of one commit have different changes, and its status needs the jobs of both.
      return commit !== newer.commit || (isOfForge(earlier) && !isOfBranch);
    };
    return pipelines.by.status.of('running').from().filter(isSuperseded).toArray();
  }
}
