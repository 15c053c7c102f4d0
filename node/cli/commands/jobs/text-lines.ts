import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { findInvalidUtf8, refuseInvalidUtf8, toUtf8 } from '../../../../src/base/decode-text.ts';
import { nameOf } from '../../../client/read-input.ts';

const NEWLINE = 0x0a;
/** Longer lines are passed on unfinished, so that their reader can refuse them. */
const LINE_MAX_BYTES = 64 * 1024 * 1024;

/**
 * Whole lines of a text file in UTF-8, however it was saved; each piece has at least one.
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
    for (let at = whole.indexOf(NEWLINE); at !== -1; at = whole.indexOf(NEWLINE, at + 1)) lines += 1;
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

/** Checks a file before anything of it is sent. What can be read only once, such as a pipe, is checked as it is read. */
export async function expectTextFile(file: string): Promise<void> {
  if (file === '-' || !(await stat(file)).isFile()) return;
  for await (const _ of textLines(createReadStream(file, { highWaterMark: 1024 * 1024 }), file));
}
