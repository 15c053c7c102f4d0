import type { BucketLog, OwnedContent } from '../../../node/blobs/api/bucket.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Checkpoint, DeletedOutputs, JournalView, Segment } from '../../../src/space/bucket.ts';

/** May throw or take long. */
export type LogHook = (member: string, call: keyof BucketLog) => void | Promise<void>;

/** What the replicated state keeps for a bucket, in memory. It has no timers. */
export class MemoryLog {
  /** The member for which `leads` is true. */
  leader: string | null = null;
  /** Awaited before a call takes effect. */
  beforeCall: LogHook = () => {};
  /** Awaited after a call has taken effect, so an error is a lost answer. */
  beforeAnswer: LogHook = () => {};
  /** Called after each new segment. A member learns of it through `BucketSettings.position`. */
  onAppended: (position: number) => void = () => {};
  /** Called after a checkpoint that replaces the catalog, and after the end of a move. */
  onReplaced: () => void = () => {};
  onMoved: () => void = () => {};
  /** The content of the jobs and names. */
  owned: readonly OwnedContent[] = [];
  readonly deletedOutputs: DeletedOutputs[] = [];
  readonly #now: () => Timestamp;
  readonly #uploadMs: number;
  #view: JournalView;

  /** @param uploadMs must be the `bucketUploadMs` of the members */
  constructor(now: () => Timestamp, uploadMs: number = LIMITS.bucketUploadMs) {
    this.#now = now;
    this.#uploadMs = uploadMs;
    this.#view = { round: now(), completeSince: now(), checkpoint: null, segments: [] };
  }

  get view(): JournalView {
    return this.#view;
  }

  /** As in `BucketSettings`. */
  get position(): number {
    return this.#view.segments.at(-1)?.position ?? this.#view.checkpoint?.position ?? 0;
  }

  beginMove(): void {
    const round = Math.max(this.#view.round + 1, this.#now());
    this.#view = { ...this.#view, round, movedIn: round };
  }

  /** Starts over, as the state of a restored or copied cluster does. */
  resetTo(view: JournalView): void {
    this.#view = view;
  }

  /** The log as one member uses it. */
  of(member: string): BucketLog {
    const call = async <Result>(name: keyof BucketLog, effect: () => Result): Promise<Result> => {
      await this.beforeCall(member, name);
      const result = effect();
      await this.beforeAnswer(member, name);
      return result;
    };
    return {
      read: (from) =>
        call('read', () => ({
          ...this.#view,
          segments: this.#view.segments.filter(({ position }) => position >= from),
        })),
      append: (object, round) =>
        call('append', () => this.#append({ ...object, position: this.position + 1, at: this.#now() }, round)),
      checkpoint: (checkpoint, round) => call('checkpoint', () => this.#replace(checkpoint, round)),
      replaceJournal: (object, checkpoint, round) =>
        call('replaceJournal', () => {
          const segment = { ...object, position: this.position + 1, at: this.#now() };
          if (segment.position !== checkpoint.position) this.#append(segment, round);
          else this.#store(segment, round);
          this.#replace(checkpoint, round);
          this.onReplaced();
        }),
      endMove: (movedIn) =>
        call('endMove', () => {
          if (movedIn !== this.#view.movedIn) throw new Rejection('wrongState', 'another move has begun');
          this.onMoved();
        }),
      beginRelease: (round) =>
        call('beginRelease', () => {
          if (this.deletedOutputs.length > 0) this.#view = { ...this.#view, releasedIn: round };
          return this.deletedOutputs.splice(0);
        }),
      acceptGaps: () =>
        call('acceptGaps', () => {
          this.#view = { ...this.#view, completeSince: this.#now() };
        }),
      setDeletionPause: (isPaused) =>
        call('setDeletionPause', () => {
          const { isHeld: _, ...view } = this.#view;
          this.#view = isPaused ? { ...view, isHeld: true } : { ...view, releasedIn: view.round };
        }),
      endRelease: () =>
        call('endRelease', () => {
          const { releasedIn: _, ...view } = this.#view;
          this.#view = view;
        }),
      owners: (kind) =>
        call('owners', () => ({
          owned: this.owned.filter((one) => (one.kind === 'job') === (kind === 'jobs')),
          next: null,
        })),
      beginRound: () =>
        call('beginRound', () => {
          this.#view = { ...this.#view, round: Math.max(this.#view.round, this.#now()) };
        }),
      leads: () => call('leads', () => this.leader === member),
    };
  }

  #append(segment: Segment, round: Timestamp): void {
    this.#store(segment, round);
    this.onAppended(segment.position);
  }

  #store(segment: Segment, round: Timestamp): void {
    this.#expectOpen(round);
    this.#view = { ...this.#view, segments: [...this.#view.segments, segment] };
  }

  #replace(checkpoint: Checkpoint, round: Timestamp): void {
    const { segments } = this.#view;
    this.#expectOpen(round);
    if (!segments.some(({ position, id }) => position === checkpoint.position && id === checkpoint.segment))
      throw new Rejection('conflict', 'the journal does not have the segment of this checkpoint');
    const later = segments.filter(({ position }) => position > checkpoint.position);
    this.#view = { ...this.#view, checkpoint, segments: later };
  }

  #expectOpen(round: Timestamp): void {
    if (round < Math.max(this.#view.round - this.#uploadMs, this.#view.movedIn ?? 0))
      throw new Rejection('conflict', 'the upload has taken too long');
  }
}
