import { stripVTControlCharacters } from 'node:util';
import { RE2JS } from 're2js';
import { isFinalView, type ReuseView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { variablesOfScript } from '../../rules/job/runner-variables.ts';
import { Variables } from '../../rules/job/variables.ts';
import { logLines } from '../../../../node/client/log-lines.ts';
import type { PlanningResult, PlannedJob } from '../plan/plan.ts';
import { allJobs, type PipelineJobState, type PipelineState } from '../run/pipeline-state.ts';
import type { PipelineRecord } from '../run/record.ts';
import { startOrder, type Status } from '../run/status.ts';

/** Matches the lines that a machine adds after a job whose service has failed. A pattern could match their numbers. */
const ABOUT_SERVICES = /quorate: (?:the service \S+ ended with exit code \d+ before|\S+ led to an earlier service).*/;

/**
 * The output of `pipeline show --json`, as documented in docs/guides/pipelines.md. Fields with their default value are
 * left out.
 */
export interface PipelineReport {
  readonly name?: string;
  readonly jobs: readonly PipelineJobReport[];
  readonly starts: readonly (readonly string[])[];
  readonly ends: Status;
  readonly excluded?: PlanningResult['excluded'];
}

export interface PipelineJobReport {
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
  /** The child pipeline. It is null if it could not be created, and absent while it is not known. */
  readonly child?: PipelineReport | null;
  readonly id?: string;
  readonly exitCode?: number;
  readonly attempts?: number;
  readonly coverage?: number;
  readonly reuse?: ReuseView;
  readonly error?: string;
}

/** The coverage of each job in percent, or null for a job that has none. */
export type Coverage = ReadonlyMap<PipelineJobState, number | null>;

/** Returns a function that shows what the plan says about one of its jobs. */
export function plannedViews({
  plan,
  variables: given,
}: PipelineRecord): (job: PlannedJob, status: Status) => PipelineJobReport {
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

/**
 * Lists each job followed by the jobs of its child pipeline, whose names are prefixed with those of their trigger jobs.
 */
export function flattenJobs({ jobs }: PipelineReport): readonly PipelineJobReport[] {
  return jobs.flatMap((job) => [
    job,
    ...(job.child ? flattenJobs(job.child) : []).map((inner) => ({ ...inner, name: `${job.name} > ${inner.name}` })),
  ]);
}

/** Reads the logs of the finished jobs that have a `coverage` pattern. */
export async function readCoverage(client: QuorateClient, state: PipelineState): Promise<Coverage> {
  return new Map(
    await Array.fromAsync(allJobs(state), async (job) => [job, await readJobCoverage(client, job)] as const),
  );
}

export function viewOfRun(state: PipelineState, coverage: Coverage): PipelineReport {
  const { plan } = state;
  const plannedView = plannedViews(state);
  const jobs = state.jobs.map((job) => ({ ...plannedView(job.planned, job.status), ...resultFields(job, coverage) }));
  const submitted = new Map(state.jobs.filter(({ view }) => view !== null).map((job) => [job.planned, job]));
  const starts = startOrder(plan, (job) => submitted.get(job) ?? null);
  return { ...(plan.name !== null && { name: plan.name }), jobs, starts, ends: state.status };
}

function resultFields(job: PipelineJobState, coverage: Coverage): Partial<PipelineJobReport> {
  const { planned, view, child, status, optional } = job;
  if (view === null) return {};
  const { id, exitCode, attempts, reuse } = view;
  if (child !== null) return { id, child: viewOfRun(child, coverage) };
  if (planned.kind === 'trigger') return { id, ...(isFinalView(view) && { child: null }) };
  const percent = coverage.get(job) ?? null;
  return {
    id,
    ...(status === 'failed' && planned.allowFailure !== false && { allowFailure: optional }),
    ...(exitCode !== null && exitCode !== 0 && { exitCode }),
    ...(attempts.length > 1 && { attempts: attempts.length }),
    ...(percent !== null && { coverage: percent }),
    ...(reuse && { reuse }),
  };
}

/**
 * Returns the first number in the last match of a job's `coverage` pattern, or null if there is none or the log is
 * gone.
 */
async function readJobCoverage(client: QuorateClient, { planned, view }: PipelineJobState): Promise<number | null> {
  if (planned.kind !== 'script' || planned.coverage === null || view === null || !isFinalView(view)) return null;
  const pattern = RE2JS.compile(planned.coverage);
  let found: string | undefined;
  try {
    for await (const lines of logLines(client.jobs.logs(view.id))) {
      for (const line of lines) {
        const matcher = pattern.matcher(stripVTControlCharacters(line).replace(ABOUT_SERVICES, ''));
        while (matcher.find()) found = /\d+(?:\.\d+)?/.exec(matcher.group(matcher.groupCount()) ?? '')?.[0] ?? found;
      }
    }
  } catch (error) {
    if (!isClientError(error)) throw error;
    return null;
  }
  return found === undefined ? null : Number(found);
}
