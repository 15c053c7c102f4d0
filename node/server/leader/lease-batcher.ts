import { Batcher, oldestWithin } from '../../../src/async/batcher.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';
import { dispatch, type Renewal, type RenewalRequest, renewAtLeader } from '../p2p/dispatch-messages.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import type { Leases } from './leases.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';

export type BatchedRenewal = Omit<RenewalRequest, 'lostAfterMs'>;

/** Renews the leases of the workers and hosted runners of this member, with one request to the leader per interval. */
export class LeaseBatcher {
  readonly #member: Member;
  readonly #leases: Pick<Leases, 'renewAll'>;
  readonly #timers: Pick<Runtime, 'after'>;
  readonly #batcher = new Batcher((renewals: readonly BatchedRenewal[]) => this.#renewBatch(renewals), {
    gather: () => this.#pause,
    select: oldestWithin({ items: LEADER_LIMITS.renewalsPerRequest }),
    // A request to a leader that does not answer must not delay those to the next one.
    atOnce: Infinity,
  });
  #pause = Promise.resolve();

  constructor(member: Member, leases: Pick<Leases, 'renewAll'>, timers: Pick<Runtime, 'after'> = SYSTEM_RUNTIME) {
    this.#timers = timers;
    this.#member = member;
    this.#leases = leases;
  }

  /**
   * Renews a runner's lease, and never rejects. Resolves to `renewed` only if the leader has granted the lease after
   * this call. The leader then waits for the `lostAfterMs` of the runner's registration, so a runner that counts a
   * shorter lease from the time of its request stops its jobs before it is declared lost. The leader also notes that
   * the runner is at this member, so callers should renew as soon as a session begins.
   * @returns `unknown` if the cluster does not consider this incarnation alive
   */
  async renew(renewal: BatchedRenewal): Promise<'renewed' | 'unknown' | 'unreachable'> {
    const answer = (await this.#batcher.add(renewal)).get(renewal);
    return answer === 'renewed' || answer === 'unknown' ? answer : 'unreachable';
  }

  async #renewBatch(renewals: readonly BatchedRenewal[]): Promise<ReadonlyMap<BatchedRenewal, Renewal | undefined>> {
    // Renewals that did not fit into this request follow without a pause.
    if (this.#batcher.waiting === 0)
      this.#pause = new Promise((resolve) => this.#timers.after(LEADER_TIMES.renewalBatchMs, resolve));
    const answers = await this.#ask(renewals);
    return new Map(renewals.map((renewal, index) => [renewal, answers[index]]));
  }

  async #ask(renewals: readonly BatchedRenewal[]): Promise<readonly Renewal[]> {
    const { self, replica, network, logger } = this.#member;
    const { leader } = replica;
    const timeoutMs = LEADER_TIMES.renewalTimeoutMs;
    if (leader === null) return [];
    if (leader === self) return this.#leases.renewAll(self, renewals);
    if (!clusterHas(replica.state, 'batchedRenewals')) {
      const access = { self, network, logger, leader, renewHere: () => 'notLeader' as const };
      return await Promise.all(renewals.map((renewal) => renewAtLeader(access, renewal, { timeoutMs })));
    }
    try {
      return await dispatch(network, leader, { kind: 'renewLeases', renewals }, timeoutMs);
    } catch (error) {
      logger.debug({ err: error, leader, count: renewals.length }, 'the leases were not renewed');
      return [];
    }
  }
}
