import { workerIdOf } from '../../access/worker-credential.ts';
import {
  isAnyJobId,
  isCount,
  isId,
  isIncarnation,
  isName,
  isNodeId,
  isPositive,
  isTokenId,
  listOf,
  optional,
  orNull,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { POOL_LABEL, type WorkerRunner } from '../../matching/worker.ts';
import { RUNNER_LABEL } from '../../resources/constraint.ts';
import type { Resources } from '../../resources/resources.ts';
import { isLabels, isResources } from '../admission/field-checks.ts';
import { awaitsWorker, bindWorker, hostsWorker, machinesOf, noteJoined, workerTermsOf } from '../cluster/machines.ts';
import { countWorkers } from '../cluster/removal.ts';
import { type CommandResult, DONE } from '../tables/change-set.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';
import { putRegistration } from './runners.ts';

/** A worker is admitted once, which gives it a credential, and registers whenever it connects. */

/**
 * Stores the credential of one worker. A member proposes this after it has checked the token of a pool, and may repeat
 * it.
 */
export const admitWorker = defineLogCommand({
  kind: 'admitWorker',
  fields: {
    token: isTokenId,
    /** The hash of the worker's own token, from which the worker's id is derived. */
    hash: isId,
    name: isName,
    /** The addresses of the worker's machine, by which the machine is recognised if the cluster manages the pool. */
    addresses: optional(listOf(LIMITS.machineAddresses, isName)),
  },
  feature: 'workers',
  scope: null,
  system: 'may',
  // The entry goes to the chain `activity`, because pools that scale all day would push entries out of `settings`.
  audit: ({ token, hash }) => ({
    action: 'admitWorker',
    kind: 'runner',
    objects: [workerIdOf(hash)],
    effect: 'createOnly',
    chain: 'activity',
    principal: `workerToken:${token}`,
  }),
  apply(changes, command) {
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
    const matching = isManaged ? machinesOf(state, pool).filter((candidate) => hostsWorker(candidate, command)) : [];
    const machine = matching.find(awaitsWorker);
    // A machine admits only one worker. The pool would not see the jobs of a second one, and would stop the machine as
    // idle.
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
    if (machine !== undefined) bindWorker(changes, machine, id);
    countWorkers(changes, token, { used: 1, present: 1 });
    return DONE;
  },
});

/**
 * Stores the credential of a machine's only worker. A member proposes this after it has checked the token of the
 * machine, and may repeat it.
 */
export const admitMachine = defineLogCommand({
  kind: 'admitMachine',
  fields: {
    machine: isId,
    /** The hash of the worker's own token, from which the worker's id is derived. */
    hash: isId,
    name: isName,
  },
  feature: 'pools',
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
  apply(changes, { machine: machineName, hash, name }) {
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
    bindWorker(changes, machine, id);
    return DONE;
  },
});

/**
 * Records that a worker has connected from another data folder or boot (`WorkerCredentialRecord.place`). This is a
 * compare-and-set, so if there are several copies of the worker, only the first succeeds.
 */
export const moveWorker = defineLogCommand({
  kind: 'moveWorker',
  fields: {
    runner: isNodeId,
    /** The place that the member has found in the record. */
    from: orNull(isId),
    to: isId,
  },
  feature: 'workerPlaces',
  scope: null,
  system: 'may',
  apply(changes, { runner: id, from, to }) {
    const { workerCredentials } = changes.state;
    const credential = workerCredentials.get(id);
    if (credential === undefined) return refuse('unauthenticated', `the worker ${id} was removed`);
    if (credential.place === to) return DONE;
    if ((credential.place ?? null) !== from)
      return refuse('conflict', `another copy of the data folder of the worker ${id} has connected first`);
    changes.put(workerCredentials, id, { ...credential, place: to });
    return DONE;
  },
});

/** The longest remaining time of a worker, ten years. An end beyond the range of dates could not be shown. */
const LONGEST_MS = 10 * 365 * 24 * 60 * 60 * 1000;

/**
 * Registers a worker as a runner. The member that has the worker's session proposes this after it has checked the
 * credential. All values are the worker's own claims, which `apply` checks. A worker stops accepting jobs with
 * `stopRunner`, and ends with `leaveRunner`.
 */
export const registerWorker = defineLogCommand({
  kind: 'registerWorker',
  fields: {
    runner: isNodeId,
    incarnation: isIncarnation,
    total: isResources,
    /** The worker's labels. `pool` and `runner.id` are added, and other values for these two are refused. */
    labels: isLabels,
    /** The jobs whose attempts ended at an earlier incarnation, as in `registerRunner`. */
    ended: optional(listOf(LIMITS.runnerAttempts, isAnyJobId)),
    /**
     * The time without contact after which the worker has stopped its jobs. By default the leader's configuration
     * decides.
     */
    lostAfterMs: optional(isPositive),
    /**
     * The time until the worker's machine ends, if it is known. It is relative because the worker's clock may be wrong.
     */
    remainingMs: optional(isCount),
    /**
     * The number of further attempts after which the worker ends, if there is a limit. Registering again never raises
     * what is left.
     */
    maxJobs: optional(isPositive),
  },
  feature: 'workers',
  scope: null,
  system: 'may',
  apply(changes, command): CommandResult {
    const { state, now } = changes;
    const { runner: id, incarnation, remainingMs, maxJobs } = command;
    const credential = state.workerCredentials.get(id);
    const terms = credential && workerTermsOf(state, credential);
    if (credential === undefined || terms === undefined) {
      return refuse('unauthenticated', `the worker ${id} has left, was lost for too long, or its token was revoked`);
    }
    const { pool, projects } = terms;
    const given = { [POOL_LABEL]: pool, [RUNNER_LABEL]: id };
    const refusal = refuseClaimedLabels(command.labels, given) ?? refuseOffer(command);
    if (refusal !== null) return refusal;
    const known = state.runners.get(id);
    const held = state.allocations.get(id)?.jobs.size ?? 0;
    const jobsLeft = Math.min(known?.worker?.jobsLeft ?? Infinity, held + (maxJobs ?? Infinity));
    const worker: WorkerRunner = {
      name: credential.name,
      pool,
      ...(projects && { projects }),
      ...(credential.token !== undefined && { token: credential.token }),
      ...(credential.machine !== undefined && { machine: credential.machine }),
      ...(known?.state === 'draining' && known.worker?.drainedByPool && { drainedByPool: true }),
      ...(remainingMs !== undefined && { endsAt: now.at + Math.min(remainingMs, LONGEST_MS) }),
      ...(jobsLeft !== Infinity && { jobsLeft }),
    };
    // A worker that reconnects while it stops must not get jobs, so it stays marked as stopped.
    const stopped = known?.incarnation === incarnation ? known.stopped : undefined;
    if (credential.expiresAt !== null) changes.put(state.workerCredentials, id, { ...credential, expiresAt: null });
    putRegistration(
      changes,
      { ...command, labels: { ...command.labels, ...given } },
      { worker, ...(stopped && { stopped }), ...(jobsLeft === 0 && { state: 'draining' }) },
    );
    if (credential.machine !== undefined) noteJoined(changes, credential.machine);
    return DONE;
  },
});
export type RegisterWorkerCommand = CommandOf<typeof registerWorker>;

function refuseClaimedLabels(labels: RegisterWorkerCommand['labels'], given: Record<string, string>): Refusal | null {
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(labels, name) || labels[name] === value) continue;
    return refuse('forbidden', `a worker cannot set the label "${name}": its credential makes it ${value}`, 'labels');
  }
  return null;
}

