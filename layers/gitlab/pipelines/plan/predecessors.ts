import type { PipelinePlan, PlannedJob } from './plan.ts';

/** Returns all jobs that the given jobs wait for, directly or through others. */
export function predecessorsOf(plan: PipelinePlan, jobs: Iterable<PlannedJob>): ReadonlySet<PlannedJob> {
  return predecessorSearch(plan)(jobs);
}

/** Returns the kept jobs without their links to the others. They still run in the order of the whole pipeline. */
export function detachJobs(plan: PipelinePlan, kept: ReadonlySet<PlannedJob>): readonly PlannedJob[] {
  const jobs = plan.jobs.filter((job) => kept.has(job));
  const names = new Set(jobs.map(({ name }) => name));
  const search = predecessorSearch(plan);
  // All instances of a `parallel` have the same needs, so one search serves them all.
  const keptByNeeds = new Map<string, readonly string[]>();
  const keptNeedsOf = (job: PlannedJob): readonly string[] =>
    keptByNeeds.getOrInsertComputed(JSON.stringify(job.needs), () => {
      const before = search([job]);
      return jobs.filter((other) => before.has(other)).map(({ name }) => name);
    });
  return jobs.map((job) => {
    const needs = job.needs === null ? null : keptNeedsOf(job);
    const isFirst = needs === null ? job.stage === jobs[0]?.stage : needs.length === 0;
    return {
      ...job,
      needs,
      dependencies: job.dependencies.filter((name) => names.has(name)),
      // An `on_failure` job without any remaining predecessor could never start, so it becomes `on_success`.
      when: job.when === 'on_failure' && isFirst ? 'on_success' : job.when,
    };
  });
}

/** Returns a function that finds the predecessors of jobs. Each call visits a job and its needs at most once. */
function predecessorSearch(plan: PipelinePlan): (jobs: Iterable<PlannedJob>) => ReadonlySet<PlannedJob> {
  const named = new Map(plan.jobs.map((job) => [job.name, job]));
  const stageStarts = new Map<string, number>();
  for (const [index, { stage }] of plan.jobs.entries()) stageStarts.getOrInsert(stage, index);
  return (jobs) => {
    const found = new Set<PlannedJob>();
    // The jobs of a plan are ordered by stage, and all before this position have been found.
    let foundUpTo = 0;
    const addDirect = ({ needs, stage }: PlannedJob): void => {
      for (const name of needs ?? []) {
        const needed = named.get(name);
        if (needed !== undefined) found.add(needed);
      }
      const stageStart = stageStarts.get(stage) ?? 0;
      if (needs !== null || stageStart <= foundUpTo) return;
      for (const earlier of plan.jobs.slice(foundUpTo, stageStart)) found.add(earlier);
      foundUpTo = stageStart;
    };
    for (const job of jobs) addDirect(job);
    // The loop also visits the jobs that it adds.
    for (const job of found) addDirect(job);
    return found;
  };
}
