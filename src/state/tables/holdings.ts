import type { LimitName } from '../../base/limits.ts';
import { Shares } from '../../base/shares.ts';

const SHARED = [
  'liveJobs',
  'idempotencyKeys',
  'groups',
  'schedules',
  'secrets',
  'contentNames',
  'allContentParts',
  'invocations',
  'recordedTestRuns',
  'pipelines',
  'pipelineCounters',
  'runningPipelines',
  'pipelineSecretBytes',
  'allPipelineSettingsLength',
  'tokens',
  'exchangedTokens',
  'cacheDiscards',
  'repositories',
  'allRepositoryRefs',
  'allDeployments',
  'allAlerts',
] as const satisfies readonly LimitName[];

/** The limits of the replicated state that all projects share. */
export type StateLimit = (typeof SHARED)[number];

/** How much each project holds of each shared limit. It is derived from the records. */
export type ProjectHoldings = Readonly<Record<StateLimit, Shares>>;

export function noHoldings(): ProjectHoldings {
  return Object.fromEntries(SHARED.map((limit) => [limit, new Shares()])) as ProjectHoldings;
}

/** How the records of a table count towards a limit. */
export interface LimitCounting<Value> {
  readonly limit: StateLimit;
  /** Returns the project for which a record counts, or null if it does not count. */
  projectOf(value: Value): string | null;
  /** Returns the amount that a record counts for. The default is 1. */
  amountOf?(value: Value): number;
}

/** Counts the change of a record. `before` is null for a new record, and `after` for a removed one. */
export function countRecord<Value>(
  holdings: ProjectHoldings,
  countings: readonly LimitCounting<Value>[],
  before: Value | null,
  after: Value | null,
): void {
  for (const counting of countings) {
    const [from, to] = [before, after].map((value) => (value === null ? null : counting.projectOf(value)));
    const freed = amountOf(counting, before);
    const taken = amountOf(counting, after);
    if (from === to && freed === taken) continue;
    if (typeof from === 'string') holdings[counting.limit].add(from, -freed);
    if (typeof to === 'string') holdings[counting.limit].add(to, taken);
  }
}

function amountOf<Value>(counting: LimitCounting<Value>, value: Value | null): number {
  return value === null ? 0 : (counting.amountOf?.(value) ?? 1);
}
