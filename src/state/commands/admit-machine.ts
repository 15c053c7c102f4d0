import { workerIdOf } from '../../access/worker-credential.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, isName } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { awaitsWorker, tie } from '../cluster/machines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a member that has checked the token of a machine: stores the credential of its only worker. It may be repeated. */
export interface AdmitMachineCommand {
  readonly kind: 'admitMachine';
  readonly machine: string;
  /** As in `admitWorker`. */
  readonly hash: string;
  readonly name: string;
}

export const admitMachine: CommandDefinition<AdmitMachineCommand> = {
  kind: 'admitMachine',
  feature: 'pools',
  isValid: fieldsOf<AdmitMachineCommand>({ machine: isId, hash: isId, name: isName }),
  scope: null,
  system: 'may',
  audit: ({ machine, hash }) => ({
    action: 'admitWorker',
    kind: 'runner',
    objects: [workerIdOf(hash)],
    effect: 'createOnly',
    chain: 'activity',
    principal: `machine:${machine}`,
  }),
  apply: admit,
};

function admit(changes: ChangeSet, { machine: machineName, hash, name }: AdmitMachineCommand): CommandResult {
  const { machines, pools, workerCredentials, runners } = changes.state;
  const { at } = changes.now;
  const machine = machines.get(machineName);
  const pool = machine && pools.get(machine.pool);
  if (machine === undefined || pool === undefined || machine.state === 'stopping')
    return refuse('unauthenticated', `the machine ${machineName} was removed from its pool`);
  const id = workerIdOf(hash);
  const known = workerCredentials.get(id);
  if (known?.hash === hash && known.machine === machineName) return { ok: true, existed: true };
  if (known !== undefined || runners.has(id))
    return refuse('conflict', `the worker ${id} is registered with another token: start it with a new data folder`);
  if (!awaitsWorker(machine)) return refuse('tokenUsedUp', `the machine ${machineName} already has a worker`);
  if (at >= machine.requestedAt + pool.settings.startTimeoutMs)
    return refuse('tokenExpired', `the machine ${machineName} did not join within the startTimeout of its pool`);
  if (workerCredentials.size >= LIMITS.workers)
    return refuse('tooManyRequests', `the cluster has ${LIMITS.workers} workers (workers)`);
  changes.put(workerCredentials, id, { hash, name, expiresAt: at + LIMITS.lostWorkerKeptMs });
  tie(changes, machine, id);
  return DONE;
}
