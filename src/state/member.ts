// What only a member needs of the state: to load it, to apply the log, and to prepare its own commands.
export { rightsOfJob } from './access/permissions.ts';
export { permitControl, usesOf, withCreatedTokens } from './access/tokens.ts';
export { capacityFor } from './admission/capacity-for.ts';
export { byUrgency, limitUses } from './admission/limit-uses.ts';
export { withoutPoolConstraint } from './admission/limited-jobs.ts';
export { withoutPartsOfTrust } from './admission/verified-refs.ts';
export { isUnprotectedJob } from './admission/protected-refs.ts';
export { apply, type ProposalResults } from './apply.ts';
export { proposedPrincipal } from './audit-command.ts';
export { isKeyNeeded, keysOf, sealedTexts, sealedTagOf } from './cluster/keys.ts';
export { hostsWorker, spellAsPool, workerTermsOf } from './cluster/machines.ts';
export { membersWithEngine, urlsInUse, withPlatform, workerUrlsOf } from './cluster/pool-members.ts';
export {
  decodeContent,
  decodeEntry,
  decodeRecord,
  encodeEntry,
  encodeProposal,
  encodeRecord,
  packEntry,
  type RecordFormat,
} from './codec.ts';
export { type AssignCommand, type EndedCommand, type StartedCommand, toStoredEnd } from './commands/attempts.ts';
export { type AuditedAccess, ACCESSES_MAX } from './commands/audit.ts';
export type { DependencyOutcome } from './commands/cancel-and-retry.ts';
export { SET_BACK_FROM_MS, WAITS_PER_COMMAND } from './commands/clock.ts';
export { memoryAfterRaise } from './commands/cluster.ts';
export { definitionOf, neededLevel } from './commands/command.ts';
export type { ResealCommand, RotationStep } from './commands/key-rotation.ts';
export { type ArchiveLogsCommand, type KeepLogCommand, LOGS_PER_ARCHIVE } from './commands/logs.ts';
export type { MachineChange } from './commands/machines.ts';
export { findJoinToken, refuseMember } from './commands/members.ts';
export { refusePool, type SetPoolManagerCommand } from './commands/pools.ts';
export { RELEASES_PER_COMMAND, STILL_MOVING } from './commands/bucket.ts';
export { DELETED_TREES_MAX, JOBS_PER_PURGE, purgedJob } from './commands/purge.ts';
export type { LoseRunnerCommand } from './commands/runners.ts';
export { startBuffered } from './commands/schedule-firings.ts';
export { countUnfinished } from './commands/schedules.ts';
export { contentOf, inputsOf } from './content/content-of.ts';
export { type Detached, detachOriginal, type RestoreTerms } from './content/detach-original.ts';
export { dropLost, type Dropped } from './content/drop-lost.ts';
export { manifestOf, restoredWith } from './images/replaced-images.ts';
export { findUnusedImage, unrecordedMs, type UnusedReason } from './images/unused-images.ts';
export { idempotencyKey } from './jobs/idempotency.ts';
export { secretsVersionOf } from './jobs/result-keys.ts';
export { secretsOf } from './tables/secrets.ts';
export { LOST_PER_COMMAND } from './jobs/lost-attempts.ts';
export { finishLoading, loadRecord } from './loading.ts';
export { PrincipalReader } from './principal-reader.ts';
export type { BatchKey } from './proposal.ts';
export { auditKey } from './tables/audit-trail.ts';
export { ChangeSet } from './tables/change-set.ts';
export { hooksOf } from './tables/layer-hooks.ts';
export { type ListedRecord, newestRecords } from './tables/newest-records.ts';
export type { FullName, NameAtLevel } from './tables/project-table.ts';
export { nextDue, queuedByQueue, schedulesDue } from './tables/queries.ts';
export {
  type ClusterRecord,
  copiedLogKey,
  type DesiredRole,
  type KeysRecord,
  logKey,
  type LogLocationRecord,
  type NodeRecord,
  type WorkerCredentialRecord,
} from './tables/records.ts';
export { FINAL_JOB_PREFIX, TABLE_PREFIXES } from './tables/table-names.ts';
export { type StateRecord, type StateTable, Tables } from './tables/tables.ts';
