import { kindOfName, type SpaceUsage } from '../../../../src/space/kinds.ts';
import {
  type ChangeEvent,
  type LimitFill,
  type KeptContent,
  type LimitUse,
  needsWarning,
  usedPart,
} from '../../../../src/state/index.ts';
import { limitUses } from '../../../../src/state/member.ts';
import { CostlyResult } from '../../../platform/costly-result.ts';
import { every, type Repeating } from '../../../platform/every.ts';
import type { BlobSpace } from '../../../blobs/index.ts';
import type { Member } from '../../member/member.ts';
import { keptBytesOf } from './kept-bytes.ts';
import { limitWarnings } from './limit-warnings.ts';

const REVIEW_MS = 30_000;
/**
 * Once lasting names of this fraction of the store were set, the content is measured at once. Pushes of images can
 * fill a store between two periodic reviews, and the jobs of other teams would then fail before any warning.
 */
const REVIEWED_GROWTH_PART = 1 / 20;
/** Between exact measurements, the sizes may include content that is no longer needed. */
const EXACT_EVERY_MS = 5 * 60_000;
/**
 * When the store is estimated to be this full, its blobs are counted too, because the estimate assumes an even spread
 * over the members.
 */
const COUNT_FROM_PART = 0.4;
/** The live heap is estimated as the minimum of this many samples. */
const HEAP_SAMPLES = 4;

export interface LimitWatchDependencies {
  readonly blobs: Pick<BlobSpace, 'measureAll' | 'usage'>;
  readonly heap: () => LimitFill;
  /** Returns the number of final jobs, or null if this node has not counted them. Only the leader counts them. */
  readonly finalJobs: () => number | null;
}

/**
 * Tracks how much of each limit is used, and warns when one is nearly reached. The blob thread measures the content.
 */
export class LimitWatch {
  readonly #member: Member;
  readonly #dependencies: LimitWatchDependencies;
  readonly #exactMeasurement: CostlyResult<void>;
  readonly #count: CostlyResult<SpaceUsage | null>;
  #heaps: readonly LimitFill[] = [];
  #content: KeptContent | null = null;
  /** The unevictable bytes that the last count found. Reset to 0 while the store is below `COUNT_FROM_PART`. */
  #countedBytes = 0;
  #exactAt = Number.NEGATIVE_INFINITY;
  #uses: readonly LimitUse[] = [];
  #isMeasuring = false;
  /** The size of the lasting names that were set since the last measurement began. */
  #namedBytes = 0;
  #timer: Repeating | null = null;

  constructor(member: Member, dependencies: LimitWatchDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#exactMeasurement = new CostlyResult(() => this.#measureExactly(), member.monotonicNow);
    this.#count = new CostlyResult(() => this.#countBlobs(), member.monotonicNow);
  }

  /** How much of each limit is used, as of the last review or measurement. */
  get uses(): readonly LimitUse[] {
    return this.#uses;
  }

  start(): void {
    this.#timer ??= every(REVIEW_MS, () => void this.review());
    void this.review();
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = null;
  }

  changed(changes: readonly ChangeEvent[]): void {
    for (const change of changes) {
      const name = change.kind === 'contentName' ? change.name : null;
      if (name !== null && kindOfName(name) === null) this.#namedBytes += name.bytes;
    }
    this.#measureIfGrown();
  }

  /** Updates the uses. The limits of the state are evaluated first, so that they do not wait for a slow measurement. */
  async review(): Promise<void> {
    this.#heaps = [...this.#heaps, this.#dependencies.heap()].slice(-HEAP_SAMPLES);
    this.#evaluate();
    if (this.#isMeasuring) return;
    await this.#tryToMeasure();
    await this.#countIfFilling();
  }

  /**
   * Counts the blobs as `BlobSpace.usage` does. Callers share one count, which also corrects the estimated usage of
   * the store.
   */
  usage(): Promise<SpaceUsage | null> {
    return this.#count.get();
  }

  /**
   * Measures the content exactly, for a client that wants the present values.
   * @throws Fault as `measureAll`
   */
  async refresh(): Promise<void> {
    await this.#exactMeasurement.get();
  }

  #measureIfGrown(): void {
    const hasGrown = this.#namedBytes > (this.#content?.store.max ?? 0) * REVIEWED_GROWTH_PART;
    if (hasGrown && this.#timer !== null && !this.#isMeasuring) void this.#tryToMeasure();
  }

  async #tryToMeasure(): Promise<void> {
    this.#isMeasuring = true;
    this.#namedBytes = 0;
    try {
      await this.#measure();
    } catch (err) {
      this.#member.logger.debug({ err }, 'the content that cannot be evicted was not measured');
    } finally {
      this.#isMeasuring = false;
    }
    this.#measureIfGrown();
  }

  /**
   * Measures the content. An exact measurement reads trees again, so it is made only rarely and before each new
   * warning.
   */
  async #measure(): Promise<void> {
    const { replica, monotonicNow } = this.#member;
    const { blobs } = this.#dependencies;
    if (monotonicNow() - this.#exactAt >= EXACT_EVERY_MS) return await this.#measureExactly();
    const content = await blobs.measureAll('share');
    const known = new Set(this.#uses.filter(needsWarning).map(keyOf));
    const found = limitUses(replica.state, { content, heap: null, finalJobs: null }).filter(needsWarning);
    if (found.some((use) => !known.has(keyOf(use)))) return await this.#measureExactly();
    this.#content = content;
    this.#evaluate();
  }

  async #measureExactly(): Promise<void> {
    const { monotonicNow } = this.#member;
    const { blobs } = this.#dependencies;
    this.#content = await blobs.measureAll('exactShare');
    if (this.#content !== null) this.#exactAt = monotonicNow();
    this.#evaluate();
  }

  async #countIfFilling(): Promise<void> {
    if (this.#content === null || usedPart(this.#content.store) < COUNT_FROM_PART) {
      this.#countedBytes = 0;
      return;
    }
    await this.usage().catch((err: unknown) => this.#member.logger.debug({ err }, 'the blobs were not counted'));
  }

  async #countBlobs(): Promise<SpaceUsage | null> {
    const usage = await this.#dependencies.blobs.usage();
    this.#countedBytes = keptBytesOf(usage?.parts ?? []);
    this.#evaluate();
    return usage;
  }

  #evaluate(): void {
    const { replica, warnings } = this.#member;
    const { finalJobs } = this.#dependencies;
    const [heap = null] = this.#heaps.toSorted((a, b) => a.used - b.used);
    const content = this.#content && withStoreOfAtLeast(this.#content, this.#countedBytes);
    this.#uses = limitUses(replica.state, { content, heap, finalJobs: finalJobs() });
    for (const { code, limit, detail } of limitWarnings(this.#uses, replica.isLeader ? 'leader' : 'follower')) {
      warnings.set(code, detail, limit);
    }
  }
}

function withStoreOfAtLeast(content: KeptContent, bytes: number): KeptContent {
  return { ...content, store: { ...content.store, used: Math.max(content.store.used, bytes) } };
}

function keyOf({ limit, project }: LimitUse): string {
  return `${limit} ${project ?? ''}`;
}
