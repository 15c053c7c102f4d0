import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuseOver, refuse } from '../../base/refusal.ts';
import type { Holding } from '../../base/shares.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { StateLimit } from '../tables/holdings.ts';
import type { ClusterState } from '../tables/state.ts';

const COUNTED = {
  liveJobs: 'jobs that are not final',
  idempotencyKeys: 'idempotency keys',
  groups: 'groups',
  schedules: 'schedules',
  secrets: 'secrets',
  contentNames: 'names for content',
  allContentParts: 'references to blobs in names',
  pipelines: 'pipelines',
  runningPipelines: 'running pipelines',
  pipelineSecretBytes: 'bytes of private variables of pipelines',
  allPipelineSettingsLength: 'characters of pipeline settings',
  tokens: 'tokens',
  exchangedTokens: 'exchanged identity tokens',
} as const satisfies Partial<Record<StateLimit, string>>;

/** Refuses what the projects want of a limit that all share, unless each of them stays within its share. */
export function refuseOverShare(
  state: Pick<ClusterState, 'cluster' | 'holdings'>,
  name: keyof typeof COUNTED,
  ...wanted: readonly Holding[]
): Refusal | null {
  const shares = state.holdings[name];
  const value = LIMITS[name];
  if (wanted.reduce((sum, [, amount]) => sum + amount, shares.total) <= value) return null;
  const code = name === 'liveJobs' ? 'queueFull' : 'tooManyRequests';
  const full = `the cluster holds ${value} ${COUNTED[name]} (${name})`;
  // Lower levels name the limit in a field only for jobs.
  if (!clusterHas(state, 'sharedLimits'))
    return name === 'liveJobs' ? refuseOver(code, { name, value }, full) : refuse(code, full);
  if (shares.hasRoom(value, wanted)) return null;
  return refuseOver(code, { name, value }, `${full}; its reserve is for projects that hold fewer`);
}

/** The field by which a record that names no project otherwise is counted. Lower levels do not store it. */
export function chargedTo(state: Pick<ClusterState, 'cluster'>, project: string): { readonly project?: string } {
  return clusterHas(state, 'sharedLimits') ? { project } : {};
}
