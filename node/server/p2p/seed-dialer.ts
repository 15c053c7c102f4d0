import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { asError } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { parseAsMultiaddr } from '../../platform/libp2p/addresses.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { dial } from './dial.ts';
import type { PeerLink } from './peer-link.ts';

export interface SeedDialerDependencies {
  readonly host: ClusterHost;
  /** The links to the other members, as they are at each moment. */
  readonly links: ReadonlyMap<NodeId, Pick<PeerLink, 'session' | 'adopt'>>;
  readonly logger: Logger;
}

/**
 * Dials the seed addresses that the operator has given, to find members whose addresses in the Raft log are outdated.
 * The handshake shows which member listens at a seed. One connection is enough, because the DHT and the log then lead
 * to the other members.
 */
export class SeedDialer {
  readonly #dependencies: SeedDialerDependencies;
  readonly #seeds: readonly string[];
  readonly #limits: NetworkLimits;
  readonly #stopped = new AbortController();
  #isStarted = false;

  constructor(
    dependencies: SeedDialerDependencies,
    options: { readonly seeds: readonly string[]; readonly limits: NetworkLimits },
  ) {
    this.#dependencies = dependencies;
    this.#seeds = options.seeds;
    this.#limits = options.limits;
  }

  /** Starts dialling the seeds. Further calls have no effect. */
  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    for (const seed of this.#seeds) void this.#follow(seed);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #follow(address: string): Promise<void> {
    const { host, links, logger } = this.#dependencies;
    const { signal } = this.#stopped;
    let found: NodeId | null = null;
    let lastFailure = '';
    while (!signal.aborted) {
      try {
        if (this.#isMissing(found)) {
          const timeout = AbortSignal.timeout(this.#limits.dialTimeoutMs);
          const connection = await dial(host, [parseAsMultiaddr(address)], AbortSignal.any([signal, timeout]));
          found = connection.remotePeer.toString() as NodeId;
          if (this.#isMissing(found)) links.get(found)?.adopt(connection);
        }
      } catch (error) {
        const reason = asError(error).message;
        if (reason !== lastFailure && !signal.aborted) logger.info({ address, reason }, 'no member answers at --join');
        lastFailure = reason;
      }
      await sleepOrAbort(this.#limits.redialMaxMs, { signal });
    }
  }

  /** Whether this member is disconnected. With null, whether any member is. */
  #isMissing(member: NodeId | null): boolean {
    const { links } = this.#dependencies;
    if (member !== null) return links.get(member)?.session === null;
    return links.values().some(({ session }) => session === null);
  }
}
