import type { NodeId } from '../base/ids.ts';
import { accepts, boundsOf, maxAttemptsOf } from '../matching/feasibility.ts';
import type { Command } from '../state/proposal.ts';
import type { ClusterState } from '../state/tables/state.ts';
import { lendProcessors } from './loans.ts';
import { schedule } from './place.ts';
import type { Random } from './rank.ts';

/** With more classes of queued jobs than this, none of them is looked at before the order is. */
const FEW_CLASSES = 10_000;

/**
 * The assignment of the next job in fair-share order to a hosted runner that asks for one. As with any placement, apply
 * refuses it if something has changed.
 * @returns null: no queued job fits there
 */
export function nextForHosted(
  state: ClusterState,
  runner: NodeId,
  random: Random,
): Extract<Command, { kind: 'assign' }> | null {
  const allocation = state.allocations.get(runner);
  if (allocation?.record.hosted === undefined) return null;
  const { record, free, jobs } = allocation;
  if (jobs.size >= maxAttemptsOf(record)) return null;
  if (!state.queue.mayHaveClass((jobClass) => accepts(record, jobClass), FEW_CLASSES)) return null;
  const total = boundsOf(record);
  const only = { ...allocation, record: { ...record, total }, free: total === record.total ? free : total };
  return (
    schedule(state, { limit: 1, random, only })[0] ??
    lendProcessors(state, { runners: [allocation], assigned: [], reserved: [] })[0] ??
    null
  );
}
