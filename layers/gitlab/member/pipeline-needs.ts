import {
  type LayerNeeds,
  type NeedsContext,
  needsOfOutputs,
  needsOfSpec,
  needsOfTrees,
} from '../../../node/server/index.ts';
import { retry } from '../../../src/async/retry.ts';
import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { isFinal, isFinalState, type Job } from '../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { CHILD_LABEL, GROUP_LABELS, type Pipeline } from '../rules/pipelines/pipeline.ts';
import type { ContentNeed } from '../../../node/blobs/index.ts';
import { GitlabTables } from '../state/tables.ts';

/** The stored content that one running pipeline needs. */
interface RunningPipeline {
  /** The plan, the decisions and the sources of the pipeline. */
  own: readonly ContentNeed[];
  readonly ofJobs: Map<JobId, readonly ContentNeed[]>;
}

const RETRY_MS = 1000;

/** Returns the tracker of the stored content that running pipelines still need. */
export function followNeeds(context: NeedsContext): LayerNeeds {
  return new PipelineNeeds(context);
}

/**
 * Tracks what running pipelines need for the jobs that they have not submitted yet: their plans, their sources and the
 * outputs of their earlier jobs. A pipeline that only waits for a manual job is left out, because most of those wait
 * for ever.
 */
class PipelineNeeds implements LayerNeeds {
  readonly #context: NeedsContext;
  readonly #running = new Map<GroupId, RunningPipeline>();
  readonly #loading = new Set<RunningPipeline>();
  /** The jobs of all running pipelines. */
  readonly #jobs = new Set<JobId>();

  constructor(context: NeedsContext) {
    this.#context = context;
  }

  /** Whether the earlier jobs of all running pipelines have been read. They are read after a node start or a retry. */
  get isLoaded(): boolean {
    return this.#loading.size === 0;
  }

  hasJob(id: JobId): boolean {
    return this.#jobs.has(id);
  }

  clear(): void {
    this.#running.clear();
    this.#loading.clear();
    this.#jobs.clear();
  }

  count(): void {
    for (const id of this.#context.replica.state.of(GitlabTables).pipelines.keys()) this.#pipelineChanged(id);
  }

  changed(change: ChangeEvent): void {
    if (change.kind === 'pipeline' || change.kind === 'group') return this.#pipelineChanged(change.id);
    if (change.kind !== 'job') return;
    const { job, before } = change;
    if (before === null || isFinalState(before) || isFinal(job)) this.#jobBeganOrEnded(job);
  }

  #pipelineChanged(id: GroupId): void {
    const { replica, replace } = this.#context;
    const pipeline = replica.state.of(GitlabTables).pipelines.get(id);
    if (pipeline?.status !== 'running') return this.#end(id);
    const running = this.#running.get(id) ?? this.#begin(id);
    const own = ownNeeds(pipeline, replica.state.groups.get(id)?.labels[GROUP_LABELS.decisions]);
    replace(running.own, own);
    running.own = own;
  }

  #jobBeganOrEnded(job: Job): void {
    const { group } = job.plan;
    if (group === null) return;
    // A pipeline's event comes after the events of its jobs, so the pipeline may not be tracked yet.
    if (!this.#running.has(group)) this.#pipelineChanged(group);
    const running = this.#running.get(group);
    if (running !== undefined) this.#count(running, job);
  }

  #begin(id: GroupId): RunningPipeline {
    const running: RunningPipeline = { own: [], ofJobs: new Map() };
    this.#running.set(id, running);
    this.#loading.add(running);
    void this.#load(id, running);
    return running;
  }

  #end(id: GroupId): void {
    const running = this.#running.get(id);
    if (running === undefined) return;
    this.#running.delete(id);
    this.#loading.delete(running);
    for (const job of running.ofJobs.keys()) this.#jobs.delete(job);
    this.#context.replace([...running.own, ...running.ofJobs.values().flatMap((needs) => needs)], []);
  }

  async #load(id: GroupId, running: RunningPipeline): Promise<void> {
    const { jobsOfGroup, onLoaded, logger } = this.#context;
    const jobs = await retry(async () => (this.#loading.has(running) ? await jobsOfGroup(id) : []), {
      delayMs(err) {
        logger.debug({ err, pipeline: id }, 'could not read the jobs of a pipeline; trying again');
        return RETRY_MS;
      },
    });
    if (!this.#loading.delete(running)) return;
    // A job that has had an event in the meantime is already counted in a later state.
    for (const job of jobs) if (!running.ofJobs.has(job.id)) this.#count(running, job);
    onLoaded();
  }

  /** Counts the needs of a job. The children of jobs are left out, because no stage depends on them. */
  #count({ ofJobs }: RunningPipeline, job: Job): void {
    if (job.plan.parent !== null) return;
    const needs = needsOfJob(job);
    this.#context.replace(ofJobs.get(job.id) ?? [], needs);
    ofJobs.set(job.id, needs);
    this.#jobs.add(job.id);
  }
}

function ownNeeds(pipeline: Pipeline, decisions: string | undefined): readonly ContentNeed[] {
  const { project, record, sources = [] } = pipeline;
  return [...needsOfPlan(project, record), ...needsOfPlan(project, decisions), ...needsOfTrees(project, sources)];
}

/**
 * Returns the content of one job that its pipeline needs. The job's inputs are included, because they contain the
 * sources, which the client may not have listed in `Pipeline.sources`.
 */
function needsOfJob(job: Job): readonly ContentNeed[] {
  const { spec, plan } = job;
  const ofChild = needsOfPlan(plan.project, spec.labels?.[CHILD_LABEL]);
  return [...needsOfSpec(spec), ...ofChild, ...(isFinal(job) ? needsOfOutputs(job) : [])];
}

/** Returns the need for the blob of a plan. The digest is checked, because it may come from a label with any text. */
function needsOfPlan(project: string, digest: string | undefined): readonly ContentNeed[] {
  return digest !== undefined && /^sha256:[\da-f]{64}$/.test(digest)
    ? [{ project, use: 'inputs', content: 'blob', digest }]
    : [];
}
