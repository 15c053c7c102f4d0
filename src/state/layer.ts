// What a layer needs to add tables and log commands to the replicated state.
import type { CommandsOfLayer } from './commands/command.ts';
import type { ContentRules, LayerHooks, SealedRules } from './tables/layer-hooks.ts';
import type { RecordsOf } from './tables/tables.ts';

export { ownerFor, permitWithAccess, toPrincipal } from './access/delegation.ts';
export { type JobCaller, ONLY_OWN_CHILDREN_REFUSAL, permit } from './access/permissions.ts';
export { projectsOfGroup } from './access/projects.ts';
export { refuseLoginAsOwner } from './access/tokens.ts';
export { isSpec } from './admission/field-checks.ts';
export { type LimitedJob, limitedRightsOf } from './admission/limited-jobs.ts';
export { PRIVILEGED_BY_SERVER } from './admission/privileged-jobs.ts';
export { refuseMoreJobs, refuseOverShare } from './admission/quotas.ts';
export { type AuditedCommand, type CommandOf, defineLogCommand, contentKeptBySpec } from './commands/definition.ts';
export { permitOwnGroup } from './commands/groups.ts';
export { refuseNamesOverLimits } from './commands/names.ts';
export { isSealed } from './commands/secrets.ts';
export { submit, submitAs } from './commands/submit.ts';
export { recordsWithLostContent } from './content/drop-lost.ts';
export { cancelWithChildren } from './jobs/follow-ups.ts';
export { isIdempotency, knownRequest, noteRequest, repeatedRequest } from './jobs/idempotency.ts';
export { taintWithAncestors } from './jobs/reusable-parents.ts';
export { DONE } from './tables/change-set.ts';
export type { LimitCounting } from './tables/holdings.ts';
export { hashPrefixTerm, LIST_INDEXES, type IndexRules } from './tables/index-rules.ts';
export { ownerOfGroup, type PreparedChange, type TokenUse } from './tables/layer-hooks.ts';
export { ProjectTable } from './tables/project-table.ts';
export type { IndexSelection } from './tables/record-index.ts';
export { hasSparedMembers } from './tables/cancelled-members.ts';
export { followUpKey } from './tables/records.ts';
export { Table } from './tables/table.ts';

/** The part of a layer that belongs to the replicated state: its tables, its log commands and its hooks. */
export interface StateLayer extends LayerHooks, CommandsOfLayer {}

/** Declares the state of a layer. The type checker then requires the rules that backups and key rotation need. */
export function defineStateLayer<OwnTables extends object>(
  layer: StateLayer & {
    readonly Tables: new () => OwnTables;
    readonly content: NoInfer<ContentRules<RecordsOf<OwnTables>>>;
    readonly sealed: NoInfer<SealedRules<OwnTables>>;
  },
): StateLayer {
  return layer;
}
