// The records of the replicated state, and the functions that read it.
export { type Caller, identify, mayIn } from './access/permissions.ts';
export { findNamed } from './access/projects.ts';
export type { TokenUses } from './access/tokens.ts';
export { type Capacity, mayGrow, type PlatformCapacity, roomInPools } from './admission/capacity-for.ts';
export { isAttemptEnd } from './admission/field-checks.ts';
export { type LimitFill, type KeptContent, type LimitUse, needsWarning, usedPart } from './admission/limit-uses.ts';
export { limitJob } from './admission/limited-jobs.ts';
export { demandOverLimit, someRunnerCouldRun } from './admission/planning.ts';
export { sizesOfName, storageOf } from './admission/quotas.ts';
export type { ChangeEvent } from './apply.ts';
export { activeBackupSchedule, lastBackupsOf } from './cluster/backups.ts';
export { bucketOf, previousBucketOf, journalOf, refuseOtherBucket, writableBucket } from './cluster/bucket.ts';
export { machinesOf } from './cluster/machines.ts';
export type { KeptByCommand } from './commands/definition.ts';
export type { NewName } from './commands/names.ts';
export { imageExpiryOf } from './images/unused-images.ts';
export type { ArchivedLog, Command, Idempotency } from './proposal.ts';
export type { ChangeSet, CommandResult } from './tables/change-set.ts';
export { SINGLE_TERM, idEndTerm } from './tables/index-rules.ts';
export { refuseDeletion, requiresVerifiedRefs, type RestoreReport } from './tables/layer-hooks.ts';
export type { LayerEvents, ValuesOf } from './tables/layer-types.ts';
export { limitOf } from './tables/limit-of.ts';
export {
  narrowToTerms,
  narrowToHashPrefix,
  type RecordListing,
  matchesId,
  narrowToSimilarId,
} from './tables/newest-records.ts';
export { nameAtLevel } from './tables/project-table.ts';
export {
  countsByState,
  freeOf,
  jobsOnRunner,
  jobTotals,
  liveJobsOn,
  memoryRuleOf,
  usesDeclaredSizes,
  oldestQueued,
} from './tables/queries.ts';
export type { CacheDiscardRecord, RunnerRecord, TokenRecord } from './tables/records.ts';
export { isReplaced } from './tables/replaced-results.ts';
export { type Allocation, ClusterState, isLive, projectSettingsOf, queueSettingsOf } from './tables/state.ts';
