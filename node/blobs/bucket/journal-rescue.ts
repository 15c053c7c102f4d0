import type { Logger } from 'pino';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { JournalView } from '../../../src/space/bucket.ts';
import type { BucketLog } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Holders } from '../peers/holders.ts';
import type { Peers } from '../peers/peers.ts';
import type { BucketCatalog } from './bucket-catalog.ts';
import type { BucketObjects } from './bucket-objects.ts';
import type { CatalogedBlob } from './catalog-format.ts';
import { pauseMarkName, type JournalMarks, lastMarkOf } from './journal-marks.ts';
import { type Journal, JournalGap } from './journal.ts';
import { rebuildCatalog } from './rebuild-catalog.ts';
import { writeChanges, writeParts } from './write-objects.ts';

export interface JournalRescueDependencies {
  readonly log: Pick<BucketLog, 'read' | 'leads' | 'replaceJournal'>;
  readonly objects: BucketObjects;
  readonly catalog: Pick<BucketCatalog, 'scan' | 'isDamaged'>;
  readonly journal: Pick<Journal, 'catchUp'>;
  readonly marks: Pick<JournalMarks, 'compare'>;
  readonly peers: Pick<Peers, 'rewriteJournal'>;
  readonly holders: Pick<Holders, 'members'>;
  readonly logger: Logger;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * Gets a member past an object of the journal that is lost. A member that has the whole catalog is asked to write it
 * again. If there is none, the leader rebuilds the catalog from the objects.
 */
export class JournalRescue {
  readonly #dependencies: JournalRescueDependencies;
  readonly #limits: BlobLimits;
  /** The lost object, and since when no member has offered to replace it. */
  #gap: { readonly object: string; readonly since: number } | null = null;

  constructor(dependencies: JournalRescueDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /**
   * Brings the catalog up to date, or takes the next step to close a gap in the journal.
   * @throws as `Journal.catchUp`, until the gap is closed
   */
  async catchUp(): Promise<void> {
    const { journal } = this.#dependencies;
    try {
      await journal.catchUp();
    } catch (error) {
      if (!(error instanceof JournalGap) || !(await this.#close(error.object))) throw error;
      await journal.catchUp();
    }
    this.#gap = null;
  }

  /** Returns whether this member has replaced the journal. */
  async #close(object: string): Promise<boolean> {
    const { log, objects, clock } = this.#dependencies;
    // In a bucket without its owner, an absent object may only mean that the endpoint is wrong.
    await objects.expectOwner();
    const answer = await this.#askMembers(object);
    if (answer === 'offered' || this.#gap?.object !== object) this.#gap = { object, since: clock() };
    const waitMs = answer === 'declined' ? this.#limits.bucketGapMs : this.#limits.bucketUnansweredGapMs;
    if (answer === 'offered' || clock() - this.#gap.since < waitMs || !(await log.leads())) return false;
    await this.#rebuild();
    return true;
  }

  async #askMembers(object: string): Promise<'offered' | 'declined' | 'unanswered'> {
    let answer: 'declined' | 'unanswered' = 'declined';
    for (const { id } of this.#dependencies.holders.members) {
      const isAble = await this.#ask(id, object);
      if (isAble === true) return 'offered';
      if (isAble === null) answer = 'unanswered';
    }
    return answer;
  }

  /**
   * Returns null if the member does not answer.
   * @throws Fault `bucketUnavailable` if it does not know the request, because a rebuild might destroy its catalog
   */
  async #ask(member: NodeId, object: string): Promise<boolean | null> {
    try {
      return await this.#dependencies.peers.rewriteJournal(member, object);
    } catch (error) {
      if (error instanceof Fault) return null;
      if (!(error instanceof Rejection)) throw error;
      const next = `the member ${member} may have the catalog: upgrade it, or make it the leader`;
      throw new Fault('bucketUnavailable', `the object catalog/${object} in the bucket is lost; ${next}`);
    }
  }

  async #rebuild(): Promise<void> {
    const { log, objects, marks, logger, now } = this.#dependencies;
    logger.error('no member has the catalog of the bucket and its journal is lost, so it is rebuilt from the objects');
    const view = await log.read(0);
    const { round } = view;
    // The deletion pause comes first, so that no leader ever collects by a catalog that may be incomplete.
    await objects.putMark(pauseMarkName('rebuilt'));
    const parts = await writeParts(objects, round, rebuildCatalog(objects, now(), this.#knownBlobs()), this.#limits);
    const { object: segment } = await writeChanges(objects, round, []);
    await marks.compare();
    // If another member has appended a segment meanwhile, the state refuses the checkpoint, which would lack its changes.
    const position = (lastMarkOf(view)?.position ?? 0) + 1;
    await log.replaceJournal(segment, { position, segment: segment.id, parts }, round);
  }

  async *#knownBlobs(): AsyncGenerator<readonly CatalogedBlob[], void> {
    const { catalog } = this.#dependencies;
    try {
      for await (const { entries } of catalog.scan()) yield entries;
    } catch (error) {
      // A damaged catalog has nothing more to add.
      if (!catalog.isDamaged) throw error;
    }
  }
}

/** Returns whether a journal that was read from the beginning still refers to an object. */
export function hasObject({ segments, checkpoint }: JournalView, object: string): boolean {
  return [...segments, ...(checkpoint?.parts ?? [])].some(({ id }) => id === object);
}
