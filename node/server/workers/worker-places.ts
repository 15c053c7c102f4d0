import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { createLru } from '../../platform/lru.ts';
import type { WorkerCredentials } from '../identity/worker-credentials.ts';
import type { Member } from '../member/member.ts';
import { throwIfRefused } from '../replica/state-access.ts';

/** How long a worker that is not lost yet has to reconnect, before its credential goes to another place. */
const RETURN_MS = 15_000;
/** How long the warning about a copied worker stays in the cluster's status. */
const WARNING_MS = 60 * 60 * 1000;

/**
 * Ensures that a worker's credential is used from one place at a time. A place identifies the machine and data folder
 * that a worker runs from. The check comes before a session begins, so a copy of the folder can neither replace the
 * original's session, nor register, report or leave in its name.
 */
export class WorkerPlaces {
  readonly #member: Member;
  readonly #credentials: Pick<WorkerCredentials, 'catchUp'>;
  readonly #sessions: { livePlaces(worker: NodeId): Promise<readonly string[]> };
  /** When each worker first asked from a new place. */
  readonly #waitingSince = createLru<string, number>(LIMITS.workers);
  #warningEnd: NodeJS.Timeout | undefined;

  constructor(
    member: Member,
    credentials: Pick<WorkerCredentials, 'catchUp'>,
    sessions: { livePlaces(worker: NodeId): Promise<readonly string[]> },
  ) {
    this.#member = member;
    this.#credentials = credentials;
    this.#sessions = sessions;
  }

  /**
   * Checks that the worker may connect from its place, and records a move.
   * @param places as in `PLACES_HEADER`
   * @throws Rejection `conflict` for a copy, `unauthenticated`; Fault `overloaded` while that is not known yet
   */
  async admit(worker: NodeId, places: readonly string[]): Promise<void> {
    const { replica } = this.#member;
    const place = places.at(-1);
    if (place === undefined || this.#isAt(worker, places)) return;
    await this.#credentials.catchUp();
    if (this.#isAt(worker, places) || !clusterHas(replica.state, 'workerPlaces')) return;
    const from = replica.state.workerCredentials.get(worker)?.place;
    if (from !== undefined && !places.includes(from))
      throw this.#refuseCopy(worker, 'has since run from another folder or machine');
    if ((await this.#sessions.livePlaces(worker)).some((other) => other !== place))
      throw this.#refuseCopy(worker, 'is running from another folder or machine');
    this.#awaitOriginal(worker, place);
    throwIfRefused(
      await replica.propose(SYSTEM, [{ kind: 'moveWorker', runner: worker, from: from ?? null, to: place }]),
    );
  }

  /** Whether the worker connects from its recorded place. The log records no place for a worker that has not moved. */
  #isAt(worker: NodeId, places: readonly string[]): boolean {
    const recorded = this.#member.replica.state.workerCredentials.get(worker)?.place;
    return recorded === undefined ? places.length === 1 : recorded === places.at(-1);
  }

  /**
   * Refuses a new place until the original has had time to return. An original without a session may be between two
   * connections, or restarting while its jobs go on.
   */
  #awaitOriginal(worker: NodeId, place: string): void {
    const { replica, monotonicNow } = this.#member;
    const runner = replica.state.runners.get(worker);
    if (runner === undefined || runner.state === 'lost') return;
    const key = `${worker} ${place}`;
    const since = this.#waitingSince.get(key) ?? monotonicNow();
    this.#waitingSince.set(key, since);
    if (monotonicNow() - since >= RETURN_MS) return;
    throw new Fault('overloaded', `the worker ${worker} may still run from another folder or machine; waiting for it`);
  }

  #refuseCopy(worker: NodeId, finding: string): Rejection {
    const { warnings } = this.#member;
    const detail =
      `a copy or old disk image of the data folder of the worker ${worker} was refused. With the token of a pool, ` +
      'it has become a new worker. Leave worker.json out of machine images';
    warnings.set('workerCopied', detail);
    clearTimeout(this.#warningEnd);
    this.#warningEnd = setTimeout(() => warnings.set('workerCopied', null), WARNING_MS).unref();
    return new Rejection(
      'conflict',
      `this data folder is a copy or an old disk image, because the worker ${worker} ${finding}: start it with --token to make it a new worker`,
    );
  }
}
