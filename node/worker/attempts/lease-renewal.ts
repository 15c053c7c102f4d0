import type { Incarnation } from '../../../src/base/ids.ts';
import type { LeaseClient } from '../control/control.ts';

const RENEWALS_PER_LEASE = 5;

export interface LeaseRenewalOptions {
  readonly leaseMs: number;
  /**
   * Called after each renewal.
   * @param forMs the remaining time of the lease, or null if it does not expire
   */
  readonly renewed: (forMs: number | null) => void;
  /** Called if the cluster does not consider this incarnation alive. */
  readonly unknown: () => void;
}

/** Renews the lease of this machine's runner. The lease begins when the request is sent. */
export class LeaseRenewal {
  readonly #lease: LeaseClient;
  readonly #options: LeaseRenewalOptions;
  #timer: NodeJS.Timeout | null = null;
  #incarnation: Incarnation | null = null;

  constructor({ lease }: { readonly lease: LeaseClient }, options: LeaseRenewalOptions) {
    this.#lease = lease;
    this.#options = options;
  }

  start(incarnation: Incarnation): void {
    this.#incarnation = incarnation;
    this.#timer ??= setInterval(() => void this.#renew(), this.#options.leaseMs / RENEWALS_PER_LEASE);
    void this.#renew();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#incarnation = null;
  }

  async #renew(): Promise<void> {
    const { leaseMs, renewed, unknown } = this.#options;
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    const sentAt = performance.now();
    const answer = await this.#lease.renew(incarnation, leaseMs / RENEWALS_PER_LEASE);
    if (incarnation !== this.#incarnation) return;
    if (answer === 'renewed') renewed(this.#lease.canExpire() ? leaseMs - (performance.now() - sentAt) : null);
    else if (answer === 'unknown') unknown();
  }
}
