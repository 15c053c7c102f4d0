import type { PipelineJobsView, PipelineJobView, TestRunView } from '../../../src/api/views/generated-layer-types.ts';

/** The stages and jobs of a pipeline, from all pages of its list of jobs. */
export type ShownPlan = Pick<PipelineJobsView, 'stages' | 'commit' | 'outdatedBy' | 'items'>;

/** A test run with failed tests, and the job that it belongs to. */
export interface FailedRun {
  readonly run: TestRunView;
  readonly job: { readonly id: string; readonly name: string };
}

/** Returns the jobs that have failed and were not allowed to. */
export function failedJobs({ items }: ShownPlan): readonly PipelineJobView[] {
  return items.filter(({ status, allowFailure }) => status === 'failed' && !allowFailure);
}

/**
 * Returns the test runs that explain the failed jobs, without those of earlier attempts and of jobs that a retry has
 * replaced.
 */
export function failedRuns(plan: ShownPlan, runs: readonly TestRunView[]): readonly FailedRun[] {
  return failedJobs(plan).flatMap(({ job: id, name, attempts }) =>
    id === null
      ? []
      : runs
          .filter(({ job, attempt, counts }) => job === id && (attempt ?? attempts) === attempts && counts.failed > 0)
          .map((run) => ({ run, job: { id, name } })),
  );
}

/** Returns the state that the console shows for a job. Only jobs that have started count as running. */
export function shownJobState({ status, kind, startedAt }: PipelineJobView): string {
  if (status === 'running' && kind === 'script' && startedAt === null) return 'queued';
  return shownStatus(status);
}

export function shownStatus(status: string): string {
  if (status === 'blocked') return 'waiting';
  if (status === 'ready') return 'pending';
  return status;
}

/** Groups the jobs of the pipeline itself, or of the child of a trigger job, by stage. Leaves out empty stages. */
export function stagesOf(
  { stages, items }: ShownPlan,
  trigger?: PipelineJobView,
): readonly (readonly [string, readonly PipelineJobView[]])[] {
  const above = JSON.stringify(trigger?.path ?? []);
  const own = items.filter(({ path }) => JSON.stringify(path.slice(0, -1)) === above);
  const byStage = Map.groupBy(own, ({ stage }) => stage);
  const names = trigger === undefined ? stages.map(({ name }) => name) : (trigger.child?.stages ?? []);
  return names.filter((name) => byStage.has(name)).map((name) => [name, byStage.get(name) ?? []]);
}

/**
 * Returns the full names of the jobs that each job waits for. A job without `needs` waits for the jobs of all earlier
 * stages; to keep the graph readable, those that it already waits for indirectly are omitted. The first jobs of a child
 * pipeline wait for their trigger job.
 */
export function needsOf(plan: ShownPlan): ReadonlyMap<string, readonly string[]> {
  const needs = new Map<string, readonly string[]>();
  for (const trigger of [undefined, ...plan.items.filter(({ child }) => child !== null)]) {
    const first = trigger === undefined ? [] : [trigger.name];
    let last: readonly string[] = first;
    for (const [, jobs] of stagesOf(plan, trigger)) {
      for (const job of jobs) {
        const named = job.needs?.map((name) => [...first, name].join(' > '));
        if (named === undefined) needs.set(job.name, last);
        else needs.set(job.name, named.length === 0 ? first : named);
      }
      const needed = new Set([...new Set(jobs.map(({ name }) => needs.get(name) ?? []))].flat());
      last = [...last, ...jobs.map(({ name }) => name)].filter((name) => !needed.has(name));
    }
  }
  return needs;
}
