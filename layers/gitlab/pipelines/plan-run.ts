import { LIMITS } from '../../../src/base/limits.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { distinctProblems, type ConfigProblem, configProblems } from './config/problem.ts';
import { checkPipeline, planPipeline } from './plan/plan-pipeline.ts';
import type { PlanningResult, PlannedJob, PlanRequest } from './plan/plan.ts';
import { detachJobs, predecessorsOf } from './plan/predecessors.ts';
import type { Project } from './project/open-project.ts';
import { isGenerated } from './run/child-pipeline.ts';

/** Matches the suffix that `parallel` adds to the name of a job. */
const INSTANCE_SUFFIX = / \d+\/\d+|: \[.*\]/;
const SKIPPED: PlanningResult = {
  plan: null,
  reason: 'the commit message has [skip ci]; to run it anyway, add --variable CI_COMMIT_MESSAGE=TEXT',
  excluded: [],
  warnings: [],
};

export interface JobSelection {
  /** The jobs to run, together with those that they wait for. An empty list selects all jobs. */
  readonly jobs?: readonly string[] | undefined;
  /** Whether to leave out the jobs that the selected ones wait for. */
  readonly alone?: boolean | undefined;
  /** Manual jobs to start automatically. Those of child pipelines are written as `TRIGGER > JOB`. */
  readonly play?: readonly string[] | undefined;
}

export interface PlannedRun extends PlanningResult {
  /** The manual jobs that start automatically. */
  readonly played: readonly string[];
}

interface Findings {
  readonly errors: ConfigProblem[];
  readonly warnings: ConfigProblem[];
}

export interface CheckResult extends Findings {
  /** The number of defined jobs, without those of child pipelines. */
  readonly jobs: number;
}

/**
 * Determines the jobs of a new pipeline, without contacting a cluster.
 * @throws InvalidConfig; UsageError for a job that the pipeline does not have
 */
export async function planRun(
  { request, isSkipped }: Project,
  { jobs = [], alone = false, play = [] }: JobSelection = {},
): Promise<PlannedRun> {
  if (alone && jobs.length === 0) throw new UsageError('--alone needs --job NAME');
  const planned = selectJobs(isSkipped ? SKIPPED : await planPipeline(request), jobs, alone);
  // Check that the jobs to play exist. Jobs of child pipelines are skipped, because they are not known yet.
  for (const name of play) if (!name.includes(' > ')) findJobs(planned, name);
  return { ...planned, played: [...jobs, ...play] };
}

/**
 * Reduces a plan to the named jobs and, unless `alone` is set, those that they wait for.
 * @throws UsageError for a job that the pipeline does not have
 */
function selectJobs(planned: PlanningResult, names: readonly string[], alone: boolean): PlanningResult {
  const named = new Set(names.flatMap((name) => findJobs(planned, name)));
  const { plan } = planned;
  if (plan === null || named.size === 0) return planned;
  const kept = alone ? named : named.union(predecessorsOf(plan, named));
  const others = plan.jobs.filter((job) => !kept.has(job));
  const reason = alone ? 'left out by --alone' : 'not needed for --job';
  return {
    ...planned,
    plan: { ...plan, jobs: alone ? detachJobs(plan, kept) : plan.jobs.filter((job) => kept.has(job)) },
    excluded: [...planned.excluded, ...others.map(({ name, stage }) => ({ name, stage, reason }))],
  };
}

/**
 * Returns the job with this name, or all instances of the `parallel` job with this name.
 * @throws UsageError if there is none
 */
function findJobs({ plan, excluded, reason }: PlanningResult, name: string): readonly PlannedJob[] {
  const found = plan?.jobs.filter((job) => job.name === name || job.definition === name) ?? [];
  if (found.length > 0) return found;
  const pattern = new RegExp(`^${RegExp.escape(name)}(?:${INSTANCE_SUFFIX.source})?$`);
  const why = excluded.find((job) => pattern.test(job.name))?.reason ?? (plan === null ? reason : null);
  throw new UsageError(
    `the pipeline has no job ${name}${why === null ? '' : `: ${why}`}`,
    'quorate pipeline run --dry-run',
  );
}

/** Validates the configuration with its child pipelines, and plans the pipeline of this event. It needs no cluster. */
export async function checkProject({ request }: Project): Promise<CheckResult> {
  const findings: Findings = { errors: [], warnings: [] };
  const jobs = await checkWithChildren(request, findings, 0);
  try {
    if (findings.errors.length === 0) findings.warnings.push(...(await planPipeline(request)).warnings);
  } catch (error) {
    findings.errors.push(...configProblems(error));
  }
  return { jobs, errors: distinctProblems(findings.errors), warnings: distinctProblems(findings.warnings) };
}

/**
 * Adds the problems of a pipeline and its child pipelines to `findings`.
 * @returns the number of jobs, not counting those of child pipelines
 */
async function checkWithChildren(request: PlanRequest, findings: Findings, depth: number): Promise<number> {
  try {
    const { warnings, jobs, children } = await checkPipeline(request);
    findings.warnings.push(...warnings);
    for (const child of depth < LIMITS.pipelineChildDepth ? children : []) {
      // Skip children whose configuration depends on artifacts or variables, because those exist only in a run.
      if (child.kind !== 'child' || isGenerated(child) || JSON.stringify(child.include).includes('$')) continue;
      const root = { ...child, kind: 'trigger', readArtifact: async () => null } as const;
      await checkWithChildren({ ...request, root, inputs: {} }, findings, depth + 1);
    }
    return jobs;
  } catch (error) {
    findings.errors.push(...configProblems(error));
    return 0;
  }
}
