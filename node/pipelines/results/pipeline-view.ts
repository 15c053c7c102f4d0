import type { Planned, PlannedJob } from '../plan/plan.ts';
import { variablesOfScript } from '../../../src/gitlab/job/runner-variables.ts';
import type { PipelineRecord } from '../run/record.ts';
import type { Status } from '../run/status.ts';
import { Variables } from '../../../src/gitlab/job/variables.ts';

/** The format of `pipeline status --json`: docs/guides/pipelines.md. Fields with their default value are left out. */
export interface PipelineView {
  readonly name?: string;
  readonly jobs: readonly PipelineJobView[];
  readonly starts: readonly (readonly string[])[];
  readonly ends: Status;
  readonly excluded?: Planned['excluded'];
}

export interface PipelineJobView {
  readonly name: string;
  readonly stage: string;
  readonly reason: string;
  readonly needs?: readonly string[];
  readonly when?: PlannedJob['when'];
  readonly allowFailure?: boolean;
  readonly allowedExitCodes?: readonly number[];
  readonly variables?: Readonly<Record<string, string>>;
  readonly artifactsFrom?: readonly string[];
  readonly environment?: string;
  readonly resourceGroup?: string;
  readonly ends?: Status;
  /** Null: it could not be created. Absent: it is not known yet. */
  readonly child?: PipelineView | null;
  readonly id?: string;
  readonly exitCode?: number;
  readonly attempts?: number;
  readonly coverage?: number;
  readonly error?: string;
}

/** Returns a function that shows what the plan says about one of its jobs. */
export function plannedViews({
  plan,
  variables: given,
}: PipelineRecord): (job: PlannedJob, status: Status) => PipelineJobView {
  const withArtifacts = new Set(
    plan.jobs.flatMap((job) => (job.kind === 'script' && job.artifacts !== null ? [job.name] : [])),
  );
  return (job, status) => {
    const { name, stage, reason, needs, when, allowFailure, environment, resourceGroup } = job;
    const variables = new Variables([
      ...Variables.ofJob(given, job),
      ...(job.kind === 'script' ? variablesOfScript(Object.keys(job.idTokens)) : []),
    ]);
    const ofInstance =
      job.name === job.definition ? [] : job.predefined.filter(({ key }) => key.startsWith('CI_NODE_'));
    const shown = [...ofInstance, ...job.variables, ...given.pipeline].map(
      ({ key }) => [key, variables.expand(`\${${key}}`)] as const,
    );
    const artifactsFrom = job.kind === 'script' ? job.dependencies.filter((other) => withArtifacts.has(other)) : [];
    return {
      name,
      stage,
      ...(needs !== null && { needs }),
      ...(when !== 'on_success' && { when }),
      ...((allowFailure !== false || when === 'manual') && { allowFailure: allowFailure !== false }),
      ...(typeof allowFailure !== 'boolean' && { allowedExitCodes: allowFailure }),
      ...(shown.length > 0 && { variables: Object.fromEntries(shown) }),
      ...(artifactsFrom.length > 0 && { artifactsFrom }),
      ...(environment !== null && { environment: environment.name }),
      ...(resourceGroup !== null && { resourceGroup }),
      ...(status !== (when === 'manual' ? 'manual' : 'success') && { ends: status }),
      reason,
    };
  };
}

/** Each job with the names of the trigger jobs above it, followed by the jobs of its child. */
export function flatten({ jobs }: PipelineView): readonly PipelineJobView[] {
  return jobs.flatMap((job) => [
    job,
    ...(job.child ? flatten(job.child) : []).map((inner) => ({ ...inner, name: `${job.name} > ${inner.name}` })),
  ]);
}
