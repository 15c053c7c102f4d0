import type { Logger } from 'pino';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { ContentRoot } from '../../../src/content/cas/walk-content.ts';
import type { JournalView } from '../../../src/space/bucket.ts';
import type { BucketLog, OwnedContent } from '../api/bucket.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import { keepingOf, logsAccount } from '../local/stored-keeping.ts';
import type { CatalogChange, CatalogEntry } from './catalog-format.ts';
import { isNewUse } from './coverage.ts';
import type { Journal } from './journal.ts';
import { blobsBelow, ownedContent, type ReadFolder, reportingDamage } from './owned-content.ts';

export interface JobRetentionDependencies {
  readonly log: Pick<BucketLog, 'owners' | 'beginRelease' | 'endRelease'>;
  readonly journal: Pick<Journal, 'append' | 'catchUp' | 'findCurrent' | 'round'>;
  readonly readFolder: ReadFolder;
  /** Returns whether a member or the bucket has an intact copy of a blob. */
  readonly exists: (name: BlobName) => Promise<boolean>;
  readonly logger: Pick<Logger, 'warn'>;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const QUESTIONS_AT_ONCE = 16;

interface RenewOptions {
  readonly signal?: AbortSignal | undefined;
  /** The time before which a job must have ended for its upload to be overdue. By default none is. */
  readonly uploadedBefore?: Timestamp;
}

interface Renewal {
  /** Whether a blob whose upload is overdue may still be on a disk. */
  readonly awaitsUpload: boolean;
  /** Whether a folder that the catalog lists could not be read, so that its files were left out. */
  readonly hasDamagedFolder: boolean;
}

/**
 * Makes the retentions in the catalog follow the jobs in the state.
 *
 * A blob has one retention, the longest that any job gave it, and the catalog does not know which jobs share it. The
 * leader therefore frees the outputs of deleted jobs in two steps. First it ends the retention of all their blobs. A
 * day later, when every job that stored such a blob before then has ended, it records the retention of all jobs again.
 * No blob is dropped in between.
 */
export class JobRetention {
  readonly #dependencies: JobRetentionDependencies;
  readonly #limits: BlobLimits;

  constructor(dependencies: JobRetentionDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Ends the retention of the outputs of deleted jobs. If the member dies meanwhile, some keep their retention. */
  async beginRelease(round: Timestamp): Promise<void> {
    const { log, journal } = this.#dependencies;
    for (let taken = await log.beginRelease(round); taken.length > 0; taken = await log.beginRelease(round)) {
      const changes: CatalogChange[] = [];
      for (const { trees, deletedAt } of taken) {
        for await (const entries of this.#entriesBelow(trees.map((digest) => ({ content: 'tree', digest })))) {
          for (const entry of entries) {
            const { kind, keepUntil } = keepingOf(entry, deletedAt);
            if (kind === 'outputs' && keepUntil !== null)
              changes.push({ kind: 'release', name: entry.name, lastUse: entry.lastUse, at: deletedAt });
          }
          if (changes.length >= this.#limits.bucketSegmentChanges) await journal.append(changes.splice(0), round);
        }
      }
      await journal.append(changes, round);
    }
  }

  /** Takes the second step if it is due. Returns whether the blobs in the catalog have the retention of all jobs. */
  async endRelease({ round, releasedIn }: JournalView): Promise<boolean> {
    if (releasedIn === undefined) return true;
    // Until that round is closed, a former leader could still commit a release.
    if (releasedIn >= round - this.#limits.bucketUploadMs) return false;
    const uploadedBefore = round - this.#limits.bucketUploadMs;
    const renewal = await this.#renew(isOfJob, { uploadedBefore }).catch(nullIfMemberIsAway);
    if (renewal === null) {
      // A folder that only the absent member may have can contain any released blob.
      this.#dependencies.logger.warn('nothing leaves the bucket until an absent member has returned or is removed');
      return false;
    }
    if (renewal.hasDamagedFolder) {
      // An operator can still restore the folder, and it too can contain any released blob.
      this.#dependencies.logger.warn('nothing leaves the bucket until a damaged folder is back or its job is deleted');
      return false;
    }
    // A copy on a disk may have lost its retention too, so each round repeats this step until it is uploaded.
    if (!renewal.awaitsUpload) await this.#dependencies.log.endRelease(releasedIn);
    return true;
  }

  /** Records the retention of every job's outputs and logs where the catalog has a shorter one. */
  async renew(signal?: AbortSignal): Promise<void> {
    await this.#renew(isOfJob, { signal });
  }

  /** Renews only logs, and the outputs of earlier attempts. Their retention counts from the job's end. */
  async renewExtended(): Promise<void> {
    await this.#renew(({ part, isExtended }) => part === 'log' || isExtended === true);
  }

  async #renew(
    isWanted: (owned: OwnedContent) => boolean,
    { signal, uploadedBefore = 0 }: RenewOptions = {},
  ): Promise<Renewal> {
    let awaitsUpload = false;
    let hasDamagedFolder = false;
    const { log, journal, now } = this.#dependencies;
    const readFolder = reportingDamage(this.#dependencies, () => (hasDamagedFolder = true));
    // Blobs expire by this time, so a clock that is ahead must not skip a job whose blobs are still wanted.
    const time = Math.min(journal.round, now());
    const changes: CatalogChange[] = [];
    const commit = async (): Promise<void> => await journal.append(changes.splice(0), (await journal.catchUp()).round);
    for await (const owned of ownedContent(log, 'jobs')) {
      signal?.throwIfAborted();
      const { project, part, roots, keepUntil, endedAt = 0 } = owned;
      if (!isWanted(owned) || keepUntil === null || keepUntil + this.#limits.bucketIdleMs < time) continue;
      const use = { lastUse: keepUntil, account: part === 'log' ? logsAccount(project) : project };
      for await (const names of blobsBelow(roots, readFolder)) {
        const entries = await journal.findCurrent(names);
        for (const entry of entries)
          if (entry !== null && isNewUse(use, entry, this.#limits))
            changes.push({ kind: 'use', name: entry.name, ...use });
        const unlisted = names.filter((_, at) => entries[at] === null);
        if (!awaitsUpload && endedAt < uploadedBefore) awaitsUpload = await this.#mayAnyExist(unlisted);
        if (changes.length >= this.#limits.bucketSegmentChanges) await commit();
      }
    }
    await commit();
    return { awaitsUpload, hasDamagedFolder };
  }

  async #mayAnyExist(names: readonly BlobName[]): Promise<boolean> {
    let mayExist = false;
    await forEachAtOnce(names, QUESTIONS_AT_ONCE, async (name) => {
      if (mayExist) return;
      // The question fails while a member that may have the blob is away.
      const exists = await this.#dependencies.exists(name).catch((error: unknown) => {
        if (error instanceof Fault) return true;
        throw error;
      });
      mayExist ||= exists;
    });
    return mayExist;
  }

  async *#entriesBelow(roots: readonly ContentRoot[]): AsyncGenerator<readonly CatalogEntry[], void> {
    const { journal, readFolder } = this.#dependencies;
    for await (const names of blobsBelow(roots, readFolder))
      yield (await journal.findCurrent(names)).filter((entry) => entry !== null);
  }
}

function isOfJob({ part }: OwnedContent): boolean {
  return part === 'outputs' || part === 'log';
}

function nullIfMemberIsAway(error: unknown): null {
  if (error instanceof Fault && (error.code === 'blobUnavailable' || error.code === 'peerUnreachable')) return null;
  throw error;
}
