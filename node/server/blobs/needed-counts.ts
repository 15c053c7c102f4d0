import type { Needed, NeededChange } from '../../blobs/local/needed-blobs.ts';

type Kind = keyof Needed;

/** Counts how often each tree and blob is needed, and collects the resulting changes. */
export class NeededCounts {
  readonly #kinds = { trees: new Counts(), blobs: new Counts() };

  need(kind: Kind, name: string): void {
    this.#kinds[kind].add(name);
  }

  drop(kind: Kind, name: string): void {
    this.#kinds[kind].remove(name);
  }

  clear(): void {
    for (const counts of Object.values(this.#kinds)) counts.clear();
  }

  /** Everything that is needed. */
  takeAll(): NeededChange {
    const { trees, blobs } = this.#kinds;
    const needed = { trees: trees.all(), blobs: blobs.all() };
    this.take();
    return { kind: 'all', needed };
  }

  /** What has changed since the last call of this or `takeAll`; null for nothing. */
  take(): NeededChange | null {
    const [trees, blobs] = [this.#kinds.trees.take(), this.#kinds.blobs.take()];
    const lists = [trees.added, trees.dropped, blobs.added, blobs.dropped];
    if (lists.every((list) => list.length === 0)) return null;
    const added = { trees: trees.added, blobs: blobs.added };
    return { kind: 'some', added, dropped: { trees: trees.dropped, blobs: blobs.dropped } };
  }
}

class Counts {
  readonly #counts = new Map<string, number>();
  readonly #added = new Set<string>();
  readonly #dropped = new Set<string>();

  add(name: string): void {
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    if (count === 0 && !this.#dropped.delete(name)) this.#added.add(name);
  }

  remove(name: string): void {
    const count = this.#counts.get(name) ?? 0;
    if (count > 1) this.#counts.set(name, count - 1);
    else if (this.#counts.delete(name) && !this.#added.delete(name)) this.#dropped.add(name);
  }

  all(): readonly string[] {
    return [...this.#counts.keys()];
  }

  take(): { readonly added: readonly string[]; readonly dropped: readonly string[] } {
    const taken = { added: [...this.#added], dropped: [...this.#dropped] };
    this.#added.clear();
    this.#dropped.clear();
    return taken;
  }

  clear(): void {
    this.#counts.clear();
    this.#added.clear();
    this.#dropped.clear();
  }
}
