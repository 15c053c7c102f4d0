import type { JobId } from '../../../src/base/ids.ts';
import type { DatabaseSnapshot, StateDatabase } from './state-database.ts';

/** A set of jobs, mostly in terms of the keys of the state database. */
export type IdSet =
  /** The jobs whose id follows this prefix in a key. */
  | { readonly kind: 'keys'; readonly prefix: string }
  /** The jobs with these ids, which are in ascending order. */
  | { readonly kind: 'listed'; readonly ids: readonly JobId[] }
  | { readonly kind: 'union' | 'intersection'; readonly sets: readonly IdSet[] };

export interface WalkedId {
  readonly id: JobId;
  /** False if the walk visited this id without finding it in the set. The id can still serve as a cursor. */
  readonly isInSet: boolean;
}

/** A string that sorts after every id. */
const AFTER_IDS = '~';
/**
 * The bounds on the number of keys in one read. Reads grow while most of their keys are used, and stay small when most
 * are skipped.
 */
const READ_KEYS = { min: 8, max: 512 } as const;

/**
 * Moves a descending cursor over a set down to `bound`. Returns an id of at most `bound` such that the set has no id
 * between the two, or null if the set has no id up to `bound`. The result equals `bound` only if `bound` is in the set.
 * The cursor never moves back up. A promise means that keys must be read first: await it and call again.
 */
type Descend = (bound: string) => string | null | Promise<void>;

/**
 * Yields the ids of a set that are below `before`, newest first. In an intersection, each set skips to the position of
 * the previous one (a leapfrog join), so the walk has at most as many steps as the smallest set has ids. An id with
 * `isInSet: false` always belongs to the last set of an intersection.
 */
export async function* walkIds(
  { database, snapshot }: { readonly database: StateDatabase; readonly snapshot: DatabaseSnapshot },
  set: IdSet,
  before: string | null,
): AsyncGenerator<WalkedId> {
  const end = before === null || before > AFTER_IDS ? AFTER_IDS : before;
  const readers: KeyReader[] = [];
  const open = (part: IdSet): Descend => {
    if (part.kind === 'listed') return descendIn(part.ids.filter((id) => id < end));
    if (part.kind !== 'keys') return (part.kind === 'union' ? unite : intersect)(part.sets.map(open));
    const { prefix } = part;
    const keys = database.keys({ gte: prefix, lt: prefix + end, reverse: true, fillCache: false, snapshot });
    const reader = new KeyReader(keys, prefix);
    readers.push(reader);
    return (bound) => reader.descend(bound);
  };
  try {
    const descend = open(set);
    const descendAfterReads = async (bound: string): Promise<string | null> => {
      for (let id = descend(bound); ; id = descend(bound)) {
        if (!(id instanceof Promise)) return id;
        await id;
      }
    };
    for (let id = await descendAfterReads(AFTER_IDS); id !== null; id = await descendAfterReads(justBelow(id))) {
      yield { id: id as JobId, isInSet: (await descendAfterReads(id)) === id };
    }
  } finally {
    await Promise.all(readers.map((reader) => reader.close()));
  }
}

/** Returns the bound just below an id. All ids have the same length, so none lies between the result and `id`. */
function justBelow(id: string): string {
  return id.slice(0, -1) + String.fromCharCode(id.charCodeAt(id.length - 1) - 1);
}

/**
 * Returns the `Descend` of a list.
 * @param ids in ascending order; the ids that are passed are removed from the array
 */
function descendIn(ids: string[]): (bound: string) => string | null {
  return (bound) => {
    while ((ids.at(-1) ?? bound) > bound) ids.pop();
    return ids.at(-1) ?? null;
  };
}

function unite(sets: readonly Descend[]): Descend {
  return (bound) => {
    let highest: string | null = null;
    for (const descend of sets) {
      const id = descend(bound);
      if (id instanceof Promise) return id;
      if (id !== null && (highest === null || id > highest)) highest = id;
    }
    return highest;
  };
}

function intersect(sets: readonly Descend[]): Descend {
  return (bound) => {
    let lowest = bound;
    for (const descend of sets) {
      const id = descend(lowest);
      if (typeof id !== 'string') return id;
      lowest = id;
    }
    return lowest;
  };
}

interface Keys {
  seek(key: string): void;
  nextv(size: number): Promise<string[]>;
  close(): Promise<void>;
}

/** Reads the ids of one range of keys, from the highest down. */
class KeyReader {
  readonly #keys: Keys;
  readonly #prefix: string;
  #descendInRead = descendIn([]);
  #hasEnded = false;
  #position: string | null = null;
  /** How many positions the last read has served. */
  #moves = 0;

  constructor(keys: Keys, prefix: string) {
    this.#keys = keys;
    this.#prefix = prefix;
  }

  descend(bound: string): ReturnType<Descend> {
    const id = this.#descendInRead(bound);
    if (id === null) return this.#hasEnded ? null : this.#read(bound);
    if (id !== this.#position) this.#moves += 1;
    this.#position = id;
    return id;
  }

  close(): Promise<void> {
    return this.#keys.close();
  }

  async #read(bound: string): Promise<void> {
    // A seek to a key outside of the range would end the iterator.
    if (bound !== AFTER_IDS) this.#keys.seek(this.#prefix + bound);
    const keys = await this.#keys.nextv(Math.min(Math.max(2 * this.#moves, READ_KEYS.min), READ_KEYS.max));
    this.#moves = 0;
    this.#hasEnded = keys.length === 0;
    this.#descendInRead = descendIn(keys.map((key) => key.slice(this.#prefix.length)).reverse());
  }
}
