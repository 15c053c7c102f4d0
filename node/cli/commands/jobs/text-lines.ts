import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { findInvalidUtf8, refuseInvalidUtf8, toUtf8 } from '../../../../src/base/decode-text.ts';
import { nameOf } from '../../../client/read-input.ts';

const NEWLINE = 0x0a;
/** Longer lines are passed on unfinished, so that their reader can refuse them. */
const LINE_MAX_BYTES = 64 * 1024 * 1024;

/**
 * Converts a text file to validated UTF-8, in pieces of whole lines. Unlike `splitLines`, it never replaces invalid bytes.
 * @throws Rejection `invalidRequest` with the line that is not text
 */
export async function* textLines(input: AsyncIterable<Uint8Array>, file: string): AsyncGenerator<Uint8Array, void> {
  const what = nameOf(file);
  let rest: Uint8Array[] = [];
  let restBytes = 0;
  let lines = 0;
  const finish = (end: Uint8Array): Uint8Array => {
    const whole = rest.length === 0 ? end : Buffer.concat([...rest, end]);
    rest = [];
    restBytes = 0;
    const place = isUtf8(whole) ? null : findInvalidUtf8(whole);
    if (place !== null) refuseInvalidUtf8({ ...place, line: lines + place.line }, what);
    lines += countNewlines(whole);
    return whole;
  };
  for await (const chunk of toUtf8(input, what)) {
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    if (end > 0) yield finish(chunk.subarray(0, end));
    if (end === chunk.length) continue;
    rest.push(chunk.subarray(end));
    restBytes += chunk.length - end;
    if (restBytes > LINE_MAX_BYTES) yield finish(new Uint8Array(0));
  }
  if (restBytes > 0) yield finish(new Uint8Array(0));
}

/**
 * Validates a file before any of it is sent, and returns its number of lines. Returns null for input that can be read
 * only once, such as a pipe, which is validated while it is sent.
 */
export async function checkTextFile(file: string): Promise<number | null> {
  if (file === '-' || !(await stat(file)).isFile()) return null;
  let lines = 0;
  for await (const piece of textLines(createReadStream(file, { highWaterMark: 1024 * 1024 }), file)) {
    lines += countNewlines(piece) + (piece.at(-1) === NEWLINE ? 0 : 1);
  }
  return lines;
}

function countNewlines(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at !== -1; at = bytes.indexOf(NEWLINE, at + 1)) count += 1;
  return count;
}
