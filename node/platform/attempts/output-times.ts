import { appendFileSync, renameSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Timestamp } from '../../../src/base/time.ts';
import { FILE_MODE } from './attempt-layout.ts';

export type OutputStream = 'stdout' | 'stderr';

/** The sizes of both outputs at a point in time. */
export interface OutputMark {
  readonly at: Timestamp;
  readonly stdout: number;
  readonly stderr: number;
}

/** The maximum number of marks per attempt. Beyond it, every other mark is dropped. */
export const MARKS_MAX = 4096;
/**
 * The number of bytes at the end of the file that are read first. A reader that follows a growing log needs no earlier
 * marks, and parsing thousands takes milliseconds.
 */
const LAST_BYTES = 4096;
/**
 * The minimum time between two marks once marks have been dropped. It doubles each time that they are dropped again.
 */
const FIRST_GAP_MS = 500;

/**
 * Records when the outputs of an attempt grew, in a file next to them. The output files themselves show only the time
 * of the last write. The file is missing if the attempt ends before its outputs are first measured.
 */
export class OutputTimes {
  readonly #path: string;
  #marks: OutputMark[] = [];
  #last: OutputMark = { at: 0, stdout: 0, stderr: 0 };
  #gapMs = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Records the sizes of the outputs if they have changed.
   * @throws a system error
   */
  note(mark: OutputMark): void {
    const { at, stdout, stderr } = this.#last;
    if (stdout === mark.stdout && stderr === mark.stderr) return;
    const wasEmptied = mark.stdout < stdout || mark.stderr < stderr;
    if (!wasEmptied && mark.at - at < this.#gapMs) return;
    this.#last = mark;
    // After a truncation, the earlier marks describe bytes that no longer exist, so they are dropped.
    if (wasEmptied) this.#marks = [];
    this.#marks.push(mark);
    if (this.#marks.length > MARKS_MAX) this.#thinOut();
    else if (!wasEmptied) return appendFileSync(this.#path, formatMark(mark), { mode: FILE_MODE });
    // The rename is atomic, so a concurrent reader sees either the old or the new file.
    writeFileSync(`${this.#path}.new`, this.#marks.map(formatMark).join(''), { mode: FILE_MODE });
    renameSync(`${this.#path}.new`, this.#path);
  }

  #thinOut(): void {
    this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
    this.#gapMs = Math.max(FIRST_GAP_MS, this.#gapMs * 2);
  }
}

/** Formats a mark as one line. */
export function formatMark({ at, stdout, stderr }: OutputMark): string {
  return `${at} ${stdout} ${stderr}\n`;
}

/**
 * Parses the lines of a file of marks. Incomplete and malformed lines are skipped, so their bytes count for the next
 * mark.
 */
export function parseMarks(text: string): readonly OutputMark[] {
  return text.split('\n').slice(0, -1).flatMap(parseMark);
}

function parseMark(line: string): readonly OutputMark[] {
  const [at = NaN, stdout = NaN, stderr = NaN] = line.split(' ').map(Number);
  return [at, stdout, stderr].every((number) => Number.isSafeInteger(number) && number >= 0)
    ? [{ at, stdout, stderr }]
    : [];
}

/**
 * Returns all marks for the bytes after `from`, possibly preceded by earlier marks. There are none for an attempt that
 * ended before its outputs were first measured.
 */
export async function readMarks(path: string, from: Omit<OutputMark, 'at'>): Promise<readonly OutputMark[]> {
  const file = await open(path, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
  if (file === null) return [];
  try {
    const start = (await file.stat()).size - LAST_BYTES;
    if (start > 0) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(LAST_BYTES), 0, LAST_BYTES, start);
      const text = buffer.toString('latin1', 0, bytesRead);
      const last = parseMarks(text.slice(text.indexOf('\n') + 1));
      const [first] = last;
      if (first !== undefined && first.stdout <= from.stdout && first.stderr <= from.stderr) return last;
    }
    return parseMarks(await file.readFile('latin1'));
  } finally {
    await file.close();
  }
}
