import { addAbortListener } from 'node:events';
import { Rejection } from '../../src/base/errors.ts';
import { retryRequest } from '../client/retry-request.ts';
import { InvalidConfig } from './config/problem.ts';
import type { PlannedJob } from './plan/plan.ts';
import { advance } from './run/advance.ts';
import { type ChildSources, isGenerated, planChild } from './run/child-pipeline.ts';
import { GroupChanges } from './run/group-changes.ts';
import { type ActivePipeline, uploadedRepository } from './run/job-starter.ts';
import type { PipelineListener, PipelineOptions } from './run/pipeline-event.ts';
import {
  allJobs,
  fullName,
  isNamed,
  isPlayable,
  type JobState,
  locateJobs,
  type PipelineState,
} from './run/pipeline-state.ts';
import type { PipelineRecord } from './run/record.ts';
import { NotRecorded, recordedSourcesOf } from './run/recorded-sources.ts';
import { hasEnded } from './run/status.ts';
import type { StoredRun } from './run/stored-run.ts';

/**
 * Submits each job when it is due, until the pipeline has ended or waits for a manual job. It keeps no state outside
 * the cluster, so its process may be killed at any point, and several processes may follow one pipeline.
 * @returns the last state
 */
export async function followPipeline(
  pipeline: ActivePipeline,
  { signal, onEvent }: PipelineOptions,
): Promise<PipelineState> {
  const cancelFailed = Promise.withResolvers<never>();
  using _cancel = addAbortListener(signal, () => {
    onEvent({ kind: 'cancelling' });
    retryRequest(() => pipeline.run.end('cancel')).catch(cancelFailed.reject);
  });
  return await Promise.race([drive(pipeline, onEvent), cancelFailed.promise]);
}

/**
 * Whether a pipeline counts as passed. Its status is not enough, because that is `manual` even if a job has failed.
 * @param required the jobs that must have succeeded, even if they are allowed to fail
 */
export function hasPassed(
  { run }: Pick<ActivePipeline, 'run'>,
  state: PipelineState,
  required: readonly string[],
): boolean {
  const hasFailed = state.jobs.some(
    ({ status, optional }) => !optional && (status === 'failed' || status === 'canceled'),
  );
  const lacksRequired = allJobs(state).some(
    (job) => job.status !== 'success' && required.some((name) => isNamed(job, name)),
  );
  return !hasFailed && !lacksRequired && run.group.cancelledBy === null;
}

async function drive({ run, starter }: ActivePipeline, onEvent: PipelineListener): Promise<PipelineState> {
  using changes = new GroupChanges(run.client, run.group);
  const last = await advance({
    run,
    start: ({ pipeline, job }) => starter.start(pipeline, job),
    changes: () => changes.next(),
    onState: (state) => onEvent({ kind: 'state', state }),
  });
  if (!allJobs(last).some(isPlayable)) await retryRequest(() => run.end('close'));
  return last;
}

/** One message for each trigger job that has not started and at which the cluster may have to wait for a command. */
export async function unattendedWarnings(run: StoredRun): Promise<readonly string[]> {
  const triggers = locateJobs(run.state()).filter(({ job }) => isAhead(job));
  if (triggers.length === 0) return [];
  const { others, changesSince } = recordedSourcesOf(run.record);
  const sources: ChildSources = {
    repository: await uploadedRepository(run),
    others,
    changes: async (ref) => (ref === null ? run.record.changes : changesSince(ref)),
    known: [],
    readArtifact: async () => null,
  };
  const reasons: string[] = [];
  for (const { pipeline, job } of triggers)
    reasons.push(...(await reasonsOf(pipeline, job.planned, job.path, sources)));
  return reasons.map((reason) => `${reason}, so it will wait for: quorate pipeline resume ${run.group.id}`);
}

/** A known child that was submitted but has not begun can still contain generated ones. */
function isAhead({ planned, child, status, view }: JobState): boolean {
  if (planned.kind !== 'trigger' || child !== null || hasEnded(status)) return false;
  return view === null || !isGenerated(planned.target);
}

async function reasonsOf(
  { variables: given }: PipelineRecord,
  job: PlannedJob,
  path: readonly string[],
  sources: ChildSources,
): Promise<readonly string[]> {
  if (job.kind !== 'trigger') return [];
  const name = fullName({ path });
  if (isGenerated(job.target)) {
    const needs = 'compare_to, other projects, components or hosts that the settings do not allow';
    return [`${name} has a generated child pipeline. If that uses ${needs}, the cluster cannot start it`];
  }
  try {
    const { plan, variables } = await planChild({ job, path, given, dotenv: [] }, sources);
    const inner = await Array.fromAsync(plan.jobs, (one) =>
      reasonsOf({ plan, variables }, one, [...path, one.name], sources),
    );
    return inner.flat();
  } catch (error) {
    if (error instanceof NotRecorded)
      return [`the child pipeline of ${name} needs ${error.what}, which is not uploaded`];
    if (error instanceof Rejection || error instanceof InvalidConfig) return [];
    throw error;
  }
}
