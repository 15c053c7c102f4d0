import type { Logger } from 'pino';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Holders } from '../peers/holders.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Peers } from '../peers/peers.ts';
import type { Assignment, PiecesRequest } from '../peers/short-messages.ts';
import type { Distributions } from './distributions.ts';

export interface AssignersDependencies {
  readonly self: NodeId;
  readonly peers: Pick<Peers, 'assignPieces'>;
  readonly holders: Pick<Holders, 'reachable'>;
  readonly distributions: Pick<Distributions, 'assign'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/**
 * Asks the member that decides who sends which piece of a blob to whom: the one that ranks highest for the blob, or the
 * next one if that cannot be asked.
 */
export class Assigners {
  readonly #parts: AssignersDependencies;
  readonly #limits: BlobLimits;
  /** Members that failed to answer, and until when they are not asked again. */
  readonly #avoided = new Map<NodeId, number>();

  constructor(dependencies: AssignersDependencies, limits: BlobLimits) {
    this.#parts = dependencies;
    this.#limits = limits;
  }

  async ask(request: PiecesRequest): Promise<Assignment> {
    const { self, holders, peers, distributions, clock, logger } = this.#parts;
    const ranked = rankHolders(request.name, [self, ...holders.reachable()]).slice(0, this.#limits.assigners);
    for (const id of ranked) {
      if (id === self) break;
      if ((this.#avoided.get(id) ?? 0) > clock()) continue;
      try {
        return await peers.assignPieces(id, request, this.#limits.assignMs);
      } catch (error) {
        // Members of an earlier version cannot assign pieces, but they send them.
        logger.debug({ at: id, err: error }, 'a member did not assign pieces of a blob');
        this.#avoided.set(id, clock() + this.#limits.avoidMs);
      }
    }
    return await distributions.assign(self, request);
  }
}
