import type { QueueSettings } from '../../jobs/queue-settings.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterRecord } from '../tables/records.ts';
import { type ClusterState, settingsOf } from '../tables/state.ts';

/** Whether the memory that the jobs of a queue request is also their limit. */
export function memoryRuleOf(
  state: Pick<ClusterState, 'cluster' | 'queues'>,
  queue: string,
): NonNullable<QueueSettings['memory']> {
  if (!clusterHas(state, 'enforcedMemory')) return 'reserve';
  return settingsOf(state, queue).memory ?? state.cluster?.memory ?? 'enforce';
}

/**
 * What a cluster remembers when its level is raised. Jobs of an existing cluster may use more memory than they request,
 * because that had no effect, so it continues to reserve. A new cluster has the latest level before its first node.
 */
export function memoryAfterRaise(state: Pick<ClusterState, 'cluster' | 'nodes'>): Pick<ClusterRecord, 'memory'> {
  return !clusterHas(state, 'enforcedMemory') && state.nodes.size > 0 ? { memory: 'reserve' } : {};
}
