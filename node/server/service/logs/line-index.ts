import { styleAfter } from '../../../../src/base/text-style.ts';
import type { OutputStream } from '../../../platform/attempts/output-times.ts';
import type { LogPiece } from '../../../runner/index.ts';
import { Landmarks } from './landmarks.ts';
import { LINE_BYTES, lineEnds } from './line-text.ts';

/** Estimates of the memory that an index uses. */
const BLOCK_BYTES = 200;
const SECTION_BYTES = 1024;

/** Consecutive lines that one stream wrote at one time. */
export interface LineBlock {
  readonly stream: OutputStream;
  readonly at: string;
  /** The offsets in the stream at which the block starts and ends. */
  readonly start: number;
  readonly end: number;
  readonly firstLine: number;
  readonly lines: number;
  /** The style that the earlier output of the stream has left in effect, as `styleAfter` returns it. */
  readonly style: string;
  /** The content, which is present only for an unfinished line, so that it need not be read again. */
  readonly bytes?: Buffer;
}

type UnfinishedLine = Required<Omit<LineBlock, 'firstLine' | 'lines' | 'style'>>;

/** Records where the lines of a log are, with one entry for each piece. A line gets its number when it is finished. */
export class LineIndex {
  readonly numbering: string;
  readonly landmarks = new Landmarks();
  /** How much of each stream was added. */
  readonly offsets = { stdout: 0, stderr: 0 };
  readonly #blocks: LineBlock[] = [];
  readonly #unfinished = new Map<OutputStream, UnfinishedLine>();
  readonly #styles = { stdout: '', stderr: '' };
  #finishedLines = 0;
  #isComplete = false;

  constructor(numbering: string) {
    this.numbering = numbering;
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  get lineCount(): number {
    return this.#finishedLines + this.#unfinished.size;
  }

  get memoryBytes(): number {
    return 2 * LINE_BYTES + this.#blocks.length * BLOCK_BYTES + this.landmarks.sections.length * SECTION_BYTES;
  }

  add({ stream, at, data }: LogPiece): void {
    const before = this.#unfinished.get(stream);
    const start = before?.start ?? this.offsets[stream];
    const bytes = Buffer.concat(before === undefined ? [data] : [before.bytes, data]);
    const ends = lineEnds(bytes);
    const used = ends.at(-1) ?? 0;
    const end = (this.offsets[stream] += data.length);
    if (used > 0) this.#append({ stream, at, start, end: start + used, bytes }, ends);
    this.#unfinished.delete(stream);
    if (used === bytes.length) return;
    this.#unfinished.set(stream, { stream, at, start: start + used, end, bytes: Buffer.from(bytes.subarray(used)) });
  }

  /** Marks the log as ended, which finishes its unfinished lines. */
  complete(): void {
    for (const rest of this.#unfinished.values()) this.#append(rest, [rest.bytes.length]);
    this.#unfinished.clear();
    this.#isComplete = true;
  }

  /** Returns the blocks that have any of these lines. Unfinished lines come last. */
  blocksOf(first: number, last: number): LineBlock[] {
    if (first > last) return [];
    const rests = [...this.#unfinished.values()].map((rest, i) => ({
      ...rest,
      firstLine: this.#finishedLines + 1 + i,
      lines: 1,
      style: this.#styles[rest.stream],
    }));
    return [
      ...this.#blocks.slice(this.#positionOf(first), this.#positionOf(last) + 1),
      ...rests.filter(({ firstLine }) => firstLine >= first && firstLine <= last),
    ];
  }

  #positionOf(line: number): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { firstLine = 0, lines = 0 } = this.#blocks[middle] ?? {};
      if (firstLine + lines > line) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #append({ stream, at, start, end, bytes }: UnfinishedLine, ends: readonly number[]): void {
    const firstLine = this.#finishedLines + 1;
    const style = this.#styles[stream];
    this.#blocks.push({ stream, at, start, end, firstLine, lines: ends.length, style });
    this.#finishedLines += ends.length;
    const text = bytes.toString('latin1', 0, end - start);
    this.#styles[stream] = styleAfter(style, text);
    if (!this.landmarks.mayBeIn(text)) return;
    for (const [i, lineEnd] of ends.entries()) {
      if (!this.landmarks.mayBeIn(text.slice(ends[i - 1], lineEnd))) continue;
      this.landmarks.note(bytes.toString('utf8', ends[i - 1], lineEnd), firstLine + i, at);
    }
  }
}
