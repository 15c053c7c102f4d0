import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import type { JournalView } from '../../../src/space/bucket.ts';
import { DELETION_PAUSES, type DeletionPause, type BucketLog } from '../api/bucket.ts';
import type { BucketObjects } from './bucket-objects.ts';

export interface JournalMarksDependencies {
  readonly log: Pick<BucketLog, 'read' | 'setDeletionPause'>;
  readonly objects: Pick<BucketObjects, 'listMarks' | 'putMark' | 'deleteMark'>;
}

/** Says that a cluster has committed this segment at this position. */
export interface Mark {
  readonly position: number;
  readonly segment: string;
}

interface Comparison {
  /** The names of all marks. */
  readonly names: readonly string[];
  readonly foreign: readonly Mark[];
  /** The segments of this cluster that another one has declared gone. */
  readonly ownGone: readonly Mark[];
  readonly view: JournalView;
}

const MARK = /^([0-9]{1,15})-([0-9a-f]{32})$/;
/** Precedes the name of the last mark of a cluster that an operator has declared gone. */
const GONE = 'gone-';
const REQUESTS_AT_ONCE = 8;

/**
 * Keeps a trace of the committed journal in the bucket. A copy of the members' disks has the same cluster id as the
 * original, so only these marks show that two clusters are writing. Whichever notices it first leaves a pause in the
 * bucket, which stops the deletions of both.
 */
export class JournalMarks {
  readonly #dependencies: JournalMarksDependencies;
  #pauses: readonly DeletionPause[] = [];

  constructor(dependencies: JournalMarksDependencies) {
    this.#dependencies = dependencies;
  }

  /** The deletion pauses as of the latest call. */
  get pauses(): readonly DeletionPause[] {
    return this.#pauses;
  }

  /**
   * Compares the marks with the journal, and returns the pauses. This must precede each deletion and each checkpoint,
   * because the marks of the positions that a checkpoint has replaced can no longer be compared.
   */
  async compare(): Promise<readonly DeletionPause[]> {
    const { objects, log } = this.#dependencies;
    const { names, foreign, ownGone, view } = await this.#read();
    const pauses = new Set(DELETION_PAUSES.filter((pause) => names.includes(pauseMarkName(pause))));
    if (view.isHeld) pauses.add('rebuilt');
    // A verification may have ended the pause since the marks were listed.
    else if (pauses.has('rebuilt') && (await objects.listMarks()).includes(pauseMarkName('rebuilt')))
      await log.setDeletionPause(true);
    const isNews = foreign.length + ownGone.length > 0 && !pauses.has('secondWriter');
    this.#pauses = [...(isNews ? pauses.add('secondWriter') : pauses)];
    if (isNews) await objects.putMark(pauseMarkName('secondWriter'));
    // The member that committed the last segment may have died before its mark, or may run an earlier version.
    const last = lastMarkOf(view);
    if (last !== null && !names.includes(markName(last))) await objects.putMark(markName(last));
    return this.#pauses;
  }

  /** Stops the deletions because of a second writer that leaves no marks. */
  async pauseForSecondWriter(): Promise<void> {
    await this.#dependencies.objects.putMark(pauseMarkName('secondWriter'));
    await this.compare();
  }

  /**
   * Ends a pause. That of a second writer returns by itself if the writer is still at work, or starts again: it then
   * finds one of its own segments declared gone.
   */
  async release(pause: DeletionPause): Promise<void> {
    const { objects, log } = this.#dependencies;
    if (pause === 'secondWriter') {
      const { foreign, ownGone } = await this.#read();
      const last = foreign.toSorted((one, other) => one.position - other.position).at(-1);
      if (last !== undefined) await objects.putMark(GONE + markName(last));
      await this.#deleteAll(foreign);
      for (const mark of ownGone) await objects.deleteMark(GONE + markName(mark));
    }
    await objects.deleteMark(pauseMarkName(pause));
    if (pause === 'rebuilt') await log.setDeletionPause(false);
    await this.compare();
  }

  /** Deletes the marks that the checkpoint has replaced. The mark of the checkpoint's own position stays. */
  async deleteReplaced({ checkpoint }: JournalView): Promise<void> {
    if (checkpoint === null) return;
    const marks = parseMarks(await this.#dependencies.objects.listMarks());
    await this.#deleteAll(marks.filter(({ position }) => position < checkpoint.position));
  }

  async #read(): Promise<Comparison> {
    const { objects, log } = this.#dependencies;
    const names = await objects.listMarks();
    // A mark is written after its commit, so a journal that is read after the list has all marks of this cluster.
    const view = await log.read(0);
    const { checkpoint, segments } = view;
    const own = new Map(segments.map(({ position, id }) => [position, id]));
    if (checkpoint !== null) own.set(checkpoint.position, checkpoint.segment);
    const isForeign = ({ position, segment }: Mark): boolean =>
      position >= (checkpoint?.position ?? 0) && own.get(position) !== segment;
    const gone = parseMarks(names.filter((name) => name.startsWith(GONE)).map((name) => name.slice(GONE.length)));
    const ownGone = gone.filter(({ position, segment }) => own.get(position) === segment);
    return { names, foreign: parseMarks(names).filter(isForeign), ownGone, view };
  }

  async #deleteAll(marks: readonly Mark[]): Promise<void> {
    await forEachAtOnce(marks, REQUESTS_AT_ONCE, (mark) => this.#dependencies.objects.deleteMark(markName(mark)));
  }
}

export function markName({ position, segment }: Mark): string {
  return `${position}-${segment}`;
}

export function pauseMarkName(pause: DeletionPause): string {
  return `hold-${pause}`;
}

/** Returns the name of the mark that keeps a cluster from claiming the prefix again, because another one has adopted it. */
export function fenceName(clusterId: string): string {
  return `fenced-${clusterId}`;
}

export function parseMarks(names: readonly string[]): readonly Mark[] {
  return names.flatMap((name) => {
    const [, position, segment] = MARK.exec(name) ?? [];
    return segment === undefined ? [] : [{ position: Number(position), segment }];
  });
}

/** Returns the position and id of the last segment of a view that was read from the beginning. */
export function lastMarkOf({ segments, checkpoint }: JournalView): Mark | null {
  const last = segments.at(-1);
  return last === undefined ? checkpoint : { position: last.position, segment: last.id };
}
