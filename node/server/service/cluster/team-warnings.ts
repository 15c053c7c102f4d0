import { allows } from '../../../../src/access/auth.ts';
import { type Grant, isAmong, SEPARATED } from '../../../../src/access/grants.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { type Isolation, isolationLabel, OFFERED } from '../../../../src/jobs/isolation.ts';
import { declaredBy, poolsServing } from '../../../../src/matching/pool-fit.ts';
import { POOL_LABEL } from '../../../../src/matching/worker.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import type { NodeWarning } from '../../../platform/node-warnings.ts';

interface Offer {
  readonly pool: string | undefined;
  /** Undefined: all. */
  readonly projects: readonly string[] | undefined;
}

/**
 * Warns if the jobs of a team's token need an isolation that no runner or pool offers to them. It names no tokens or
 * projects, because the right to read the cluster's status does not include them.
 */
export function teamWarnings(state: ClusterState, now: Timestamp): NodeWarning[] {
  const tokens = [...state.tokens.values()].filter(
    ({ scopes, expiresAt }) => !allows(scopes, 'jobs:write') && (expiresAt ?? Infinity) > now,
  );
  return SEPARATED.flatMap((isolation) => {
    const offers = offersOf(state, isolation);
    const lacks = (grant: Grant): boolean => neededBy(grant) === isolation && !offers.some((one) => serves(one, grant));
    const count = tokens.filter(({ grants = [] }) => grants.some(lacks)).length;
    if (count === 0) return [];
    const where = offers.length === 0 ? '' : ' for their projects and pools';
    const detail = `the jobs of teams (${formatCount(count, 'token')}) need the isolation "${isolation}", and no runner or pool offers it${where}: set it up on a machine, see docs/operations/isolation-setup.md`;
    return [{ code: 'noMachineForTeams', detail }];
  });
}

/** A job that chooses no isolation gets a sandbox, unless it may be a plain process. */
function neededBy({ scopes, isolation = SEPARATED }: Grant): Isolation | null {
  if (!scopes.includes('jobs:write') || isolation.includes('process')) return null;
  return SEPARATED.find((one) => isolation.includes(one)) ?? null;
}

/** Without duplicates, since thousands of workers may be alike. */
function offersOf({ runners, pools }: ClusterState, isolation: Isolation): readonly Offer[] {
  const machines = [
    ...[...runners.values()].filter(({ state }) => state !== 'lost'),
    ...poolsServing(pools.values(), undefined).map((pool) => ({ ...declaredBy(pool), worker: pool.settings })),
  ];
  const offers = machines
    .filter(({ labels }) => labels[isolationLabel(isolation)] === OFFERED)
    .map(({ labels, worker }) => ({ pool: labels[POOL_LABEL], projects: worker?.projects }));
  return [...new Map(offers.map((offer) => [JSON.stringify(offer), offer])).values()];
}

/** Both sides may have patterns. One common project is enough. */
function serves({ pool, projects }: Offer, grant: Grant): boolean {
  if (grant.pools !== undefined && (pool === undefined || !grant.pools.includes(pool))) return false;
  if (projects === undefined) return true;
  return grant.projects.some((one) => isAmong(projects, one)) || projects.some((one) => isAmong(grant.projects, one));
}
