import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuseOver } from '../../base/refusal.ts';
import type { Holding } from '../../base/shares.ts';
import { levelOf } from '../tables/cluster-level.ts';
import { SHARES_LEVEL, type StateLimit } from '../tables/holdings.ts';
import type { ClusterState } from '../tables/state.ts';

const COUNTED = {
  liveJobs: 'jobs that are not final',
  idempotencyKeys: 'idempotency keys',
  groups: 'groups',
  schedules: 'schedules',
  secrets: 'secrets',
  contentNames: 'names for content',
  allContentParts: 'references to blobs in names',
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
  const hasReserve = levelOf(state) >= SHARES_LEVEL;
  if (hasReserve && shares.hasRoom(value, wanted)) return null;
  const reserve = hasReserve ? '; its reserve is for projects that hold fewer' : '';
  const message = `the cluster holds ${value} ${COUNTED[name]} (${name})${reserve}`;
  return refuseOver(name === 'liveJobs' ? 'queueFull' : 'tooManyRequests', { name, value }, message);
}

/** The field by which a record that names no project otherwise is counted. Lower levels do not store it. */
export function chargedTo(state: Pick<ClusterState, 'cluster'>, project: string): { readonly project?: string } {
  return levelOf(state) >= SHARES_LEVEL ? { project } : {};
}
