import { workerIdOf } from '../../access/worker-credential.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, isName, listOf, optional } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { awaitsWorker, isOn, machinesOf, tie } from '../cluster/machines.ts';
import { countWorkers } from '../cluster/workers.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a member that has checked the token of a pool: stores the credential of one worker. It may be repeated. */
export interface AdmitWorkerCommand {
  readonly kind: 'admitWorker';
  readonly token: TokenId;
  /** Of the worker's own token. Its id follows from this. */
  readonly hash: string;
  readonly name: string;
  /** Those of its machine, by which that is recognised if the cluster manages the pool. */
  readonly addresses?: readonly string[];
}

export const admitWorker: CommandDefinition<AdmitWorkerCommand> = {
  kind: 'admitWorker',
  feature: 'workers',
  isValid: fieldsOf<AdmitWorkerCommand>({
    token: isId,
    hash: isId,
    name: isName,
    addresses: optional(listOf(LIMITS.machineAddresses, isName)),
  }),
  scope: null,
  system: 'may',
  // Pools that grow and shrink all day must not push entries out of the chain of settings.
  audit: ({ token, hash }) => ({
    action: 'admitWorker',
    kind: 'runner',
    objects: [workerIdOf(hash)],
    effect: 'createOnly',
    chain: 'activity',
    principal: `workerToken:${token}`,
  }),
  apply: admit,
};

function admit(changes: ChangeSet, command: AdmitWorkerCommand): CommandResult {
  const { token: tokenId, hash, name, addresses } = command;
  const { state, now } = changes;
  const { tokens, workerCredentials, runners } = state;
  const token = tokens.get(tokenId);
  if (token?.workers === undefined) return refuse('unauthenticated', 'the token is not known to this cluster');
  const { pool, uses = Infinity, used } = token.workers;
  const id = workerIdOf(hash);
  const known = workerCredentials.get(id);
  if (known !== undefined || runners.has(id)) {
    const owner = known?.hash === hash && known.token !== undefined ? tokens.get(known.token) : undefined;
    if (owner !== undefined && (owner.firstId ?? owner.id) === (token.firstId ?? token.id)) {
      return { ok: true, existed: true };
    }
    return refuse('conflict', `the worker ${id} is registered with another token: start it with a new data folder`);
  }
  if (token.expiresAt !== null && token.expiresAt <= now.at) return refuse('tokenExpired', 'the token has expired');
  if (used >= uses) {
    const count = uses === 1 ? 'one worker' : `${uses} workers`;
    return refuse('tokenUsedUp', `the token of the pool ${pool} is used up: it was valid for ${count}`);
  }
  if (workerCredentials.size >= LIMITS.workers) {
    return refuse('tooManyRequests', `the cluster has ${LIMITS.workers} workers (workers)`);
  }
  const isManaged = state.pools.has(pool);
  const matching = isManaged ? machinesOf(state, pool).filter((one) => isOn(one, command)) : [];
  const machine = matching.find(awaitsWorker);
  // Its jobs would end with that machine, which would count as idle.
  if (machine === undefined && matching[0] !== undefined)
    return refuse(
      'wrongState',
      `the machine ${matching[0].name} has this name or address, and admits no further worker`,
    );
  const expiresAt = now.at + LIMITS.lostWorkerKeptMs;
  changes.put(workerCredentials, id, {
    hash,
    name,
    token: tokenId,
    expiresAt,
    ...(isManaged && addresses && { addresses }),
  });
  if (machine !== undefined) tie(changes, machine, id);
  countWorkers(changes, token, { used: 1, present: 1 });
  return DONE;
}
