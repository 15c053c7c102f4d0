/** Counts how many `NeededSet`s have each layer of an image, so that a sum of their sizes can count it once. */
export class LayerUses {
  readonly #uses = new Map<string, number>();
  #repeatedBytes = 0;

  /** The bytes by which the sum of the sets is too high: the size of each layer for every use after its first. */
  get repeatedBytes(): number {
    return this.#repeatedBytes;
  }

  of(hash: string): number {
    return this.#uses.get(hash) ?? 0;
  }

  count(hash: string, size: number, by: 1 | -1): void {
    const before = this.of(hash);
    const after = before + by;
    if (after === 0) this.#uses.delete(hash);
    else this.#uses.set(hash, after);
    if (before > 0 && after > 0) this.#repeatedBytes += by * size;
  }
}

/** The layers of all projects, by the use of the sets that have them. */
export type ClusterLayers = Readonly<Record<'names' | 'replacedImages', LayerUses>>;

export function newClusterLayers(): ClusterLayers {
  return { names: new LayerUses(), replacedImages: new LayerUses() };
}
