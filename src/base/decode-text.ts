import { Rejection } from './errors.ts';

/**
 * Decodes text files: UTF-8 with or without a byte-order mark, and UTF-16 with one, as PowerShell writes it. Any other
 * encoding is refused, because a wrong guess would silently change the text.
 */

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

interface Mark {
  readonly encoding: Encoding | 'utf-32';
  readonly bytes: readonly number[];
}

/** The byte-order marks. Longer ones come first, because the mark of UTF-32 begins with that of UTF-16. */
const MARKS: readonly Mark[] = [
  { encoding: 'utf-32', bytes: [0xff, 0xfe, 0, 0] },
  { encoding: 'utf-8', bytes: [0xef, 0xbb, 0xbf] },
  { encoding: 'utf-16le', bytes: [0xff, 0xfe] },
  { encoding: 'utf-16be', bytes: [0xfe, 0xff] },
];
const MARK_BYTES_MAX = 4;
const NEWLINE = 0x0a;
const REMEDY = 'save it as UTF-8';

/**
 * Decodes a text, and returns it without its byte-order mark.
 * @param what names the text in errors, for example `the file jobs.json`
 * @throws Rejection `invalidRequest` with the cause and the position
 */
export function decodeText(bytes: Uint8Array, what: string): string {
  const { encoding, markBytes } = encodingOf(bytes, what);
  const text = bytes.subarray(markBytes);
  try {
    return decoderOf(encoding).decode(text);
  } catch {
    throw notDecodable(text, encoding, what);
  }
}

/**
 * Converts a text that arrives in pieces to UTF-8 without a byte-order mark. Bytes that are not valid UTF-8 pass
 * unchanged, because the caller that splits the text into lines can name the line.
 * @throws Rejection `invalidRequest` for UTF-16 that is damaged or has no mark
 */
export async function* toUtf8(chunks: AsyncIterable<Uint8Array>, what: string): AsyncGenerator<Uint8Array, void> {
  let head: Uint8Array | null = new Uint8Array(0);
  let decoder: TextDecoder | null = null;
  const encoder = new TextEncoder();
  const convert = (bytes: Uint8Array, more: boolean): Uint8Array => {
    if (decoder === null) return bytes;
    try {
      return encoder.encode(decoder.decode(bytes, { stream: more }));
    } catch {
      throw new Rejection('invalidRequest', `${what} is not valid UTF-16: ${REMEDY}`);
    }
  };
  const begin = (bytes: Uint8Array): Uint8Array => {
    const { encoding, markBytes } = encodingOf(bytes, what);
    if (encoding !== 'utf-8') decoder = decoderOf(encoding);
    head = null;
    return convert(bytes.subarray(markBytes), true);
  };
  for await (const chunk of chunks) {
    if (head === null) {
      yield convert(chunk, true);
      continue;
    }
    head = joined(head, chunk);
    if (head.length >= MARK_BYTES_MAX || !mayBecomeMark(head)) yield begin(head);
  }
  if (head !== null) yield begin(head);
  yield convert(new Uint8Array(0), false);
}

/** A byte that is not valid UTF-8, with its position. */
export interface InvalidUtf8Byte {
  readonly byte: number;
  /** The line and the column count from 1, and the column counts bytes. */
  readonly line: number;
  readonly column: number;
}

/** Returns the first byte that is not valid UTF-8, or null if there is none. */
export function findInvalidUtf8(bytes: Uint8Array): InvalidUtf8Byte | null {
  if (isValid(bytes)) return null;
  let valid = 0;
  let invalid = bytes.length;
  while (invalid - valid > 1) {
    const middle = (valid + invalid) >>> 1;
    if (isValid(bytes.subarray(0, middle), 'unfinished')) valid = middle;
    else invalid = middle;
  }
  // The search has found the byte that breaks a character. Step back up to three bytes, to the character's start.
  let offset = valid;
  while (!isValid(bytes.subarray(0, offset))) offset -= 1;
  const before = bytes.subarray(0, offset);
  const line = before.reduce((count, byte) => count + (byte === NEWLINE ? 1 : 0), 1);
  return { byte: bytes[offset] ?? 0, line, column: offset - before.lastIndexOf(NEWLINE) };
}

/**
 * Reports an invalid byte.
 * @throws Rejection `invalidRequest`, always
 */
export function refuseInvalidUtf8({ byte, line, column }: InvalidUtf8Byte, what: string): never {
  const hex = byte.toString(16).toUpperCase().padStart(2, '0');
  throw new Rejection(
    'invalidRequest',
    `${what} is not UTF-8: the byte 0x${hex} in line ${line}, column ${column} is invalid; ${REMEDY}`,
  );
}

function encodingOf(bytes: Uint8Array, what: string): { readonly encoding: Encoding; readonly markBytes: number } {
  const mark = MARKS.find((known) => known.bytes.every((byte, at) => bytes[at] === byte));
  if (mark?.encoding === 'utf-32') throw new Rejection('invalidRequest', `${what} is UTF-32: ${REMEDY}`);
  if (mark !== undefined) return { encoding: mark.encoding, markBytes: mark.bytes.length };
  const [first, second] = bytes;
  if (first !== undefined && second !== undefined && (first === 0) !== (second === 0)) {
    throw new Rejection('invalidRequest', `${what} is UTF-16 without a byte-order mark: ${REMEDY}`);
  }
  return { encoding: 'utf-8', markBytes: 0 };
}

function notDecodable(text: Uint8Array, encoding: Encoding, what: string): Rejection {
  const place = encoding === 'utf-8' ? findInvalidUtf8(text) : null;
  if (place !== null) refuseInvalidUtf8(place, what);
  return new Rejection('invalidRequest', `${what} is not valid UTF-16: ${REMEDY}`);
}

/** Returns a strict decoder. The caller has removed the byte-order mark, so a second one is kept as text. */
function decoderOf(encoding: Encoding): TextDecoder {
  return new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
}

function isValid(bytes: Uint8Array, end: 'finished' | 'unfinished' = 'finished'): boolean {
  try {
    decoderOf('utf-8').decode(bytes, { stream: end === 'unfinished' });
    return true;
  } catch {
    // The decoder reports invalid bytes by throwing.
    return false;
  }
}

function mayBecomeMark(bytes: Uint8Array): boolean {
  return MARKS.some((mark) => bytes.every((byte, at) => mark.bytes[at] === byte));
}

function joined(head: Uint8Array, chunk: Uint8Array): Uint8Array {
  if (head.length === 0) return chunk;
  const whole = new Uint8Array(head.length + chunk.length);
  whole.set(head);
  whole.set(chunk, head.length);
  return whole;
}
