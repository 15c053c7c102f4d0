import type { AuditChain } from '../access/audit/entry.ts';
import type { Principal } from '../access/auth.ts';
import { PROJECT_SCOPES, type Scope } from '../access/grants.ts';
import type { Caller } from './access/permissions.ts';
import type { Command } from './commands/command.ts';
import type { AuditedCommand, CommandDefinition } from './commands/definition.ts';
import type { AuditedPrincipal } from './tables/audit-trail.ts';
import type { ChangeSet, CommandResult } from './tables/change-set.ts';
import { clusterHas } from './tables/cluster-level.ts';
import type { ClusterState } from './tables/state.ts';

/** The number of characters of an address that are kept. No valid address is longer. */
const ADDRESS_LENGTH = 128;

/** Returns the principal of a proposal, as the audit log names it. */
export function auditedPrincipal(caller: Caller, { address }: Principal): AuditedPrincipal {
  return {
    principal: caller.id,
    token: tokenOf(caller),
    // A malformed proposal in the log may have any value as its address.
    address: typeof address === 'string' ? address.slice(0, ADDRESS_LENGTH) : null,
  };
}

/**
 * Returns the token with which a caller acts. A job with access to its project acts with the token of its submitter.
 */
function tokenOf(caller: Caller): AuditedPrincipal['token'] {
  if (caller.kind === 'job') return caller.access?.state === 'granted' ? caller.access.submitter.token : null;
  return caller.kind === 'system' ? null : caller.token;
}

export interface DescribedCommand {
  readonly audited: AuditedCommand;
  readonly chain: AuditChain;
  readonly project: string | null;
}

/**
 * Returns what the audit log will record if the command changes something, or null if the command is not audited. Call
 * this before the command is applied, while the state still has the records that the command removes.
 */
export function describeCommand(
  state: ClusterState,
  { audit, projectsOf, scope }: CommandDefinition<Command>,
  command: Command,
  caller: Caller,
): DescribedCommand | null {
  const audited = audit?.(command, state) ?? null;
  if (audited === null || (caller.kind === 'system' && audited.principal === undefined)) return null;
  const { chain = chainOf(scope) } = audited;
  return { audited, chain, project: projectsOf?.(state, command)[0] ?? null };
}

/**
 * Returns the audit chain for commands with this scope. Tokens that are limited to projects must not be able to push
 * entries out of the chain of settings.
 */
function chainOf(scope: Scope | null): AuditChain {
  if (scope === 'secrets:write') return 'secrets';
  return (PROJECT_SCOPES as readonly (Scope | null)[]).includes(scope) ? 'activity' : 'settings';
}

/** Adds an applied command to the audit log, unless it was refused or found that its object already exists. */
export function noteCommand(
  { audit }: ChangeSet,
  by: AuditedPrincipal,
  { audited, chain, project }: DescribedCommand,
  result: CommandResult,
): void {
  const { action, kind, objects, count = objects.length, effect, principal } = audited;
  if (!result.ok || (result.existed === true && effect === 'createOnly')) return;
  const who = principal === undefined ? by : { ...by, principal };
  const [first] = objects;
  if (chain === 'activity' && first !== undefined && objects.length === 1) {
    // The cluster chooses the ids of the jobs of a batch that is sent under a key.
    const object = kind === 'job' && result.job !== undefined ? result.job : first;
    audit.noteOne(who, { action, kind, project }, object);
    return;
  }
  audit.note(chain, { ...who, action, kind, objects, through: null, count, project, refused: null });
}

/** Returns the principal to put into a proposal. Its address is included only once all members know that field. */
export function proposedPrincipal(state: ClusterState, principal: Principal): Principal {
  if (principal.address === undefined || clusterHas(state, 'auditLog')) return principal;
  const { address: _, ...known } = principal;
  return known;
}