/** What a worker says about its machine. */
interface WorkerOffer {
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  readonly lostAfterMs?: number;
}

/** Refuses amounts that no machine has. Such values would distort all shares, or fill the memory of the members. */
function refuseOffer({ total, labels, lostAfterMs = 0 }: WorkerOffer): Refusal | null {
  const custom = Object.entries(total.custom);
  const amounts = [
    ['processors', total.cpuMilli / 1000, 'workerUnits'],
    ['GPUs', total.gpu, 'workerUnits'],
    ['bytes of memory', total.memoryBytes, 'workerMemoryBytes'],
    ['bytes of disk', total.diskBytes, 'workerDiskBytes'],
    [
      'units of a custom resource',
      custom.reduce((most, [, milli]) => Math.max(most, milli / 1000), 0),
      'workerCustomUnits',
    ],
    [
      'characters of labels and names of resources',
      countCharacters(labels) + countCharacters(total.custom),
      'workerOfferLength',
    ],
    ['milliseconds until it counts as lost', lostAfterMs, 'lostWorkerKeptMs'],
  ] as const;
  for (const [what, amount, limit] of amounts) {
    if (amount <= LIMITS[limit]) continue;
    return refuse('tooLarge', `the worker has ${amount} ${what}; the maximum is ${LIMITS[limit]} (${limit})`);
  }
  return null;
}

function countCharacters(record: Readonly<Record<string, string | number>>): number {
  return Object.entries(record).reduce((sum, [name, value]) => sum + name.length + String(value).length + 1, 0);
}
