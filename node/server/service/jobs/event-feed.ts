import { setImmediate as nextTurn } from 'node:timers/promises';
import { type EventFilter, matchesEvent } from '../../../../src/api/event-filter.ts';
import type { LayerEventRules } from '../../../../src/api/layer.ts';
import type { FeedItem } from '../../../../src/api/views/event-view.ts';
import {
  type EventPosition,
  formatPosition,
  isAfter,
  keptChange,
  type KeptEvent,
  toEventView,
} from '../../../../src/api/views/to-event-view.ts';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import type { ChangeEvent } from '../../../../src/state/index.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { EventBuffer } from './kept-events.ts';

export interface FeedLimits {
  /** The total weight of the kept events: one for each event, and one for each label of its job. */
  readonly weight: number;
  /** The most events that are sent at once. */
  readonly batch: number;
  /** The most events that are filtered before yielding to the event loop. */
  readonly scans: number;
}

export interface FeedTimes {
  /** Readers are woken together, at most once in this time. */
  readonly gatherMs: number;
  /** The time without events after which a reader gets a keep-alive item. */
  readonly aliveMs: number;
}

export const FEED_LIMITS: FeedLimits = { weight: 100_000, batch: 256, scans: 2_000 };
export const FEED_TIMES: FeedTimes = { gatherMs: 10, aliveMs: 15_000 };

/** What one reader wants, and its position. */
interface FeedReader {
  readonly filter: EventFilter;
  readonly layers: LayerEventRules;
  position: EventPosition;
  /** The number of the next event to filter, counted since the start. */
  number: number;
}

/**
 * Keeps the last changes of the state, for readers that continue where they were. Each reader has a position in one
 * shared list. The list does not grow for a slow reader: when its position is dropped, it gets a gap. Entries of the
 * log have the same changes at every node, so a reader may continue at another node.
 */
export class EventFeed {
  readonly #limits: FeedLimits;
  readonly #times: FeedTimes;
  readonly #events = new EventBuffer();
  #weight = 0;
  /** All events after this position are kept. */
  #since: EventPosition;
  #last: EventPosition;
  readonly #changed = new ConditionVariable();
  #waking: NodeJS.Timeout | null = null;

  /** @param applied the log index of the state */
  constructor(applied: number, limits: FeedLimits = FEED_LIMITS, times: FeedTimes = FEED_TIMES) {
    this.#limits = limits;
    this.#times = times;
    this.#since = this.#last = endOfEntry(applied);
  }

  /** @param at the time of the entry */
  changed(changes: readonly ChangeEvent[], index: number, at: Timestamp): void {
    let ordinal = 0;
    for (const event of changes) {
      const change = keptChange(event);
      if (change === null) continue;
      const kept = { index, ordinal, at, change };
      ordinal += 1;
      this.#events.push(kept);
      this.#weight += weightOf(kept);
    }
    this.#last = endOfEntry(index);
    if (ordinal === 0) return;
    while (this.#weight > this.#limits.weight && this.#events.end - this.#events.first > 1) this.#forgetFirst();
    this.#wakeSoon();
  }

  /** Called when a snapshot replaced the state: the single changes are unknown. */
  restored(applied: number): void {
    this.#events.dropBefore(this.#events.end);
    this.#weight = 0;
    this.#since = this.#last = endOfEntry(applied);
    this.#wakeSoon();
  }

  stop(): void {
    if (this.#waking !== null) clearTimeout(this.#waking);
  }

  /**
   * Yields the events after `after` and then new ones, in batches, until the signal aborts. Starts with an `alive`
   * item.
   * @param after null: only new events
   */
  follow(
    after: EventPosition | null,
    filter: EventFilter,
    signal: AbortSignal,
    layers: LayerEventRules,
  ): AsyncGenerator<readonly FeedItem[], void> {
    return this.#read(after ?? this.#last, filter, signal, layers);
  }

  async *#read(
    after: EventPosition,
    filter: EventFilter,
    signal: AbortSignal,
    layers: LayerEventRules,
  ): AsyncGenerator<readonly FeedItem[], void> {
    const reader: FeedReader = { filter, layers, position: after, number: this.#numberAfter(after) };
    yield [{ kind: 'alive', id: formatPosition(after) }];
    let aliveDueAt = performance.now() + this.#times.aliveMs;
    while (!signal.aborted) {
      const begun = reader.number;
      const items = this.#collect(reader);
      // Changes that the filter omits must not postpone the keep-alive, or the client would consider the connection
      // dead.
      if (items.length === 0 && performance.now() >= aliveDueAt) items.push(this.#aliveFor(reader));
      if (items.length > 0) {
        yield items;
        aliveDueAt = performance.now() + this.#times.aliveMs;
      }
      if (reader.number > begun || items.length > 0) await nextTurn();
      else await withTimeout(this.#changed.next(), Math.max(0, aliveDueAt - performance.now()), signal);
    }
  }

  #collect(reader: FeedReader): FeedItem[] {
    const { filter, layers } = reader;
    const items: FeedItem[] = [];
    if (isAfter(this.#since, reader.position)) {
      const gap = { after: formatPosition(reader.position), resumed: formatPosition(this.#since) };
      items.push({ kind: 'gap', gap });
      reader.position = this.#since;
    }
    reader.number = Math.max(reader.number, this.#events.first);
    for (let scans = 0; scans < this.#limits.scans && items.length < this.#limits.batch; scans += 1) {
      const event = this.#events.at(reader.number);
      if (event === undefined) break;
      reader.number += 1;
      // Skip events that the reader has seen: it may come from a node that was ahead of this one.
      if (!isAfter(event, reader.position)) continue;
      reader.position = event;
      if (matchesEvent(event.change, filter, layers)) items.push({ kind: 'event', event: toEventView(event, layers) });
    }
    return items;
  }

  #aliveFor(reader: FeedReader): FeedItem {
    const isAtEnd = reader.number === this.#events.end;
    if (isAtEnd && isAfter(this.#last, reader.position)) reader.position = this.#last;
    return { kind: 'alive', id: formatPosition(reader.position) };
  }

  #forgetFirst(): void {
    const { first } = this.#events;
    const event = this.#events.at(first);
    if (event === undefined) return;
    this.#weight -= weightOf(event);
    this.#since = event;
    this.#events.dropBefore(first + 1);
  }

  /** Returns the number of the first kept event after the position. */
  #numberAfter(position: EventPosition): number {
    let { first: low, end: high } = this.#events;
    // Most readers begin at the end, so we skip the search, which would have to unpack events.
    if (!isAfter(this.#last, position)) return high;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const event = this.#events.at(middle);
      if (event !== undefined && !isAfter(event, position)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #wakeSoon(): void {
    this.#waking ??= setTimeout(() => {
      this.#waking = null;
      this.#changed.notify();
    }, this.#times.gatherMs);
  }
}

function endOfEntry(index: number): EventPosition {
  return { index, ordinal: Infinity };
}

function weightOf({ change }: KeptEvent): number {
  return change.kind === 'job' && change.job !== null ? 1 + Object.keys(change.job.labels).length : 1;
}
