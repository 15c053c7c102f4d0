import { isUtf8 } from 'node:buffer';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { invalidTreeError } from '../../../src/content/cas/directory.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';

export type TarEntry = { readonly name: string } & (
  | {
      readonly kind: 'file';
      readonly mode: number;
      readonly size: number;
      /** The caller must read all of it before it asks for the next entry. */
      readonly content: AsyncIterable<Uint8Array>;
    }
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink' | 'hardLink'; readonly target: string }
  | { readonly kind: 'other'; readonly what: string }
);

/** The values of extended headers, by their names in the pax format. */
type Attributes = Map<string, Buffer>;

const BLOCK_BYTES = 512;
const ZEROS = Buffer.alloc(BLOCK_BYTES);
const FIELDS = {
  name: [0, 100],
  mode: [100, 108],
  size: [124, 136],
  checksum: [148, 156],
  type: [156, 157],
  target: [157, 257],
  magic: [257, 263],
  prefix: [345, 500],
} as const;

const EXTENSION_TYPES = new Set(['x', 'g', 'L', 'K']);
const SPARSE = 'a sparse file (use GNU tar without --sparse, or BSD tar with --no-read-sparse)';
const OTHER_TYPES: Readonly<Record<string, string>> = { 3: 'a device', 4: 'a device', 6: 'a named pipe', S: SPARSE };
const SPARSE_ATTRIBUTES = ['GNU.sparse.major', 'GNU.sparse.size'];
const USED_ATTRIBUTES = new Set(['path', 'linkpath', 'size', 'GNU.sparse.name', ...SPARSE_ATTRIBUTES]);

/**
 * Yields the entries of a tar archive in the formats ustar, pax and GNU. An entry of the kind `other` is the last one.
 * The decoder of modern-tar does not suit here: it reports GNU's sparse files as regular ones with other content, and
 * replaces the bytes of names that are not UTF-8.
 * @throws Rejection `invalidTree`, also for an archive without its end marker; `tooLarge`
 */
export async function* readTar(source: AsyncIterable<Uint8Array>): AsyncGenerator<TarEntry, void> {
  const reader = new ByteReader(source);
  let attributes: Attributes = new Map();
  let previous: string | null = null;
  let headerBytes = 0;
  try {
    for (;;) {
      const header = await reader.readExactly(BLOCK_BYTES);
      if (header?.equals(ZEROS) === true) return await expectOnlyZeros(reader);
      if (header === null || !hasValidChecksum(header)) throw unreadable(previous);
      const type = fieldOf(header, 'type').toString('latin1');
      const extension = EXTENSION_TYPES.has(type) ? await readExtension(reader, numberIn(header, 'size')) : null;
      headerBytes += BLOCK_BYTES + (extension?.length ?? 0);
      expectHeadersWithinLimit(headerBytes);
      if (extension !== null) {
        addAttributes(attributes, type, extension);
        continue;
      }
      const entry = toEntry(reader, header, attributes);
      attributes = new Map();
      previous = entry.name;
      yield entry;
      if (entry.kind === 'other') return;
    }
  } finally {
    await reader.close();
  }
}

function toEntry(reader: ByteReader, header: Buffer, attributes: Attributes): TarEntry {
  const name = decodeName(attributes.get('GNU.sparse.name') ?? attributes.get('path') ?? nameIn(header));
  if (SPARSE_ATTRIBUTES.some((key) => attributes.has(key))) return { name, kind: 'other', what: SPARSE };
  const type = fieldOf(header, 'type').toString('latin1');
  switch (type) {
    case '\0':
    case '0':
    case '7': {
      const given = attributes.get('size');
      const size = given === undefined ? numberIn(header, 'size') : digitsOf(given, 10);
      // The oldest format has no type for folders.
      if (name.endsWith('/') && size === 0) return { name, kind: 'directory' };
      return { name, kind: 'file', mode: numberIn(header, 'mode'), size, content: contentOf(reader, name, size) };
    }
    case '1':
    case '2': {
      const target = decodeName(attributes.get('linkpath') ?? untilNul(fieldOf(header, 'target')));
      return { name, kind: type === '1' ? 'hardLink' : 'symlink', target };
    }
    case '5':
      return { name, kind: 'directory' };
    default:
      return { name, kind: 'other', what: OTHER_TYPES[type] ?? `of the type ${JSON.stringify(type)}` };
  }
}

async function* contentOf(reader: ByteReader, name: string, size: number): AsyncGenerator<Uint8Array, void> {
  const truncated = (): Rejection => invalidTreeError(`the archive ends inside the entry ${JSON.stringify(name)}`);
  for (let left = size; left > 0;) {
    const bytes = await reader.read(left);
    if (bytes === null) throw truncated();
    left -= bytes.length;
    yield bytes;
  }
  if ((await reader.readExactly(paddingAfter(size))) === null) throw truncated();
}

