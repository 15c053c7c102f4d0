import type { LogSection } from '../../src/api/views/log-view.ts';

/** Converts between line numbers, which start at 1, and the rows that are visible after folding, which start at 0. */
export class Folds {
  readonly rowCount: number;
  /** The first and last line of each hidden range, in order. */
  readonly #hidden: (readonly [number, number])[] = [];

  constructor(lineCount: number, folded: readonly Pick<LogSection, 'firstLine' | 'lastLine'>[]) {
    for (const { firstLine, lastLine } of folded) {
      if (firstLine > (this.#hidden.at(-1)?.[1] ?? 0)) this.#hidden.push([firstLine + 1, lastLine ?? lineCount]);
    }
    this.rowCount = this.#hidden.reduce((rows, [first, last]) => rows - (last - first + 1), lineCount);
  }

  lineAt(row: number): number {
    let line = row + 1;
    for (const [first, last] of this.#hidden) {
      if (line < first) break;
      line += last - first + 1;
    }
    return line;
  }

  /** Returns the row of a line. For a hidden line, this is the row of its section's title. */
  rowOf(line: number): number {
    return this.#hidden.reduce((row, [first, last]) => row - Math.max(0, Math.min(line, last) - first + 1), line - 1);
  }
}
