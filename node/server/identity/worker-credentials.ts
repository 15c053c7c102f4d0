import { createHmac, timingSafeEqual } from 'node:crypto';
import { SYSTEM } from '../../../src/access/auth.ts';
import { parseWorkerCredential, workerIdOf } from '../../../src/access/worker-credential.ts';
import type { AdmittedWorker } from '../../../src/api/endpoints/tokens.ts';
import { Batcher } from '../../../src/async/batcher.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { MACHINE_TOKEN_PREFIX } from '../../../src/pools/machine.ts';
import { workerTermsOf } from '../../../src/state/member.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { deriveKey, type IssuingKeys, keyAt, keysSince } from '../secrets/cluster-keys.ts';
import { isSameHash, parseToken } from './token-service.ts';

/** `qm_` MACHINE `_` MAC. */
const MACHINE_TOKEN = /^qm_([a-z0-9-]{1,63})_([0-9a-f]{64})$/;

/** A worker that has shown its own credential. It need not have a runner yet. */
export interface WorkerIdentity {
  readonly id: NodeId;
  readonly name: string;
  readonly pool: string;
  /** The projects whose jobs the worker may run. If absent, it may run those of all projects. */
  readonly projects?: readonly string[];
}

interface NewWorker {
  readonly hash: string;
  readonly name: string;
  readonly addresses?: readonly string[];
}

type Reader = Pick<Replica, 'state' | 'barrier' | 'propose'>;

/** Admits workers, and authenticates their requests and sessions. */
export class WorkerCredentials {
  readonly #replica: Reader;
  readonly #machineTokens: Pick<MachineTokens, 'parse'>;
  readonly #barriers = new Batcher<void, unknown>(() => this.#replica.barrier());

  constructor(replica: Reader, machineTokens: Pick<MachineTokens, 'parse'>) {
    this.#machineTokens = machineTokens;
    this.#replica = replica;
  }

  /**
   * Returns the worker that a credential belongs to. A refused worker exits, so this catches up with the log before it
   * refuses an unknown credential.
   * @throws Rejection `unauthenticated`; a Fault if this node cannot get the newest state
   */
  async authenticate(bearer: string | null): Promise<WorkerIdentity> {
    const known = findWorker(this.#replica.state, bearer);
    if (known !== null) return known;
    if (parseWorkerCredential(bearer ?? '') === null) {
      throw new Rejection('unauthenticated', 'the token of a worker is needed: Authorization: Bearer qw_…');
    }
    await this.catchUp();
    const worker = findWorker(this.#replica.state, bearer);
    if (worker !== null) return worker;
    throw new Rejection('unauthenticated', 'this worker has left, was lost for too long, or its token was revoked');
  }

  /**
   * Stores the credential of a worker.
   * @param bearer the token of its pool or of its machine
   * @throws Rejection `unauthenticated`, `forbidden`, `tokenExpired`, `tokenUsedUp`, `conflict`, `tooManyRequests`
   */
  async admit(bearer: string | null, { hash, name, addresses }: NewWorker): Promise<AdmittedWorker> {
    const machine = this.#machineTokens.parse(bearer ?? '');
    if (machine !== null) {
      throwIfRefused(await this.#replica.propose(SYSTEM, [{ kind: 'admitMachine', machine, hash, name }]));
      return this.#admitted(hash);
    }
    if (bearer?.startsWith(MACHINE_TOKEN_PREFIX))
      throw new Rejection('unauthenticated', 'the token is not known to this cluster');
    const shown = parseToken(bearer ?? '');
    if (shown === null) {
      throw new Rejection(
        'unauthenticated',
        'the token of a pool is needed: quorate token create --worker --pool NAME',
      );
    }
    if (!this.#replica.state.tokens.has(shown.id)) await this.catchUp();
    const token = this.#replica.state.tokens.get(shown.id);
    if (token === undefined || !isSameHash(shown.hash, token.hash)) {
      throw new Rejection('unauthenticated', 'the token is not known to this cluster');
    }
    if (token.workers === undefined) {
      throw new Rejection('forbidden', 'this is not the token of a pool: quorate token create --worker --pool NAME');
    }
    const command = { kind: 'admitWorker', token: token.id, hash, name, ...(addresses && { addresses }) } as const;
    const results = await this.#replica.propose(SYSTEM, [command]);
    const [result] = results;
    // A new machine may have the address of one that is not forgotten yet, so its worker must try again.
    if (result?.ok === false && result.code === 'wrongState') throw new Fault('overloaded', result.message);
    throwIfRefused(results);
    return this.#admitted(hash);
  }

  #admitted(hash: string): AdmittedWorker {
    const { state } = this.#replica;
    const id = workerIdOf(hash);
    const credential = state.workerCredentials.get(id);
    const terms = credential && workerTermsOf(state, credential);
    if (state.cluster === null || terms === undefined) throw new Rejection('unauthenticated', 'the worker was removed');
    const { pool, projects } = terms;
    return { id, clusterId: state.cluster.clusterId, pool, ...(projects && { projects }) };
  }

  /**
   * Waits for the newest state. Callers share one barrier that starts after their call, so unknown tokens cannot
   * displace other reads.
   */
  catchUp(): Promise<unknown> {
    return this.#barriers.add();
  }
}

/**
 * Returns the worker with this token in a state that may be old, or null if there is none. The credential ends in the
 * entry that removes the worker's runner, so a session must end at the event `runner` with the value null.
 */
export function findWorker(
  state: Pick<ClusterState, 'workerCredentials' | 'tokens' | 'machines' | 'pools'>,
  bearer: string | null,
): WorkerIdentity | null {
  const shown = parseWorkerCredential(bearer ?? '');
  const known = shown === null ? undefined : state.workerCredentials.get(shown.id);
  // A constant-time comparison is not needed: the timing reveals only the hash, which is useless without the token.
  if (shown === null || known?.hash !== shown.hash) return null;
  const terms = workerTermsOf(state, known);
  if (terms === undefined) return null;
  return { id: shown.id, name: known.name, pool: terms.pool, ...(terms.projects && { projects: terms.projects }) };
}

/**
 * The tokens with which the machines of pools register their workers. They are derived and not stored, so any member
 * can repeat a request to an engine with the same token. The record of the machine decides whether a token is valid.
 */
export class MachineTokens {
  readonly #keys: IssuingKeys;

  constructor(keys: IssuingKeys) {
    this.#keys = keys;
  }

  format(machine: string): string {
    return `qm_${machine}_${this.#mac(keyAt(this.#keys, this.#requestedAt(machine)), machine).toString('hex')}`;
  }

  /** Returns the name of the machine that a token was made for, or null if this cluster has not made the token. */
  parse(text: string): string | null {
    const [, machine, mac = ''] = MACHINE_TOKEN.exec(text) ?? [];
    if (machine === undefined) return null;
    const keys = keysSince(this.#keys, this.#requestedAt(machine));
    return keys.some((key) => timingSafeEqual(Buffer.from(mac, 'hex'), this.#mac(key, machine))) ? machine : null;
  }

  #requestedAt(machine: string): number | undefined {
    return this.#keys.state?.machines.get(machine)?.requestedAt;
  }

  #mac(key: Uint8Array, machine: string): Buffer {
    return createHmac('sha256', deriveKey(key, this.#keys.clusterId, 'quorate machine token 1'))
      .update(machine)
      .digest();
  }
}
