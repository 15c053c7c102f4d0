import { createReadStream, promises } from 'node:fs';
import type { Readable } from 'node:stream';
import { isUtf8 } from 'node:buffer';
import { decodeText, findInvalidUtf8, refuseInvalidUtf8 } from '../../src/base/decode-text.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS, type LimitName } from '../../src/base/limits.ts';
import { readAtMost } from '../platform/streams/byte-reader.ts';

/**
 * Opens a file for reading, or returns standard input for `-`.
 * @throws the system's error if the file cannot be opened
 */
export async function openInput(file: string, stdin: Readable): Promise<Readable> {
  if (file === '-') return stdin;
  // The file is opened before it is read, so that a missing file is reported before anything is sent.
  const handle = await promises.open(file);
  if ((await handle.stat()).isDirectory()) {
    await handle.close();
    throw Object.assign(new Error('is a folder'), { code: 'EISDIR', path: file });
  }
  return createReadStream(file, { fd: handle, highWaterMark: 256 * 1024 });
}

/**
 * Reads a file or standard input as text, without its byte-order mark.
 * @throws Rejection `tooLarge`, or `invalidRequest` if the input is not text
 */
export async function readText(file: string, stdin: Readable, limit: LimitName): Promise<string> {
  return decodeText(await readWhole(file, stdin, limit), inputName(file));
}

/**
 * Reads a file or standard input as UTF-8 without any conversion, for data that must arrive with the same bytes.
 * @throws Rejection `tooLarge`, or `invalidRequest` if the input is not UTF-8
 */
export async function readExactText(file: string, stdin: Readable, limit: LimitName): Promise<string> {
  const whole = await readWhole(file, stdin, limit);
  const invalid = isUtf8(whole) ? null : findInvalidUtf8(whole);
  return invalid === null ? whole.toString('utf8') : refuseInvalidUtf8(invalid, inputName(file));
}

async function readWhole(file: string, stdin: Readable, limit: LimitName): Promise<Buffer> {
  const details = { limit: { name: limit, value: LIMITS[limit] } };
  const tooLarge = () => new Rejection('tooLarge', `${inputName(file)} is larger than ${LIMITS[limit]} bytes`, details);
  return await readAtMost(await openInput(file, stdin), LIMITS[limit], tooLarge);
}

/** Returns the name of an input for messages. */
export function inputName(file: string): string {
  return file === '-' ? 'standard input' : file;
}
