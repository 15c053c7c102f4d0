// This file computes how full the limits are that fill up over time, and when to warn. `apply` does not use it.
import { type FillingLimit, LIMIT_GUIDE } from '../../base/limit-guide.ts';
import type { LimitName } from '../../base/limits.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import { NOTHING_STORED } from '../../projects/stored-bytes.ts';
import { hooksOf, type LayerHooks } from '../tables/layer-hooks.ts';
import { limitOf } from '../tables/limit-of.ts';
import type { ClusterState } from '../tables/state.ts';

/** How much of a limit is used. */
export interface LimitFill {
  readonly used: number;
  readonly max: number;
}

export interface LimitUse extends LimitFill {
  readonly limit: FillingLimit;
  /** The project that the limit applies to, or null for a limit of the cluster or of a member. */
  readonly project: string | null;
}

/** The content that cannot be evicted, in bytes. */
export interface KeptContent {
  /**
   * The bytes of each top-level project, counting one copy of each blob. `max` is the project's share, and infinite if
   * it has none.
   */
  readonly shares: ReadonlyMap<string, LimitFill>;
  /** The bytes in the inputs of jobs and schedules, for each project that has any. */
  readonly inputs: ReadonlyMap<string, number>;
  /**
   * The unevictable bytes that this member holds, and its capacity. With a bucket, these are the unevictable bytes of
   * the whole cluster and the space of the bucket.
   */
  readonly store: LimitFill;
}

/**
 * The values that are not in the replicated state. A value is null if this member does not know it now, and its limits
 * are then left out.
 */
export interface Measurements {
  readonly content: KeptContent | null;
  /** The used and the maximum size of the heap, in bytes. */
  readonly heap: LimitFill | null;
  readonly finalJobs: number | null;
}

/** The fraction of a limit at which a warning begins. deploy/monitoring/alerts.yml has the same values. */
const WARNING_PARTS = {
  refuses: 0.8,
  /**
   * Such a limit does no harm until it is reached. The value is below 1 because expiry keeps a full table slightly
   * under it.
   */
  cutsHistory: 0.99,
} as const;

type CountedLimit = Exclude<FillingLimit & LimitName, 'blobSpaceBytes' | 'finalJobs'>;

const CORE_COUNTS: LayerHooks['limitUses'] = {
  liveJobs: ({ holdings }) => holdings.liveJobs.total,
  idempotencyKeys: ({ holdings }) => holdings.idempotencyKeys.total,
  groups: ({ holdings }) => holdings.groups.total,
  schedules: ({ holdings }) => holdings.schedules.total,
  secrets: ({ holdings }) => holdings.secrets.total,
  // Only lasting content counts towards these two limits, because other content is evicted before a limit is reached.
  contentNames: ({ names }) => names.lasting.contentNames,
  allContentParts: ({ names }) => names.lasting.allContentParts,
  // The limit applies to tokens and join tokens separately, so the larger count is reported.
  tokens: ({ holdings, joinTokens }) => Math.max(holdings.tokens.total, joinTokens.size),
  exchangedTokens: ({ holdings }) => holdings.exchangedTokens.total,
  workers: ({ workerCredentials }) => workerCredentials.size,
  machines: ({ machines }) => machines.size,
  hostedRunners: ({ runners }) => runners.values().reduce((sum, { hosted }) => sum + Number(hosted !== undefined), 0),
  members: ({ nodes }) => nodes.size,
  pools: ({ pools }) => pools.size,
  queues: ({ queues }) => queues.size,
  projects: ({ projects }) => projects.size,
  identityProviders: ({ identityProviders }) => identityProviders.size,
};

/**
 * Returns the use of all limits that fill up over time. The cost grows with the number of projects and runners, but not
 * with the history.
 */
export function limitUses(state: ClusterState, { content, heap, finalJobs }: Measurements): readonly LimitUse[] {
  const counts = [CORE_COUNTS, ...hooksOf(state).map((layer) => layer.limitUses)];
  const uses = counts.flatMap((some = {}) =>
    Object.entries(some).map(([name, count]): LimitUse => {
      const limit = name as CountedLimit;
      return { limit, project: null, used: count(state), max: limitOf(state, limit) };
    }),
  );
  if (finalJobs !== null)
    uses.push({ limit: 'finalJobs', project: null, used: finalJobs, max: limitOf(state, 'finalJobs') });
  if (heap !== null) uses.push({ limit: 'heap', project: null, ...heap });
  const store = state.buckets.size === 0 ? 'store' : 'bucket';
  if (content !== null) uses.push({ limit: store, project: null, ...content.store });
  return [...uses, ...shareUses(content?.shares ?? new Map()), ...quotaUses(state, content?.inputs ?? new Map())];
}

export function needsWarning({ limit, used, max }: LimitUse): boolean {
  return used >= max * WARNING_PARTS[LIMIT_GUIDE[limit].effect];
}

/** Sorts the limits with a warning first, and then the fullest. */
export function byUrgency(a: LimitUse, b: LimitUse): number {
  return Number(needsWarning(b)) - Number(needsWarning(a)) || usedPart(b) - usedPart(a);
}

/** Returns the used fraction of a limit. A limit of 0 counts as full. */
export function usedPart({ used, max }: LimitFill): number {
  return max === 0 ? 1 : used / max;
}

function* shareUses(shares: KeptContent['shares']): Generator<LimitUse> {
  for (const [project, fill] of shares) if (fill.max !== Infinity) yield { limit: 'blobSpaceBytes', project, ...fill };
}

function* quotaUses(state: ClusterState, ownInputs: KeptContent['inputs']): Generator<LimitUse> {
  const inputs = withProjectsBelow(ownInputs);
  for (const [project, { limits }] of state.projects) {
    const { files, logs } = state.storedBytes.get(project) ?? NOTHING_STORED;
    // Named content counts only if it is lasting, because the rest is evicted before the limit is reached.
    const used = files + state.names.lasting.bytes.of(project) + (inputs.get(project) ?? 0);
    if (limits.storageBytes !== null) yield { limit: 'storage', project, used, max: limits.storageBytes };
    if (limits.logBytes !== null) yield { limit: 'logs', project, used: logs, max: limits.logBytes };
  }
}

function withProjectsBelow(amounts: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const [project, amount] of amounts) {
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      sums.set(name, (sums.get(name) ?? 0) + amount);
    }
  }
  return sums;
}
