import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import type { GroupView, JobView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { deleteSecrets } from '../variables/private-variables.ts';
import {
  type Decisions,
  type PipelineJobState,
  hashJobPath,
  NO_DECISIONS,
  type PipelineState,
  computePipelineState,
  type SubmittedPipelineJob,
} from './pipeline-state.ts';
import { PIPELINE_LABELS, type PipelineRecord, readRecord, PIPELINE_RETENTION, type RunRecord } from './record.ts';

/** A pipeline with its children as stored in the cluster: one group of jobs. Any number of processes may use it. */
export class StoredRun {
  readonly client: QuorateClient;
  readonly record: RunRecord;
  #group: GroupView;
  #decisions = NO_DECISIONS;
  readonly #submitted = new Map<string, SubmittedPipelineJob>();

  constructor(client: QuorateClient, group: GroupView, record: RunRecord) {
    this.client = client;
    this.record = record;
    this.#group = group;
  }

  /**
   * Reads a run and all its jobs from the cluster.
   * @throws Rejection `notFound` if the group is not a pipeline, `gone` if its jobs were purged
   */
  static async open(client: QuorateClient, id: string): Promise<StoredRun> {
    const group = await client.groups.get(id);
    const digest = group.labels[PIPELINE_LABELS.record];
    if (digest === undefined) throw new Rejection('notFound', `the group ${id} is not a pipeline`);
    const run = new StoredRun(client, group, await readRecord<RunRecord>(client, digest));
    await run.reload();
    return run;
  }

  get group(): GroupView {
    return this.#group;
  }

  get decisions(): Decisions {
    return this.#decisions;
  }

  /**
   * Computes the state of the run from what was last read.
   * @param proposed decisions to assume instead of the stored ones. The group then counts as reopened.
   */
  state(proposed?: Decisions): PipelineState {
    const isStopped = proposed === undefined && this.#group.state !== 'open';
    return computePipelineState(this.record, {
      submitted: this.#submitted,
      decisions: proposed ?? this.#decisions,
      isStopped,
    });
  }

  async reload(): Promise<void> {
    const group = await this.client.groups.get(this.#group.id);
    const digest = group.labels[PIPELINE_LABELS.decisions];
    const decisions = digest === undefined ? NO_DECISIONS : await readRecord<Decisions>(this.client, digest);
    let found = 0;
    for await (const view of this.client.jobs.all({ group: group.id, limit: LIMITS.listMax })) {
      found += 1;
      await this.#update(view);
    }
    // Fail if jobs are missing, because a purged job would look like one that has not run yet.
    if (found < Object.values(group.counts).reduce((sum, count) => sum + count, 0)) {
      throw new Rejection('gone', `the cluster no longer has all jobs of the pipeline ${group.id}`);
    }
    if (group.index >= this.#group.index) {
      this.#group = group;
      this.#decisions = decisions;
    }
  }

  async reloadJob(id: string): Promise<void> {
    await this.#update(await this.client.jobs.get(id));
  }

  /** Submits a job, unless another process has submitted it or has cancelled the pipeline. */
  async submit({ path, generation }: Pick<PipelineJobState, 'path' | 'generation'>, spec: JobSpec): Promise<void> {
    const key = hashJobPath(path);
    const { id: group, project } = this.#group;
    const labels = {
      ...spec.labels,
      [PIPELINE_LABELS.job]: key,
      ...(generation > 0 && { [PIPELINE_LABELS.generation]: `${generation}` }),
    };
    const whole = { ...spec, group, project, labels, retention: PIPELINE_RETENTION };
    const idempotencyKey = generation === 0 ? key : `${key}.${generation}`;
    try {
      await this.#update(await this.client.jobs.submit(whole, { idempotencyKey, keyScope: 'group' }));
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== CONFLICT) throw error;
      await this.reload();
      if (this.#group.state === 'open' && (this.#submitted.get(key)?.generation ?? -1) < generation) throw error;
    }
  }

  /** Returns the latest job that was submitted for this path, or null. */
  submittedJob(path: PipelineJobState['path']): JobView | null {
    return this.#submitted.get(hashJobPath(path))?.view ?? null;
  }

  /**
   * Cancels a job of this run or another one, and returns false if it is too late for that.
   * @param mode with `queued`, a job that has got a machine goes on
   */
  async cancelJob(id: string, mode: 'any' | 'queued' = 'any'): Promise<boolean> {
    const tooLate = mode === 'queued' ? ['alreadyFinal', 'wrongState'] : ['alreadyFinal'];
    try {
      const view = await this.client.jobs.cancel(id, { mode });
      if (view.spec.group === this.#group.id) await this.#update(view);
      return true;
    } catch (error) {
      if (error instanceof ApiError && tooLate.includes(error.code)) return false;
      throw error;
    }
  }

  /**
   * Ends the run, so that no further job can start.
   * @param how `cancel` also ends the jobs that were submitted
   */
  async end(how: 'close' | 'cancel'): Promise<void> {
    const { id, project, state } = this.#group;
    if (state !== 'finished') await this.client.groups[how](id);
    await deleteSecrets(this.client, project, this.record.secrets);
  }

  async #update(view: JobView): Promise<void> {
    const { [PIPELINE_LABELS.job]: key, [PIPELINE_LABELS.child]: digest } = view.spec.labels ?? {};
    // Child jobs are ignored, because a job can add children to its group and forge their labels.
    if (key === undefined || view.parent !== null) return;
    const generation = Number(view.spec.labels?.[PIPELINE_LABELS.generation] ?? 0);
    const before = this.#submitted.get(key);
    const known = before?.view.id === view.id ? before.child : null;
    const child = digest === undefined ? null : (known ?? (await readRecord<PipelineRecord>(this.client, digest)));
    const other = this.#submitted.get(key);
    const isNewer = other === undefined || (generation - other.generation || view.index - other.view.index) >= 0;
    if (isNewer) this.#submitted.set(key, { view, child, generation });
  }
}

const CONFLICT = 409;
