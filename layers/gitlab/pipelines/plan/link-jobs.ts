import { checkCycles, type GraphContext, instancesOf, type ResolvedNeed } from './needs.ts';
import type { PlannedJob, ScriptJob, TriggerJob } from './plan.ts';

type Links = 'needs' | 'dependencies';

/** A job of the pipeline, before it is known which other jobs the pipeline has. */
export interface UnlinkedJob {
  readonly job: Omit<ScriptJob, Links> | Omit<TriggerJob, Links>;
  readonly needs: readonly ResolvedNeed[] | null;
}

const MAX_NEEDS = 50;

/**
 * Determines which jobs each job waits for, and whose artifacts it gets.
 * @param all the jobs, sorted by stage
 */
export function linkJobs(context: GraphContext, all: readonly UnlinkedJob[]): readonly PlannedJob[] {
  const order = new Map(all.map(({ job }, index) => [job.name, index]));
  const producers = new Set(all.filter(hasArtifacts).map(({ job }) => job.name));
  const indexOf = (name: string): number => order.get(name) ?? -1;
  const beforeStage = new Map<string, readonly string[]>();
  checkCycles(context.findings, new Map(all.map(({ job, needs }) => [job.name, needs ?? []])));
  return all.map(({ job, needs }, index) => {
    checkPresence(context, job.definition, needs ?? [], order);
    const earlier = beforeStage.getOrInsertComputed(job.stage, () =>
      [...producers].filter((name) => indexOf(name) < index),
    );
    const needed = needs?.filter(({ name, artifacts }) => artifacts && producers.has(name)).map(({ name }) => name);
    const available = needed?.toSorted((a, b) => indexOf(a) - indexOf(b)) ?? earlier;
    return {
      ...job,
      needs: needs?.map(({ name }) => name).filter((name) => order.has(name)) ?? null,
      dependencies: selectDependencies(context, job.definition, available),
    };
  });
}

function hasArtifacts({ job }: UnlinkedJob): boolean {
  return job.kind === 'script' && (job.artifacts !== null || 'dotenv' in job.reports);
}

function selectDependencies(
  context: GraphContext,
  definition: string,
  available: readonly string[],
): readonly string[] {
  const listed = context.jobs.get(definition)?.keywords.dependencies;
  if (listed === undefined) return available;
  const selected = new Set(listed.flatMap((name) => instancesOf(context, name)));
  return available.filter((name) => selected.has(name));
}

function checkPresence(
  { findings }: GraphContext,
  job: string,
  needs: readonly ResolvedNeed[],
  present: ReadonlyMap<string, number>,
): void {
  const excess = needs[MAX_NEEDS];
  if (excess !== undefined) {
    findings.add(excess.path, `${job}: one job can only need ${MAX_NEEDS} others, but it lists ${needs.length}`);
  }
  for (const { name, optional, path } of needs) {
    if (optional || present.has(name)) continue;
    const advice = 'its rules, only or except exclude it; set optional: true to allow that';
    findings.add(path, `'${job}' job needs '${name}' job, but '${name}' does not exist in the pipeline: ${advice}`);
  }
}
