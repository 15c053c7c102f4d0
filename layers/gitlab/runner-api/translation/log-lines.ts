import type { Timestamp } from '../../../../src/base/time.ts';

type Stream = 'stdout' | 'stderr';

export interface OutputPiece {
  readonly stream: Stream;
  /** The time at which the piece was written, in RFC 3339 format. */
  readonly at: string;
  readonly data: Uint8Array;
  /** The offset of the piece in its stream, in bytes. */
  readonly offset: number;
}

/** The state of reading a log without frames, between two pieces of it. */
export interface LogReading {
  readonly format: 'plain';
  /** The buffered rest of an unfinished line, as Latin-1. It is shorter than `PART_CHARACTERS`. */
  readonly rest: string;
  /** The line to which `rest` belongs, or null if its beginning has not been passed on either. */
  readonly line: Line | null;
  /** The stream whose last line has no newline yet, because the next line of the log may continue it. */
  readonly open: Stream | null;
  /** The bytes of each output so far. */
  readonly sizes: Readonly<Record<Stream, number>>;
}

/** A line whose first part has been passed on. */
interface Line {
  readonly stream: Stream;
  readonly at: string;
  /** Whether the line began with its time, in which case the next line may continue it. */
  readonly isTimed: boolean;
}

/** The state of reading before the first byte of a log. */
export const INITIAL_LOG_READING: LogReading = {
  format: 'plain',
  rest: '',
  line: null,
  open: null,
  sizes: { stdout: 0, stderr: 0 },
};

/**
 * Matches the prefix that each line has since version 19 of the runner: its time, the number of its stream, `O` or `E`,
 * and `+` if it continues another line.
 */
const PREFIX = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3})\d*Z [0-9a-f]{2}([OE])([ +])/;
const ERASED = '\r\u001B[0K';
/**
 * Matches the marks that let GitLab's pages fold parts of a log. The lengths are limited, because a match is tried at
 * each position of a line.
 */
const SECTION_MARKS = new RegExp(`section_(?:start|end):\\d{1,20}:[^\\r\\n]{0,500}?${RegExp.escape(ERASED)}`, 'g');
/** A longer line is passed on in parts of this length, so that the memory for a line without an end is bounded. */
export const PART_CHARACTERS = 64 * 1024;

/** Separates what was written from the prefix that the runner may have added. `at` is in RFC 3339 format. */
export function splitLine(line: string) {
  const [prefix = '', time, letter, joint] = PREFIX.exec(line) ?? [];
  const stream: Stream = letter === 'E' ? 'stderr' : 'stdout';
  const at = time === undefined ? null : `${time}Z`;
  return { at, stream, isContinued: joint === '+', written: line.slice(prefix.length) };
}

export function withoutSectionMarks(text: string): string {
  return text.replace(SECTION_MARKS, '');
}

/**
 * Turns a piece of the log of a gitlab-runner of any version into output, including the runner's own messages. The same
 * bytes always give the same output, however they are divided.
 */
export function readLog(
  reading: LogReading,
  bytes: Uint8Array,
  now: Timestamp,
): { readonly pieces: readonly OutputPiece[]; readonly reading: LogReading } {
  const lines = (reading.rest + Buffer.from(bytes).toString('latin1')).split('\n');
  const rest = lines.pop() ?? '';
  const output = new Output(reading);
  for (const line of lines) output.addPart(output.addFullParts(line, now), now, { isLast: true });
  return output.finish(output.addFullParts(rest, now));
}

/** Returns the output that is still held back at the end of a log, because it has no newline yet. */
export function readLogEnd({ rest, ...reading }: LogReading, now: Timestamp) {
  const output = new Output({ rest: '', ...reading });
  if (rest !== '') output.addPart(rest, now, { isLast: true });
  output.closeLine(now);
  return output.finish('');
}

/** Collects the pieces of output while a part of a log is read. */
class Output {
  readonly #pieces: { stream: Stream; at: string; text: string; offset: number }[] = [];
  readonly #sizes: Record<Stream, number>;
  #line: Line | null;
  #open: Stream | null;

  constructor({ line, open, sizes }: LogReading) {
    this.#line = line;
    this.#open = open;
    this.#sizes = { ...sizes };
  }

  /** Passes on the full parts of a long line, and returns the rest, which is shorter than a part. */
  addFullParts(line: string, now: Timestamp): string {
    let from = 0;
    for (; line.length - from >= PART_CHARACTERS; from += PART_CHARACTERS) {
      this.addPart(line.slice(from, from + PART_CHARACTERS), now, { isLast: false });
    }
    return line.slice(from);
  }

  addPart(part: string, now: Timestamp, { isLast }: { readonly isLast: boolean }): void {
    const { line, written } = this.#line === null ? this.#beginLine(part, now) : { line: this.#line, written: part };
    const { stream, at, isTimed } = line;
    const text = withoutSectionMarks(written);
    this.#write(stream, at, text);
    const isMark = text === '' && written !== '';
    if (!isMark) this.#open = stream;
    if (isLast && !isTimed && !isMark) this.closeLine(now, at);
    this.#line = isLast ? null : line;
  }

  #beginLine(part: string, now: Timestamp): { readonly line: Line; readonly written: string } {
    const { at: time, stream, isContinued, written } = splitLine(part);
    const at = time ?? new Date(now).toISOString();
    if (!isContinued) this.closeLine(now, at);
    return { line: { stream, at, isTimed: time !== null }, written };
  }

  closeLine(now: Timestamp, at = new Date(now).toISOString()): void {
    if (this.#open !== null) this.#write(this.#open, at, '\n');
    this.#open = null;
  }

  finish(rest: string): { readonly pieces: readonly OutputPiece[]; readonly reading: LogReading } {
    const pieces = this.#pieces.map(({ text, ...piece }) => ({ ...piece, data: Buffer.from(text, 'latin1') }));
    return { pieces, reading: { format: 'plain', rest, line: this.#line, open: this.#open, sizes: this.#sizes } };
  }

  #write(stream: Stream, at: string, text: string): void {
    if (text === '') return;
    const offset = this.#sizes[stream];
    this.#sizes[stream] += text.length;
    const last = this.#pieces.at(-1);
    if (last?.stream === stream && last.text.length < PART_CHARACTERS) last.text += text;
    else this.#pieces.push({ stream, at, text, offset });
  }
}
