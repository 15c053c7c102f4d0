import type { Logger } from 'pino';
import type { NodeId } from '../../../src/base/ids.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { dispatch, type Renewal } from '../p2p/dispatch-messages.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import { renewAtLeader, type RenewalRequest } from '../p2p/renew-at-leader.ts';
import type { Replica } from '../replica/replica.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import type { Leases } from './leases.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';

export interface LeaseBatcherDependencies {
  readonly self: NodeId;
  readonly replica: Pick<Replica, 'state' | 'leader'>;
  readonly network: Pick<PeerNetwork, 'request'>;
  readonly leases: Pick<Leases, 'renewAll'>;
  readonly logger: Logger;
}

export type BatchedRenewal = Omit<RenewalRequest, 'lostAfterMs'>;

interface Waiting {
  readonly renewal: BatchedRenewal;
  readonly resolve: (answer: Renewal | undefined) => void;
}

/** Renews the leases of the workers and hosted runners of this member, with one request to the leader per interval. */
export class LeaseBatcher {
  readonly #parts: LeaseBatcherDependencies;
  readonly #timers: Pick<Runtime, 'after'>;
  #waiting: Waiting[] = [];
  #isPausing = false;

  constructor(dependencies: LeaseBatcherDependencies, timers: Pick<Runtime, 'after'> = SYSTEM_RUNTIME) {
    this.#timers = timers;
    this.#parts = dependencies;
  }

  /**
   * Resolves to `renewed` only if the leader has granted the lease after this call. The leader then waits for the
   * `lostAfterMs` of the runner's registration, so a runner that counts a shorter lease from the time of its request
   * stops its jobs before it is declared lost. The leader also notes that the runner is at this member: renew as soon
   * as a session begins. It never throws.
   * @returns `unknown`: the cluster does not consider this incarnation alive
   */
  async renew(renewal: BatchedRenewal): Promise<'renewed' | 'unknown' | 'unreachable'> {
    const { promise, resolve } = Promise.withResolvers<Renewal | undefined>();
    this.#waiting.push({ renewal, resolve });
    if (!this.#isPausing) this.#flush();
    const answer = await promise;
    return answer === 'renewed' || answer === 'unknown' ? answer : 'unreachable';
  }

  #flush(): void {
    this.#isPausing = this.#waiting.length > 0;
    if (!this.#isPausing) return;
    this.#timers.after(LEADER_TIMES.renewalBatchMs, () => this.#flush());
    while (this.#waiting.length > 0) void this.#answer(this.#waiting.splice(0, LEADER_LIMITS.renewalsPerRequest));
  }

  async #answer(batch: readonly Waiting[]): Promise<void> {
    const answers = await this.#ask(batch.map(({ renewal }) => renewal));
    for (const [index, { resolve }] of batch.entries()) resolve(answers[index]);
  }

  async #ask(renewals: readonly BatchedRenewal[]): Promise<readonly Renewal[]> {
    const { self, replica, network, leases, logger } = this.#parts;
    const { leader } = replica;
    const timeoutMs = LEADER_TIMES.renewalTimeoutMs;
    if (leader === null) return [];
    if (leader === self) return leases.renewAll(self, renewals);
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
