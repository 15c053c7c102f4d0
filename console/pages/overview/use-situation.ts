import type { ClusterView } from '../../../src/api/views/cluster-view.ts';
import type { PipelineView } from '../../../src/api/views/generated-layer-types.ts';
import type { LoadView } from '../../../src/api/views/load-view.ts';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import type { LimitUseView } from '../../../src/api/views/storage-view.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';

const PIPELINES = 8;
/** The largest number of pools that a cluster can have. */
const POOLS = 256;
const REFRESH_MS = 10_000;
/** The page accepts stale reads, because it must also load while the cluster has no quorum. */
const consistency = 'stale';

/** All that the overview page shows about the cluster. */
export interface Situation {
  readonly load: LoadView;
  readonly lastHour: { readonly finished: number; readonly failed: number; readonly unknownMinutes: number };
  /** The status of the cluster, or null if the token may not read it or it has not arrived yet. */
  readonly cluster: ClusterView | null;
  readonly pools: readonly PoolView[];
  readonly pipelines: readonly PipelineView[];
  /** The limits that projects have nearly used up. */
  readonly fullLimits: readonly LimitUseView[];
  readonly hasJobs: boolean;
}

/** Reads the data of the overview page. When jobs change, only the two small answers about load are read again. */
export function useSituation(): Query<Situation> {
  const jobs = useQuery([], readJobs, { on: ({ kind }) => kind !== 'group', everyMs: REFRESH_MS });
  const cluster = useQuery([], readCluster, { on: ({ kind }) => kind === 'member', everyMs: REFRESH_MS });
  const pools = useQuery(
    [],
    (signal) => client.call('GET /v1/pools', { query: { limit: POOLS, consistency }, signal }),
    {
      on: ({ kind }) => kind === 'pool',
    },
  );
  const pipelines = useQuery(
    [],
    (signal) => client.call('GET /v1/pipelines', { query: { limit: PIPELINES, consistency }, signal }),
    { on: ({ kind }) => kind === 'pipeline' },
  );
  // A member of an earlier version does not have this endpoint, so its error is not shown.
  const storage = useQuery(
    [],
    (signal) => client.call('GET /v1/storage/warnings', { query: { consistency }, signal }),
    {
      everyMs: REFRESH_MS,
    },
  );
  const error = jobs.error ?? cluster.error ?? pools.error ?? pipelines.error;
  if (!jobs.value || !pools.value || !pipelines.value) return { value: undefined, error };
  const lists = { pools: pools.value.items, pipelines: pipelines.value.items, fullLimits: storage.value?.limits ?? [] };
  return { value: { ...jobs.value, ...lists, cluster: cluster.value ?? null }, error };
}

async function readJobs(signal: AbortSignal): Promise<Pick<Situation, 'load' | 'lastHour' | 'hasJobs'>> {
  const [load, history] = await Promise.all([
    client.call('GET /v1/load', { query: { consistency }, signal }),
    client.call('GET /v1/load/history', { signal }),
  ]);
  const unknownMinutes = history.finished.filter((count) => count === null).length;
  const lastHour = { finished: sumOf(history.finished), failed: sumOf(history.failed), unknownMinutes };
  if (load.running + load.queued + lastHour.finished > 0) return { load, lastHour, hasJobs: true };
  const { items, nextCursor } = await client.call('GET /v1/jobs', { query: { limit: 1, consistency }, signal });
  return { load, lastHour, hasJobs: items.length > 0 || nextCursor !== null };
}

/**
 * Reads the cluster's status. Only a consistent read has the warnings of other members, but it needs a quorum. So the
 * result of a stale read is returned if there is no quorum.
 */
async function readCluster(signal: AbortSignal): Promise<ClusterView | null> {
  if (!can('cluster:read')) return null;
  const local = await client.call('GET /v1/cluster', { query: { consistency }, signal });
  if (local.leader === null || local.warnings.some(({ code }) => code === 'quorumLost')) return local;
  return await client.call('GET /v1/cluster', { signal });
}

function sumOf(values: readonly (number | null)[]): number {
  return values.reduce<number>((sum, value) => sum + (value ?? 0), 0);
}
