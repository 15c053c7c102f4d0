import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { KeptEvent } from '../../../../src/api/views/to-event-view.ts';

export const EVENTS_PER_BLOCK = 256;
/**
 * A block is compressed once fewer than `EVENTS_PER_BLOCK` events were added in this time. Live readers are past the
 * block by then.
 */
export const PACK_AFTER_MS = 3_000;

interface Block {
  /**
   * The events of the block. While it is packed, the events of jobs are null. Other events are not packed, because they
   * share their records with the state.
   */
  events: readonly (KeptEvent | null)[];
  /** The events of jobs as compressed JSON, with null in place of other events. Null if the block was never packed. */
  packed: Buffer | null;
  timer?: NodeJS.Timeout;
}

/**
 * Holds the newest events, numbered from 0 since the start. The events of jobs are compressed once the node is no
 * longer busy, because as objects they would be most of the heap of a node that has run many jobs.
 */
export class EventBuffer {
  /** Full blocks, by the number of their first event divided by `EVENTS_PER_BLOCK`. */
  readonly #blocks = new Map<number, Block>();
  #newest: KeptEvent[] = [];
  #first = 0;
  #end = 0;

  /** The number of the oldest event. */
  get first(): number {
    return this.#first;
  }

  /** The number that the next event will have. */
  get end(): number {
    return this.#end;
  }

  /** How many events are held as objects. */
  get unpacked(): number {
    const inBlocks = this.#blocks.values().flatMap(({ events }) => events.filter((event) => event !== null));
    return inBlocks.reduce((count) => count + 1, this.#newest.length);
  }

  push(event: KeptEvent): void {
    this.#newest.push(event);
    this.#end += 1;
    if (this.#newest.length < EVENTS_PER_BLOCK) return;
    const block = { events: this.#newest, packed: null };
    this.#blocks.set(blockOf(this.#end - 1), block);
    this.#newest = [];
    this.#packLater(block);
  }

  /** Returns the event with this number, or undefined if it was dropped or does not exist yet. */
  at(number: number): KeptEvent | undefined {
    if (number < this.#first || number >= this.#end) return undefined;
    const block = this.#blocks.get(blockOf(number));
    const place = number % EVENTS_PER_BLOCK;
    if (block?.events[place] === null) {
      unpack(block);
      this.#packLater(block);
    }
    return (block?.events ?? this.#newest)[place] ?? undefined;
  }

  /** Drops the events before this number. */
  dropBefore(number: number): void {
    for (let key = blockOf(this.#first); key < blockOf(number); key += 1) {
      clearTimeout(this.#blocks.get(key)?.timer);
      this.#blocks.delete(key);
    }
    this.#first = number;
  }

  #packLater(block: Block): void {
    const end = this.#end;
    const packIfQuiet = (): void => (this.#end - end < EVENTS_PER_BLOCK ? pack(block) : this.#packLater(block));
    block.timer = setTimeout(packIfQuiet, PACK_AFTER_MS).unref();
  }
}

function blockOf(number: number): number {
  return Math.floor(number / EVENTS_PER_BLOCK);
}

function pack(block: Block): void {
  const { events } = block;
  block.packed ??= compress(events.map((event) => (isOfJob(event) ? event : null)));
  block.events = events.map((event) => (isOfJob(event) ? null : event));
}

function isOfJob(event: KeptEvent | null): boolean {
  return event?.change.kind === 'job';
}

function compress(events: Block['events']): Buffer {
  const compressed = deflateRawSync(JSON.stringify(events), { level: 1 });
  // Copy the result, because zlib returns a view into a larger buffer, which would stay in memory.
  const own = Buffer.allocUnsafeSlow(compressed.length);
  own.set(compressed);
  return own;
}

function unpack(block: Block): void {
  if (block.packed === null) return;
  const ofJobs = JSON.parse(inflateRawSync(block.packed).toString()) as Block['events'];
  block.events = block.events.map((event, place) => event ?? ofJobs[place] ?? null);
}
