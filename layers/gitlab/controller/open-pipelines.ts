import { type Duty, throwIfRefused } from '../../../node/server/index.ts';
import { type Identity, SYSTEM } from '../../../src/access/auth.ts';
import { findPipeline } from '../api/pipeline-endpoints.ts';
import {
  type JobDefinitionView,
  type PipelineJobsView,
  type StartedJobsView,
  toPipelineView,
} from '../api/pipeline-view.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import type { PipelineContext } from './pipeline-context.ts';
import type { PipelineEvaluation } from './pipeline-evaluation.ts';
import { PipelineControllers } from './pipeline-controllers.ts';
import { PipelineThreads } from './pipeline-threads.ts';
import type { PipelineAccess, ThreadCalls, JobsPage, PipelineAction } from './thread/calls.ts';

/** A thread without work ends after this time. */
const IDLE_MS = 60_000;

/** How often playing or retrying is attempted while other clients change the decisions of the same pipeline. */
const MAX_TRIES = 10;

/** The duty that advances pipelines. It follows the log directly, because each delay postpones a job. */
export interface Pipelines extends Duty {
  readonly evaluation: PipelineEvaluation;
}

/** Makes a node advance pipelines while it leads, and answer requests about their jobs. Starts no thread yet. */
export function openPipelines(context: PipelineContext): Pipelines {
  const threads: PipelineThreads = new PipelineThreads(
    { node: () => controllers.calls, logger: context.logger },
    {
      entry: new URL('./thread/main.ts', import.meta.url),
      url: context.url,
      memoryBytes: LIMITS.pipelineMemoryBytes,
      stallMs: LIMITS.pipelineStallMs,
      idleMs: IDLE_MS,
    },
  );
  const controllers = new PipelineControllers({ ...context, threads });
  return {
    evaluation: new PipelineRequests(context, threads),
    start: () => controllers.start(),
    changed: (changes, index) => controllers.changed(changes, index),
    roleChanged: () => controllers.roleChanged(),
    stop() {
      controllers.stop();
      threads.stop();
    },
  };
}

/** Answers the requests that need the plan of a pipeline. Any node does that in its own thread. */
class PipelineRequests implements PipelineEvaluation {
  readonly #context: PipelineContext;
  readonly #threads: PipelineThreads;

  constructor(context: PipelineContext, threads: PipelineThreads) {
    this.#context = context;
    this.#threads = threads;
  }

  listJobs(identity: Identity, id: GroupId, page: JobsPage, signal: AbortSignal): Promise<PipelineJobsView> {
    return this.#ask(identity, id, signal, (calls, access) => calls.listJobs(access, page));
  }

  jobDefinition(identity: Identity, id: GroupId, job: string, signal: AbortSignal): Promise<JobDefinitionView> {
    return this.#ask(identity, id, signal, (calls, access) => calls.jobDefinition(access, job));
  }

  async readJobs({ id: pipeline, project }: Pipeline, signal: AbortSignal): Promise<PipelineJobsView> {
    using lent = this.#context.tokens.lendReader(project);
    const run = (calls: ThreadCalls): Promise<PipelineJobsView> =>
      calls.listJobs({ pipeline, token: lent.token }, { limit: LIMITS.listMax });
    return await this.#threads.run({ pipeline, run }, signal);
  }

  async interrupt({ id, owner }: Pipeline, signal: AbortSignal): Promise<void> {
    const decisions = await this.#ask({ principal: owner }, id, signal, (calls, access) => calls.interrupt(access));
    if (decisions === null) return;
    throwIfRefused(await this.#context.replica.propose(SYSTEM, [{ kind: 'supersedeJobs', id, decisions }]));
  }

  async decide(identity: Identity, id: GroupId, action: PipelineAction, signal: AbortSignal): Promise<StartedJobsView> {
    const { replica } = this.#context;
    for (let tries = 1; ; tries += 1) {
      await replica.barrier();
      const at = replica.state.cluster?.clock ?? 0;
      const { jobs, decisions, adopt } = await this.#ask(identity, id, signal, (calls, access) =>
        calls.decide(access, action, at),
      );
      const ifEnded = action.kind === 'retry' ? 'reopen' : 'keep';
      const results = await replica.propose(identity.principal, [
        { kind: 'resumePipeline', id, ifEnded, decisions, adopt },
      ]);
      if (tries < MAX_TRIES && results.some((result) => !result.ok && result.code === 'conflict')) continue;
      throwIfRefused(results);
      return { pipeline: toPipelineView(findPipeline(replica.state, id)), jobs: jobs.map((name) => ({ name })) };
    }
  }

  async #ask<Result>(
    { principal }: Pick<Identity, 'principal'>,
    pipeline: GroupId,
    signal: AbortSignal,
    call: (calls: ThreadCalls, access: PipelineAccess) => Promise<Result>,
  ): Promise<Result> {
    using lent = this.#context.tokens.lend(principal);
    return await this.#threads.run({ pipeline, run: (calls) => call(calls, { pipeline, token: lent.token }) }, signal);
  }
}
