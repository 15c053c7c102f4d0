import { Rejection } from '../../../src/base/errors.ts';
import { InvalidConfig } from './config/problem.ts';
import type { PlannedJob } from './plan/plan.ts';
import { type ChildConfigSources, isGenerated, planChild } from './run/child-pipeline.ts';
import { uploadedRepository } from './run/job-starter.ts';
import { fullName, type PipelineJobState, locateJobs } from './run/pipeline-state.ts';
import type { PipelineRecord } from './run/record.ts';
import { NotRecorded, recordedSourcesOf } from './run/recorded-sources.ts';
import { hasEnded } from './run/status.ts';
import type { StoredRun } from './run/stored-run.ts';

/**
 * Returns a warning for each pending trigger job whose child pipeline the cluster may be unable to start by itself. The
 * pipeline then waits until the user runs `quorate pipeline resume`.
 */
export async function unattendedWarnings(run: StoredRun): Promise<readonly string[]> {
  const triggers = locateJobs(run.state()).filter(({ job }) => isAhead(job));
  if (triggers.length === 0) return [];
  const { others, changesSince } = recordedSourcesOf(run.record);
  const sources: ChildConfigSources = {
    repository: await uploadedRepository(run),
    others,
    changes: async (ref) => (ref === null ? run.record.changes : changesSince(ref)),
    known: [],
    readArtifact: async () => null,
  };
  const reasons: string[] = [];
  for (const { pipeline, job } of triggers)
    reasons.push(...(await reasonsToWait(pipeline, job.planned, job.path, sources)));
  return reasons.map((reason) => `${reason}, so it will wait for: quorate pipeline resume ${run.group.id}`);
}

/**
 * Returns whether a trigger job may still need a child to be planned. A known child that was submitted but has not
 * begun can still contain generated ones.
 */
function isAhead({ planned, child, status, view }: PipelineJobState): boolean {
  if (planned.kind !== 'trigger' || child !== null || hasEnded(status)) return false;
  return view === null || !isGenerated(planned.target);
}

async function reasonsToWait(
  { variables: given }: PipelineRecord,
  job: PlannedJob,
  path: readonly string[],
  sources: ChildConfigSources,
): Promise<readonly string[]> {
  if (job.kind !== 'trigger') return [];
  const name = fullName({ path });
  if (isGenerated(job.target)) {
    const needs = 'compare_to, other projects, components or hosts that the settings do not allow';
    return [`${name} has a generated child pipeline. If that uses ${needs}, the cluster cannot start it`];
  }
  try {
    const { plan, variables } = await planChild({ job, path, given, dotenv: [] }, sources);
    const inner = await Array.fromAsync(plan.jobs, (childJob) =>
      reasonsToWait({ plan, variables }, childJob, [...path, childJob.name], sources),
    );
    return inner.flat();
  } catch (error) {
    if (error instanceof NotRecorded)
      return [`the child pipeline of ${name} needs ${error.what}, which is not uploaded`];
    if (error instanceof Rejection || error instanceof InvalidConfig) return [];
    throw error;
  }
}
