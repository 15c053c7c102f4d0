import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { crc32 } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { unzip, writeZip, zipFolder } from '../../../../layers/gitlab/archives/zip.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

test('an archive fails with the error of a file that cannot be read to its end', async () => {
  async function* damaged(): AsyncGenerator<Uint8Array, void> {
    yield Buffer.from('a');
    throw new Error('damaged');
  }
  const open = async (): Promise<Readable> => Readable.from(damaged(), { objectMode: false });
  const archive = writeZip([{ kind: 'file', path: 'file', size: 2, permissions: 0o644, open }], {});
  await expect(buffer(archive)).rejects.toThrow('damaged');
});

const LINK = 0o120777;
const DEFLATED = 8;

interface RawEntry {
  /** Each character is one byte, here and in `data`. */
  readonly name: string;
  readonly data?: string;
  readonly mode?: number;
  readonly method?: number;
  readonly checksum?: number;
}

/** An archive of one entry, without the checks that a library makes. */
function rawZip({ name, data = 'x', mode = 0o100644, method = 0, checksum }: RawEntry): Buffer {
  const nameBytes = Buffer.from(name, 'latin1');
  const bytes = Buffer.from(data, 'latin1');
  const shared = Buffer.alloc(26);
  shared.writeUInt16LE(method, 4);
  shared.writeUInt32LE(checksum ?? crc32(bytes), 10);
  shared.writeUInt32LE(bytes.length, 14);
  shared.writeUInt32LE(bytes.length, 18);
  shared.writeUInt16LE(nameBytes.length, 22);
  const local = Buffer.concat([Buffer.from('PK\x03\x04'), shared, nameBytes, bytes]);
  const attributes = Buffer.alloc(14);
  attributes.writeUInt16LE(mode, 8);
  const central = Buffer.concat([Buffer.from('PK\x01\x02\x14\x03'), shared, attributes, nameBytes]);
  const end = Buffer.alloc(18);
  end.writeUInt16LE(1, 4);
  end.writeUInt16LE(1, 6);
  end.writeUInt32LE(central.length, 8);
  end.writeUInt32LE(local.length, 12);
  return Buffer.concat([local, central, Buffer.from('PK\x05\x06'), end]);
}

async function tempFolder(): Promise<string> {
  const { path, remove } = await makeTempFolder('zip');
  onTestFinished(remove);
  return path;
}

async function extract(entry: RawEntry): Promise<string> {
  const folder = await tempFolder();
  const archive = join(folder, 'zip');
  const to = join(folder, 'to');
  await writeFile(archive, rawZip(entry));
  await mkdir(to);
  await unzip(archive, to, { maxBytes: 10_000, tooLarge: () => new Error('too large') });
  return to;
}

test.each<[string, RawEntry, string, string?]>([
  ['NUL in a name', { name: 'a\0b' }, 'is not a valid file name'],
  ['a name that is not UTF-8', { name: 'caf\xe9' }, 'is not UTF-8'],
  ['a name of 256 bytes', { name: 'a'.repeat(256) }, 'is not a valid file name'],
  ['an empty name', { name: '' }, 'is not a valid file name'],
  ['a path that leaves the folder', { name: 'a/../../b' }, '".." is not a valid file name'],
  ['an absolute path', { name: '/a' }, 'is an absolute path'],
  ['too many levels', { name: `${'a/'.repeat(128)}b` }, 'treeDepth', 'tooLarge'],
  ['a path beyond the limit', { name: `${'a'.repeat(200)}/`.repeat(21) }, 'treePathBytes', 'tooLarge'],
  ['a path beyond that of the system', { name: `${'a'.repeat(255)}/`.repeat(16) }, 'too long', 'tooLarge'],
  ['a named pipe', { name: 'a', mode: 0o010644 }, 'is neither a file'],
  ['a link without a target', { name: 'a', mode: LINK, data: '' }, 'has an invalid target'],
  ['NUL in a target', { name: 'a', mode: LINK, data: 'b\0c' }, 'has an invalid target'],
  ['a target that is not UTF-8', { name: 'a', mode: LINK, data: '\xff' }, 'is not UTF-8'],
  ['a target of 4096 bytes', { name: 'a', mode: LINK, data: 'b'.repeat(4096) }, 'is too long'],
  ['damaged compressed data', { name: 'a', method: DEFLATED, data: '\xff\xff' }, 'invalid block type'],
  ['an unknown compression', { name: 'a', method: 99 }, 'compression method'],
  ['changed content', { name: 'a', checksum: 1 }, 'does not match its checksum'],
])('an archive with %s is refused', async (_what, entry, message, code = 'invalidRequest') => {
  await expect(extract(entry)).rejects.toMatchObject({ code, message: expect.stringContaining(message) as string });
});

test.each([
  ['a\\b', 'a\\b'],
  ['c:d', 'c:d'],
  ['./a//b', 'a/b'],
  ['caf\xc3\xa9', 'café'],
])('the entry %s is extracted as %s', async (name, path) => {
  expect(await readFile(join(await extract({ name }), path), 'utf8')).toBe('x');
});

test('the entry for the root of an archive is skipped', async () => {
  expect(await readdir(await extract({ name: './', data: '' }))).toEqual([]);
});

test('a file whose name an archive would change is refused', async () => {
  const folder = await tempFolder();
  await writeFile(join(folder, 'a\\b'), '');
  await expect(zipFolder(folder)).rejects.toThrow('a\\b cannot be put into a zip archive');
  await expect(buffer(writeZip([{ kind: 'directory', path: 'a\\b', size: 0 }], {}))).rejects.toThrow('backslash');
});