async function readExtension(reader: ByteReader, size: number): Promise<Buffer> {
  const limit = { name: 'archiveHeaderBytes', value: LIMITS.archiveHeaderBytes };
  if (size > limit.value) {
    throw new Rejection('tooLarge', `an extended header of the archive has more than ${limit.value} bytes`, { limit });
  }
  const padded = await reader.readExactly(size + paddingAfter(size));
  if (padded === null) throw invalidTreeError('the archive ends inside an extended header');
  return padded.subarray(0, size);
}

/**
 * Limits the total size of the headers. They cost more to read than content, and the limits of trees miss headers that
 * add no entry.
 */
function expectHeadersWithinLimit(bytes: number): void {
  const limit = { name: 'archiveHeadersTotalBytes', value: LIMITS.archiveHeadersTotalBytes };
  if (bytes > limit.value) {
    throw new Rejection('tooLarge', `the headers of the archive have more than ${limit.value} bytes together`, {
      limit,
    });
  }
}

/**
 * Adds the values of an extended header to the attributes. A global header (`g`), in which `git archive` writes the
 * commit, is ignored.
 */
function addAttributes(attributes: Attributes, type: string, extension: Buffer): void {
  if (type === 'L') attributes.set('path', untilNul(extension));
  if (type === 'K') attributes.set('linkpath', untilNul(extension));
  if (type !== 'x') return;
  // A header may have 200,000 records, and the thread serves all projects, so a record must cost little.
  const text = extension.toString('latin1');
  // A record is "LENGTH KEY=VALUE\n", and its length includes all of that.
  const recordStart = /(\d+) ([^=]*)=/y;
  for (let at = 0; at < text.length;) {
    recordStart.lastIndex = at;
    const [, length, key] = recordStart.exec(text) ?? [];
    const end = at + Number(length);
    if (key === undefined || recordStart.lastIndex >= end || text[end - 1] !== '\n') throw damagedHeader();
    if (USED_ATTRIBUTES.has(key)) attributes.set(key, extension.subarray(recordStart.lastIndex, end - 1));
    at = end;
  }
}

/**
 * Checks that only zeros follow the end marker. Reading to the end also verifies the checksum of a compressed archive.
 */
async function expectOnlyZeros(reader: ByteReader): Promise<void> {
  for (let bytes = await reader.read(BLOCK_BYTES); bytes !== null; bytes = await reader.read(BLOCK_BYTES)) {
    if (!bytes.equals(ZEROS.subarray(0, bytes.length))) {
      throw invalidTreeError('data follows the end of the archive: send one archive, not several in a row');
    }
  }
}

function hasValidChecksum(header: Buffer): boolean {
  const [start, end] = FIELDS.checksum;
  let sum = 0;
  for (let at = 0; at < BLOCK_BYTES; at += 1) sum += at >= start && at < end ? 0x20 : (header[at] ?? 0);
  return Number.parseInt(header.toString('latin1', start, end), 8) === sum;
}

/**
 * Returns the name in a header, with its prefix. GNU's format has another magic, and stores times in the place of the
 * prefix.
 */
function nameIn(header: Buffer): Buffer {
  const name = untilNul(fieldOf(header, 'name'));
  const prefix = untilNul(fieldOf(header, 'prefix'));
  const hasPrefix = prefix.length > 0 && fieldOf(header, 'magic').toString('latin1') === 'ustar\0';
  return hasPrefix ? Buffer.concat([prefix, Buffer.from('/'), name]) : name;
}

/** Reads a numeric field, which is octal text, or binary after the byte 0x80 if the number is too large for that. */
function numberIn(header: Buffer, name: 'mode' | 'size'): number {
  const field = fieldOf(header, name);
  if (field[0] !== 0x80) return digitsOf(untilNul(field), 8);
  return field.subarray(1).reduce((value, byte) => value * 256 + byte, 0);
}

function digitsOf(bytes: Buffer, radix: 8 | 10): number {
  const text = bytes.toString('latin1').trim();
  if (!(radix === 8 ? /^[0-7]*$/ : /^\d+$/).test(text)) throw damagedHeader();
  return Number.parseInt(`0${text}`, radix);
}

function decodeName(bytes: Buffer): string {
  const text = bytes.toString();
  if (!isUtf8(bytes))
    throw invalidTreeError(`the name ${JSON.stringify(text.slice(0, 200))} in the archive is not UTF-8`);
  return text;
}

function fieldOf(header: Buffer, name: keyof typeof FIELDS): Buffer {
  return header.subarray(...FIELDS[name]);
}

function untilNul(bytes: Buffer): Buffer {
  const end = bytes.indexOf(0);
  return end === -1 ? bytes : bytes.subarray(0, end);
}

function paddingAfter(size: number): number {
  return (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES;
}

function damagedHeader(): Rejection {
  return invalidTreeError('a header of the archive is damaged');
}

function unreadable(previous: string | null): Rejection {
  if (previous !== null)
    return invalidTreeError(`the archive is truncated or damaged after ${JSON.stringify(previous)}`);
  return invalidTreeError(
    'the body is not a tar archive, plain or with gzip; with curl, send one with -T or --data-binary, not with -d',
  );
}
