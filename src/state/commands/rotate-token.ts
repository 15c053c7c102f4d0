import { holderOf } from '../../access/auth.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { handOverCreated, withCreated } from '../access/created-tokens.ts';
import { refuseLogin } from '../access/login-tokens.ts';
import { type Caller, permitDelegation } from '../access/permissions.ts';
import { permitControl, refuseLastAdmin } from '../access/token-control.ts';
import { moveUses, usesOf } from '../access/token-uses.ts';
import { refuseWiderPriority } from '../admission/priority-scope.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { isId, isTime, optional, positiveUpTo } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Replaces a token by one with the same name and rights, which takes over what used it: docs/adr/0064-rotating-tokens.md. */
export interface RotateTokenCommand {
  readonly kind: 'rotateToken';
  readonly id: TokenId;
  readonly newId: TokenId;
  /** SHA-256 of the secret part of the new token, hex. */
  readonly hash: string;
  /** Of the new token. Absent: that of the old one. */
  readonly expiresAt?: Timestamp;
  /** How long the old token stays valid. Absent: it is revoked. */
  readonly graceMs?: number;
}

export const rotateToken: CommandDefinition<RotateTokenCommand> = {
  kind: 'rotateToken',
  feature: 'tokenRotation',
  isValid: fieldsOf<RotateTokenCommand>({
    id: isId,
    newId: isId,
    hash: isId,
    expiresAt: optional(isTime),
    graceMs: optional(positiveUpTo(LIMITS.tokenGraceMaxMs)),
  }),
  scope: 'tokens:write',
  system: 'mayNot',
  audit({ id, newId }, { tokens }) {
    const { name } = tokens.get(id) ?? {};
    return {
      action: 'rotateToken',
      kind: 'token',
      objects: [id, newId, ...(name === undefined ? [] : [name])],
      count: 1,
    };
  },
  apply: rotate,
};

function rotate(changes: ChangeSet, command: RotateTokenCommand, caller: Caller): CommandResult {
  const { state, now } = changes;
  const { tokens, joinTokens } = state;
  const { id, newId, hash, graceMs } = command;
  if (tokens.has(newId) || joinTokens.has(newId)) return refuse('conflict', 'the id of the token is already in use');
  const old = tokens.get(id);
  if (old === undefined) return refuse('notFound', `no token has the id ${id}`);
  if (old.workers?.uses !== undefined && graceMs !== undefined) {
    return refuse('notSupported', 'grace: two valid tokens would double the uses that are left', 'grace');
  }
  const { expiresAt = old.expiresAt } = command;
  const refusal =
    refuseRotation(changes, caller, old, expiresAt) ??
    (graceMs === undefined ? null : refuseOverShare(state, 'tokens', [holderOf(old), 1]));
  if (refusal !== null) return refusal;
  const { createdWith: _, firstId = id, ...same } = old;
  const createdWith = creatorOf(state, caller, old);
  handOverCreated(changes, new Set([id]), newId);
  changes.put(tokens, newId, { ...same, id: newId, hash, expiresAt, firstId, ...(createdWith && { createdWith }) });
  moveUses(changes, id, newId);
  const until = Math.min(old.expiresAt ?? Infinity, now.at + (graceMs ?? 0));
  const emptied = old.workers && { workers: { ...old.workers, present: 0 } };
  changes.put(tokens, id, until > now.at ? { ...old, ...emptied, createdWith: newId, expiresAt: until } : null);
  return DONE;
}

/** The caller receives the new token, so it must be able to create it. */
function refuseRotation(
  { state, now }: ChangeSet,
  caller: Caller,
  old: TokenRecord,
  expiresAt: Timestamp | null,
): Refusal | null {
  if (old.provider !== undefined) return refuse('notSupported', 'the token of a login cannot be rotated: log in again');
  if (expiresAt !== null && expiresAt <= now.at) {
    return refuse('invalidRequest', `ttl: the token ${old.id} has expired, so the new one needs a ttl`, 'ttl');
  }
  const { schedules, gitlabConnections } = usesOf(state, new Set([old.id]));
  return (
    (caller.kind === 'token' ? permitControl(caller, old) : null) ??
    permitDelegation(caller, { scopes: [], expiresAt }) ??
    refuseWiderPriority(state, caller, old.grants) ??
    (schedules.length + gitlabConnections.length === 0 ? null : refuseLogin(state, caller)) ??
    (expiresAt === null ? null : refuseLastAdmin(state, new Set([old.id])))
  );
}

/** The caller, so that revoking what it created includes the new token, unless that would make the token its own creator. */
function creatorOf(state: ClusterState, caller: Caller, old: TokenRecord): TokenId | undefined {
  const own = caller.kind === 'token' ? caller.token : null;
  return own === null || withCreated(state, [old.id], null).has(own) ? old.createdWith : own;
}
