import type { Timestamp } from '../../base/time.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, isPositive, isTime } from '../checks/checks.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { DONE } from '../checks/command-result.ts';
import { permitDelegation } from '../access/permissions.ts';
import { refuseWhileRotating } from '../keys/rotation.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CreateJoinTokenCommand {
  readonly kind: 'createJoinToken';
  readonly id: TokenId;
  /** SHA-256 of the secret part, hex. */
  readonly hash: string;
  /** Nodes that may join with it. */
  readonly uses: number;
  readonly expiresAt: Timestamp;
}

export const createJoinToken: CommandDefinition<CreateJoinTokenCommand> = {
  kind: 'createJoinToken',
  isValid: fieldsOf<CreateJoinTokenCommand>({ id: isId, hash: isId, uses: isPositive, expiresAt: isTime }),
  scope: 'cluster:write',
  system: 'founding',
  audit: ({ id }) => ({ action: 'createJoinToken', kind: 'joinToken', objects: [id] }),
  apply(changes, { id, hash, uses, expiresAt }, caller) {
    const { joinTokens } = changes.state;
    const isLimited = clusterHas(changes.state, 'joinTokenEndsWithCreator');
    const refusal =
      (isLimited ? permitDelegation(caller, { scopes: [], expiresAt }) : null) ?? refuseWhileRotating(changes.state);
    if (refusal !== null) return refusal;
    const known = joinTokens.get(id);
    if (known !== undefined)
      return known.hash === hash ? DONE : refuse('conflict', 'the id of the token is already in use');
    if (uses > LIMITS.joinTokenUses)
      return refuse('tooLarge', `a join token can have at most ${LIMITS.joinTokenUses} uses (joinTokenUses)`, 'uses');
    if (joinTokens.size >= LIMITS.tokens) {
      return refuse('tooManyRequests', `the cluster has ${LIMITS.tokens} join tokens (tokens)`);
    }
    const origin = isLimited && caller.kind === 'token' && caller.token !== null ? { createdWith: caller.token } : {};
    changes.put(joinTokens, id, { id, hash, uses, usedBy: [], ...origin, expiresAt });
    return DONE;
  },
};
