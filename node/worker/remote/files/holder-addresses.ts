import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { BlobName } from '../../../../src/content/cas/digest.ts';
import { holderRanking } from '../../../../src/content/cas/placement.ts';
import type { BlobPlacement } from '../../../blobs/index.ts';
import type { MemberAddress, MemberAddresses } from '../link/member-addresses.ts';

export interface HolderAddressesDependencies {
  readonly addresses: Pick<MemberAddresses, 'inOrder'>;
  readonly askPlacement: (address: MemberAddress) => Promise<BlobPlacement>;
}

/** Returns the address of a member that should have the blob, or null if the current address is as good as any. */
export type FindHolder = (name: BlobName) => MemberAddress | null;

const REFRESH_MS = 60_000;
/** The first download waits at most this long for addresses that do not answer. */
const FIRST_ANSWERS_MS = 250;

/**
 * Knows which of a worker's addresses lead to the holders of a blob. A wrong answer costs only time, because every
 * member relays what it lacks. Without this, several new workers need about 60 % longer for their files.
 */
export class HolderAddresses {
  readonly #dependencies: HolderAddressesDependencies;
  readonly #placements = new Map<MemberAddress, BlobPlacement>();
  #askedAt = Number.NEGATIVE_INFINITY;
  #firstAnswers: Promise<unknown> | null = null;

  constructor(dependencies: HolderAddressesDependencies) {
    this.#dependencies = dependencies;
  }

  /** Asks each address in the background, unless that was done recently. Members before version 0.4 refuse. */
  refresh(): void {
    const { addresses, askPlacement } = this.#dependencies;
    if (performance.now() - this.#askedAt < REFRESH_MS || addresses.inOrder.length === 1) return;
    this.#askedAt = performance.now();
    const answers = addresses.inOrder.map((address) =>
      askPlacement(address).then(
        (placement) => this.#placements.set(address, placement),
        (error: unknown) => this.failed(address, error),
      ),
    );
    this.#firstAnswers ??= withTimeout(Promise.all(answers), FIRST_ANSWERS_MS);
  }

  /**
   * Returns a function that finds a holder. It prefers the addresses in their order, so that a worker needs few
   * requests, and different workers spread their load.
   */
  async finder(): Promise<FindHolder> {
    this.refresh();
    await this.#firstAnswers;
    const members = this.#dependencies.addresses.inOrder.map((address) => ({
      address,
      placement: this.#placements.get(address),
    }));
    const [current] = members;
    if (current?.placement === undefined) return () => null;
    const { holders, copies } = current.placement;
    const rank = holderRanking(holders);
    return (name) => {
      const wanted = rank(name).slice(0, copies);
      const found = members.find(({ placement }) => placement !== undefined && wanted.includes(placement.self));
      return found === undefined || found === current ? null : found.address;
    };
  }

  has(address: MemberAddress): boolean {
    return this.#placements.has(address);
  }

  /** Forgets an address after a failure. A busy holder stays in use, because relays would add to its load. */
  failed(address: MemberAddress, error: unknown): void {
    if (!(error instanceof Fault && error.code === 'overloaded')) this.forget(address);
  }

  /** Avoids an address until it has answered the next refresh. */
  forget(address: MemberAddress): void {
    this.#placements.delete(address);
  }
}
