import type { QueuedJob } from '../jobs/job.ts';
import { depthOf } from '../jobs/nesting.ts';
import { classKey, orderKey } from '../queue/lane.ts';
import type { ClusterState } from '../state/tables/state.ts';

/** Queued jobs of one lane, class, timeout and depth. Depths differ in what they may borrow of a limit. */
export interface QueuedGroup {
  /** It may be of another depth, if no job of this one was among those that were read. */
  readonly first: QueuedJob;
  readonly depth: number;
  size: number;
}

/**
 * The queued jobs in the order in which they get what their limits allow.
 * @param sampled how many jobs of a class are read for their timeouts. The later ones count as the last of them.
 * @param without nested jobs to leave out
 */
export function queuedGroups(state: ClusterState, sampled: number, without: readonly QueuedJob[]): QueuedGroup[] {
  const leftOut = Map.groupBy(without, (job) => `${depthOf(job)} ${keyOf(job)}`);
  const groups: QueuedGroup[] = [];
  const nested = new Map<string, number>();
  for (const run of state.nested.pending.values()) {
    const first = run.values().next().value;
    if (first?.state !== 'queued') continue;
    const [depth, key] = [depthOf(first), keyOf(first)];
    nested.set(key, (nested.get(key) ?? 0) + run.size);
    const gone = leftOut.get(`${depth} ${key}`) ?? [];
    const rest = run.values().filter((job): job is QueuedJob => job.state === 'queued' && !gone.includes(job));
    groups.push(...groupByTimeout([...rest.take(sampled)], depth, run.size - gone.length));
  }
  for (const { lanes } of state.queue.queues.values()) {
    for (const { jobs } of lanes.values().flatMap((lane) => lane.classes.values())) {
      const head = jobs.head(sampled);
      const size = jobs.size - (head[0] === undefined ? 0 : (nested.get(keyOf(head[0])) ?? 0));
      const own = head.filter((job) => depthOf(job) === 0);
      if (size > 0) groups.push(...groupByTimeout(own.length > 0 ? own : head.slice(-1), 0, size));
    }
  }
  return groups.toSorted((a, b) => orderKey(a.first) - orderKey(b.first) || b.depth - a.depth);
}

function keyOf({ plan }: QueuedJob): string {
  return `${plan.queue}\n${plan.project}\n${classKey(plan)}`;
}

function groupByTimeout(head: readonly QueuedJob[], depth: number, size: number): QueuedGroup[] {
  const groups = new Map<number | null, QueuedGroup>();
  for (const [at, job] of head.entries()) {
    const group = groups.get(job.plan.timeoutMs) ?? { first: job, depth, size: 0 };
    group.size += at === head.length - 1 ? size - at : 1;
    groups.set(job.plan.timeoutMs, group);
  }
  return [...groups.values()];
}
