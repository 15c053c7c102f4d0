/** The height of a row with one line. It must match that of `.log-row` in style.css. */
export const ROW_PX = 24;
/** When more wrapped rows than this are known, the heights of those that are not drawn are forgotten. */
const WRAPPED_ROWS_MAX = 2000;

/** The positions of rows in pixels. A row counts as one line high until it has been drawn. */
export class RowHeights {
  /** The number of pixels by which each wrapped row is higher than one line. */
  readonly #extras = new Map<number, number>();

  topOf(row: number): number {
    let top = row * ROW_PX;
    for (const [wrapped, extra] of this.#extras) if (wrapped < row) top += extra;
    return top;
  }

  rowAt(top: number): number {
    let low = 0;
    let high = Math.floor(top / ROW_PX);
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.topOf(middle) <= top) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns whether the rows from `first` onwards are known to have these heights. */
  has(first: number, heights: readonly number[]): boolean {
    return heights.every((height, i) => height === ROW_PX + (this.#extras.get(first + i) ?? 0));
  }

  set(first: number, heights: readonly number[]): void {
    if (this.#extras.size > WRAPPED_ROWS_MAX) this.clear();
    for (const [i, height] of heights.entries()) {
      if (height === ROW_PX) this.#extras.delete(first + i);
      else this.#extras.set(first + i, height - ROW_PX);
    }
  }

  clear(): void {
    this.#extras.clear();
  }
}
