import { SYSTEM } from '../../../src/access/auth.ts';
import { parseWorkerCredential, workerIdOf } from '../../../src/access/worker-credential.ts';
import type { AdmittedWorker } from '../../../src/api/endpoints/workers.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/throw-if-refused.ts';
import { isSame, parseToken } from './token-service.ts';

/** A worker that has shown its own credential. It need not have a runner yet. */
export interface WorkerIdentity {
  readonly id: NodeId;
  readonly name: string;
  readonly pool: string;
  /** Absent: all. */
  readonly projects?: readonly string[];
}

/**
 * The worker with this token, in a state that may be old; null if there is none. The credential ends in the entry that
 * removes the worker's runner, so a session must end at the event `runner` with the value null.
 */
export function findWorker(
  { workerCredentials, tokens }: Pick<ClusterState, 'workerCredentials' | 'tokens'>,
  bearer: string | null,
): WorkerIdentity | null {
  const shown = parseWorkerCredential(bearer ?? '');
  const known = shown === null ? undefined : workerCredentials.get(shown.id);
  // The time of this comparison can reveal only the hash, which is of no use without the token.
  if (shown === null || known?.hash !== shown.hash) return null;
  const terms = tokens.get(known.token)?.workers;
  if (terms === undefined) return null;
  return { id: shown.id, name: known.name, pool: terms.pool, ...(terms.projects && { projects: terms.projects }) };
}

type Reader = Pick<Replica, 'state' | 'barrier' | 'propose'>;

/** Admits workers, and authenticates their requests and sessions. */
export class WorkerCredentials {
  readonly #replica: Reader;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<unknown> | null = null;

  constructor(replica: Reader) {
    this.#replica = replica;
  }

  /**
   * A worker ends when it is refused, so only the newest state may refuse it.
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
   * @param bearer the token of its pool
   * @throws Rejection `unauthenticated`, `forbidden`, `tokenExpired`, `tokenUsedUp`, `conflict`, `tooManyRequests`
   */
  async admit(bearer: string | null, { hash, name }: { hash: string; name: string }): Promise<AdmittedWorker> {
    const shown = parseToken(bearer ?? '');
    if (shown === null) {
      throw new Rejection(
        'unauthenticated',
        'the token of a pool is needed: quorate token create --worker --pool NAME',
      );
    }
    if (!this.#replica.state.tokens.has(shown.id)) await this.catchUp();
    const { tokens, cluster } = this.#replica.state;
    const token = tokens.get(shown.id);
    if (cluster === null || token === undefined || !isSame(shown.hash, token.hash)) {
      throw new Rejection('unauthenticated', 'the token is not known to this cluster');
    }
    if (token.workers === undefined) {
      throw new Rejection('forbidden', 'this is not the token of a pool: quorate token create --worker --pool NAME');
    }
    throwIfRefused(await this.#replica.propose(SYSTEM, [{ kind: 'admitWorker', token: token.id, hash, name }]));
    const { pool, projects } = token.workers;
    return { id: workerIdOf(hash), clusterId: cluster.clusterId, pool, ...(projects && { projects }) };
  }

  /** Callers share one barrier that starts after their call, so unknown tokens cannot displace other reads. */
  catchUp(): Promise<unknown> {
    this.#next ??= this.#running.then(() => {
      this.#next = null;
      const barrier = this.#replica.barrier();
      this.#running = barrier.catch(() => undefined);
      return barrier;
    });
    return this.#next;
  }
}
