import type { Logger } from 'pino';
import type { Incarnation, NodeId } from '../../../src/base/ids.ts';
import type { DispatchAnswer } from '../../server/p2p/dispatch-messages.ts';
import type { PeerNetwork } from '../../server/p2p/network.ts';
import { renewAtLeader } from '../../server/p2p/renew-at-leader.ts';

export interface LeaseRenewalPort {
  leader(): NodeId | null;
  /** Whether this node is the whole cluster, so that no other node could declare this runner lost. */
  isAlone(): boolean;
  renewHere(incarnation: Incarnation): DispatchAnswer;
  renewed(forMs: number | null): void;
  /** The leader does not consider this incarnation alive. */
  unknown(): void;
}

/** Renews the lease of this node's runner at the leader. The lease begins when the request is sent. */
export class LeaseRenewal {
  readonly #self: NodeId;
  readonly #network: PeerNetwork;
  readonly #logger: Logger;
  readonly #leaseMs: number;
  readonly #port: LeaseRenewalPort;
  #timer: NodeJS.Timeout | null = null;
  #incarnation: Incarnation | null = null;

  constructor(
    dependencies: { readonly self: NodeId; readonly network: PeerNetwork; readonly logger: Logger },
    options: { readonly leaseMs: number },
    port: LeaseRenewalPort,
  ) {
    this.#self = dependencies.self;
    this.#network = dependencies.network;
    this.#logger = dependencies.logger;
    this.#leaseMs = options.leaseMs;
    this.#port = port;
  }

  start(incarnation: Incarnation): void {
    this.#incarnation = incarnation;
    this.#timer ??= setInterval(() => void this.#renew(), this.#leaseMs / 5);
    void this.#renew();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#incarnation = null;
  }

  async #renew(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    const sentAt = performance.now();
    const answer = await this.#ask(incarnation);
    if (incarnation !== this.#incarnation) return;
    if (answer === 'renewed') {
      this.#port.renewed(this.#port.isAlone() ? null : this.#leaseMs - (performance.now() - sentAt));
    } else if (answer === 'unknown') this.#port.unknown();
  }

  async #ask(incarnation: Incarnation): Promise<DispatchAnswer> {
    const access = {
      self: this.#self,
      network: this.#network,
      logger: this.#logger,
      leader: this.#port.leader(),
      renewHere: () => this.#port.renewHere(incarnation),
    };
    return await renewAtLeader(access, { runner: this.#self, incarnation }, { timeoutMs: this.#leaseMs / 5 });
  }
}
