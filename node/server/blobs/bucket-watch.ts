import type { SpaceUsage } from '../../../src/space/kinds.ts';
import { bucketOf } from '../../../src/state/index.ts';
import type { BucketControl, DeletionPause, BucketStatus } from '../../blobs/index.ts';
import { CostlyResult } from '../../platform/costly-result.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';

const REVIEW_MS = 5000;

const DAMAGED =
  'objects in the bucket are missing or damaged, so their blobs count as absent, and others may not expire: run quorate storage verify';

const PAUSE_REASONS: Readonly<Record<DeletionPause, string>> = {
  secondWriter: 'the bucket has a journal that this cluster did not write, as from a copy of its disks',
  rebuilt: 'the catalog of the bucket may lack content, as after it was rebuilt from the objects',
};

/** Polls the blob thread for the status of the bucket, and warns while the bucket fails or has damaged objects. */
export class BucketWatch implements Duty {
  readonly #member: Member;
  readonly #blobs: Pick<BucketControl, 'bucketStatus' | 'bucketUsage'>;
  readonly #count: CostlyResult<SpaceUsage | null>;
  #timer: Repeating | null = null;

  constructor(member: Member, blobs: Pick<BucketControl, 'bucketStatus' | 'bucketUsage'>) {
    this.#member = member;
    this.#blobs = blobs;
    this.#count = new CostlyResult(() => blobs.bucketUsage(), member.monotonicNow);
  }

  start(): void {
    // The call fails only when the blob thread has ended, which is reported elsewhere.
    this.#timer = every(REVIEW_MS, () => void this.status().catch(() => {})).unref();
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Returns the status of the bucket, or null if the cluster has none. Also updates the warnings. */
  async status(): Promise<BucketStatus | null> {
    if (bucketOf(this.#member.replica.state) === null) return null;
    const status = await this.#blobs.bucketStatus();
    if (status !== null) this.#warn(status);
    return status;
  }

  /** Returns the result of `BucketControl.bucketUsage`. Counting is costly, so callers share one count. */
  usage(): Promise<SpaceUsage | null> {
    return this.#count.get();
  }

  /**
   * Updates the warnings. Each change of a warning's text is logged, so the texts contain neither the error, which
   * names an object, nor a count.
   */
  #warn({ failure, damagedBlobs, deletionPauses }: BucketStatus): void {
    const { replica, warnings } = this.#member;
    warnings.set('bucketFailing', failure === null ? null : failingText(failure.since));
    // All members have the same catalog, so only the leader warns, and the status shows the damage once.
    warnings.set('bucketDamaged', damagedBlobs > 0 && replica.isLeader ? DAMAGED : null);
    warnings.set('bucketHeld', deletionPauses.length > 0 && replica.isLeader ? describePauses(deletionPauses) : null);
  }
}

function failingText(since: number): string {
  return `work on the bucket has failed since ${new Date(since).toISOString()}: see quorate storage show`;
}

function describePauses(pauses: readonly DeletionPause[]): string {
  return `${pauses.map((pause) => PAUSE_REASONS[pause]).join('; ')}. Nothing is deleted there until quorate storage verify succeeds`;
}
