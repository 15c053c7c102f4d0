import type { JobId, NodeId } from '../base/ids.ts';
import { accepts, resourceBounds, attemptLimit } from '../matching/feasibility.ts';
import type { ClusterState, Command } from '../state/index.ts';
import { lendProcessors } from './loans.ts';
import { schedule } from './place.ts';
import type { Random } from './rank.ts';

type Assign = Extract<Command, { kind: 'assign' }>;

/** Up to this many classes of queued jobs, a quick check first tests whether the runner accepts any of them. */
const FEW_CLASSES = 10_000;

/**
 * Returns assignments of the next jobs in fair-share order to a hosted runner that asks for a job. The assignments
 * after the first may exceed the runner's `maxJobs`, because they are meant for other runners of the same kind. As with
 * any placement, `apply` refuses an assignment if something has changed.
 */
export function jobsForHosted(
  state: ClusterState,
  runner: NodeId,
  { random, limit }: { readonly random: Random; readonly limit: number },
): readonly Assign[] {
  const allocation = state.allocations.get(runner);
  if (allocation?.record.hosted === undefined) return [];
  const { record, jobs } = allocation;
  if (jobs.size >= attemptLimit(record)) return [];
  if (!state.queue.mayHaveClass((jobClass) => accepts(record, jobClass), FEW_CLASSES)) return [];
  const total = resourceBounds(record);
  const idle = { ...allocation, record: { ...record, total }, free: total, jobs: new Set<JobId>() };
  const only = total === record.total ? allocation : idle;
  const next = schedule(state, { limit, random, only });
  if (next.length > 0) return next;
  return lendProcessors(state, { runners: [allocation], assigned: [], reserved: [] }).slice(0, 1);
}
