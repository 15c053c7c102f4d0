import type { QueuedJob } from '../../../src/jobs/job.ts';
import type { JobPlan } from '../../../src/jobs/plan.ts';
import type { ShareAccount } from '../../../src/queue/share-account.ts';
import {
  dominantShare,
  limitInTheWay,
  NO_USE,
  type ResourceUse,
  withOneMore,
  useOfOne,
} from '../../../src/queue/use.ts';
import { countingOf, ownLimitInTheWay } from '../../../src/state/placement/project-limits.ts';
import { type ClusterState, isLive, queueSettingsOf } from '../../../src/state/tables/state.ts';

type Decision = 'serve' | 'pass';

/**
 * The fair-share order as it is documented, without any structure that is kept: for each decision it compares all
 * queued jobs.
 * @param actual the turns to check. They decide only where the documentation leaves the order open: a job that a limit
 * blocks may cost its owner a tie between equal shares.
 * @returns the jobs whose turn came, until nothing is left
 */
export function simpleOrder(
  state: ClusterState,
  ending: readonly JobPlan[],
  decide: () => Decision,
  actual: readonly QueuedJob[],
): QueuedJob[] {
  const turns: QueuedJob[] = [];
  const blocked: QueuedJob[] = [];
  const running = [...state.jobs.values()].filter(isLive).map(({ plan }) => plan);
  // Equal jobs may have the same plan.
  for (const plan of ending) running.splice(running.indexOf(plan), 1);
  const useOf = (isOwn: (plan: JobPlan) => boolean): ResourceUse =>
    running.filter(isOwn).reduce((use, { demand }) => withOneMore(use, demand), NO_USE);
  const shareOf = (use: ResourceUse) => (use.running === 0 ? 0 : dominantShare(use, state.use.capacity));

  const paths = new Map<JobPlan, readonly string[]>();
  /**
   * Returns the levels of fair sharing that decide the job's turn, from its queue down to its project in that queue.
   */
  const pathOf = (plan: JobPlan): readonly string[] => {
    const known = paths.get(plan);
    if (known !== undefined) return known;
    const { queue, project } = plan;
    const names = namesOf(project).filter((name, level) => level === 0 || state.projects.has(name));
    const path = [state.queues.has(queue) ? queue : 'default', ...names, `${queue} ${project}`];
    paths.set(plan, path);
    return path;
  };
  const weightOf = (path: readonly string[], plan: JobPlan): number => {
    if (path.length === pathOf(plan).length) return 1;
    const name = path.at(-1) ?? '';
    return (path.length === 1 ? state.queues.get(name) : state.projects.get(name))?.weight ?? 1;
  };
  const served = new Map<string, number>();
  const servedOf = (path: readonly string[], plan: JobPlan): number => {
    const known = served.get(JSON.stringify(path));
    if (known !== undefined) return known;
    if (path.length === pathOf(plan).length) {
      return state.use.queues.get(plan.queue)?.projects.get(plan.project)?.served ?? 0;
    }
    let account: ShareAccount | undefined = state.use.shares;
    for (const name of path) account = account?.below.get(name);
    return account?.served ?? 0;
  };

  /** The next of these jobs, which have the first part of their path in common. */
  const choose = (jobs: readonly QueuedJob[], level: number): QueuedJob | undefined => {
    const key = ({ plan }: QueuedJob) => JSON.stringify(pathOf(plan).slice(0, level + 1));
    const [first] = jobs;
    if (first === undefined || pathOf(first.plan).length === level) {
      return firstBy(({ plan, sequence }) => [-plan.priority, sequence], jobs);
    }
    const next = [...Map.groupBy(jobs, key).values()].map((group) => choose(group, level + 1));
    const rank = ({ plan, sequence }: QueuedJob): number[] => {
      const path = pathOf(plan).slice(0, level + 1);
      const use = useOf((other) => path.every((name, i) => name === pathOf(other)[i]));
      return [-plan.priority, shareOf(use) / weightOf(path, plan), servedOf(path, plan), sequence];
    };
    const best = firstBy(
      rank,
      next.filter((job) => job !== undefined),
    );
    const taken = next.find((job) => job === actual[turns.length]);
    if (best === undefined || taken === undefined || taken === best) return best;
    const isTie = compare(rank(best).slice(0, -1), rank(taken).slice(0, -1)) === 0;
    return isTie && blocked.some((job) => key(job) === key(best)) ? taken : best;
  };

  const mayStart = ({ plan: { queue, project, demand } }: QueuedJob): boolean => {
    const { state: mode, limits, projectLimits } = queueSettingsOf(state, queue);
    const ofQueue = useOf((other) => other.queue === queue);
    const ofProject = useOf((other) => other.queue === queue && other.project === project);
    return (
      mode === 'open' &&
      limitInTheWay(ofQueue, limits, demand, countingOf(state)) === null &&
      limitInTheWay(ofProject, projectLimits, demand, countingOf(state)) === null &&
      namesOf(project).every((name) => {
        const own = state.projects.get(name)?.limits;
        const use = useOf((other) => namesOf(other.project).includes(name));
        return own === undefined || ownLimitInTheWay(state, use, own, demand) === null;
      })
    );
  };

  let left = [...state.queue.all()];
  for (;;) {
    blocked.push(...left.filter((job) => !mayStart(job)));
    left = left.filter(mayStart);
    const next = choose(left, 0);
    if (next === undefined) return turns;
    turns.push(next);
    const { plan } = next;
    if (decide() === 'pass') {
      left = left.filter(
        (job) => job.plan.queue !== plan.queue || job.plan.project !== plan.project || !isSameClass(job.plan, plan),
      );
      continue;
    }
    left = left.filter((job) => job !== next);
    const cost = shareOf(useOfOne(plan.demand));
    for (let end = 1; end <= pathOf(plan).length; end += 1) {
      const path = pathOf(plan).slice(0, end);
      served.set(JSON.stringify(path), servedOf(path, plan) + cost / weightOf(path, plan));
    }
    running.push(plan);
  }
}

/** `a`, `a/b` and `a/b/c` for the project `a/b/c`. */
function namesOf(project: string): readonly string[] {
  const parts = project.split('/');
  return parts.map((_, i) => parts.slice(0, i + 1).join('/'));
}

function firstBy(rank: (job: QueuedJob) => number[], jobs: readonly QueuedJob[]): QueuedJob | undefined {
  const ranked = jobs.map((job) => ({ job, rank: rank(job) }));
  return ranked.toSorted((a, b) => compare(a.rank, b.rank))[0]?.job;
}

function compare(a: readonly number[], b: readonly number[]): number {
  const differs = a.findIndex((value, i) => value !== b[i]);
  return differs === -1 ? 0 : (a[differs] ?? 0) - (b[differs] ?? 0);
}

function isSameClass(a: JobPlan, b: JobPlan): boolean {
  return JSON.stringify([a.demand, a.constraints]) === JSON.stringify([b.demand, b.constraints]);
}
