import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmod, link, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { packTar, type TarHeader } from 'modern-tar';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { TreeFolders, walkTree } from '../../../../src/content/cas/tree.ts';
import { FakeBlobs } from '../../server/http/fake-blobs.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

type Entry = Partial<TarHeader> & { readonly name: string; readonly text?: string };

async function archiveOf(...entries: readonly Entry[]): Promise<Buffer> {
  const packed = entries.map(({ text = '', ...header }) => ({ header: { size: text.length, ...header }, body: text }));
  return Buffer.from(await packTar(packed));
}

async function* inChunks(bytes: Buffer, size = 1000): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** Stores the archive, and describes each entry of its tree. */
async function listed(archive: Buffer, blobs = new FakeBlobs()): Promise<Record<string, string>> {
  const root = parseName(await blobs.putArchive(inChunks(archive), 'project'));
  const list: Record<string, string> = {};
  for await (const entry of walkTree(root, new TreeFolders(async ({ hash }) => blobs.stored.get(hash)!))) {
    if (entry.kind === 'file') {
      const mode = entry.mode?.toString(8) ?? (entry.executable ? '755' : '644');
      list[entry.path] = `${mode} ${blobs.stored.get(entry.digest.hash)?.toString()}`;
    } else list[entry.path] = entry.kind === 'symlink' ? `-> ${entry.target}` : 'folder';
  }
  return list;
}

function lowerLimit(
  name: 'archiveBytes' | 'archiveEntries' | 'archiveHeaderBytes' | 'archiveHeadersTotalBytes' | 'treeEntries',
  value: number,
): void {
  const before = LIMITS[name];
  Object.assign(LIMITS, { [name]: value });
  onTestFinished(() => void Object.assign(LIMITS, { [name]: before }));
}

describe('an archive', () => {
  it.each([['--format=pax'], ['--gzip'], []])(
    'of the program tar with the options %j becomes a tree',
    async (...options) => {
      const folder = await tempFolder();
      const long = 'ä'.repeat(100);
      const large = randomBytes(200_000).toString('hex');
      await mkdir(join(folder, long, 'empty'), { recursive: true });
      const files = { [`${long}/large`]: [large, 0o644], run: ['true', 0o4755], key: ['', 0o600] } as const;
      for (const [name, [text, mode]] of Object.entries(files)) {
        await writeFile(join(folder, name), text);
        await chmod(join(folder, name), mode);
      }
      await link(join(folder, 'run'), join(folder, 'same'));
      await symlink(`${long}/large`, join(folder, 'link'));
      expect(await listed(execFileSync('tar', [...options, '-cf', '-', '-C', folder, '.']))).toEqual({
        [long]: 'folder',
        [`${long}/empty`]: 'folder',
        [`${long}/large`]: `644 ${large}`,
        run: '755 true',
        same: '755 true',
        key: '600 ',
        link: `-> ${long}/large`,
      });
    },
  );

  it('may have a global header, prefixes, repeated entries and no entries for its folders', async () => {
    const deep = `${'a'.repeat(90)}/${'b'.repeat(90)}`;
    const archive = await archiveOf(
      { name: 'pax_global_header', type: 'pax-global-header', text: '18 comment=abcdef\n' },
      { name: './src//main.c', text: 'old' },
      { name: 'copy', type: 'link', linkname: './src/main.c' },
      { name: 'src/./main.c', text: 'new' },
      { name: deep, text: 'deep' },
    );
    expect(await listed(Buffer.concat([gzipSync(archive), Buffer.alloc(100_000)]))).toEqual({
      src: 'folder',
      'src/main.c': '644 new',
      copy: '644 old',
      ['a'.repeat(90)]: 'folder',
      [deep]: '644 deep',
    });
  });

  it.each<[string, ...Entry[]]>([
    ['"../x" is refused: its path contains ".."', { name: '../x' }],
    ['"a/../../x" is refused: its path contains ".."', { name: 'a/../../x' }],
    ['"/srv/x" is refused: its path is absolute', { name: '/srv/x' }],
    ['"l/x" is refused: "l" is a file or link', { name: 'l', type: 'symlink', linkname: '..' }, { name: 'l/x' }],
    ['"l" is refused: it is both a folder and', { name: 'l/x' }, { name: 'l', type: 'symlink', linkname: '..' }],
    ['"." is refused: it is both a folder and', { name: '.' }],
    [
      '"h" is a hard link to "../x", which is no earlier file',
      { name: 'x' },
      { name: 'h', type: 'link', linkname: '../x' },
    ],
    ['"p" is a named pipe', { name: 'p', type: 'fifo' }],
    ['"big" is a sparse file', { name: 'other', pax: { 'GNU.sparse.major': '1', 'GNU.sparse.name': 'big' } }],
  ])('is refused with the message: the entry %s', async (message, ...entries) => {
    const refusal = { code: 'invalidTree', message: expect.stringContaining(`the entry ${message}`) as string };
    await expect(listed(await archiveOf(...entries))).rejects.toMatchObject(refusal);
  });

  it('is refused unless it is complete and undamaged', async () => {
    const whole = await archiveOf({ name: 'first', text: 'x'.repeat(600) }, { name: 'second' });
    const zipped = gzipSync(whole);
    const wrongChecksum = Buffer.concat([zipped.subarray(0, -8), Buffer.alloc(4), zipped.subarray(-4)]);
    await expect(listed(Buffer.alloc(0))).rejects.toThrow('the body is not a tar archive');
    await expect(listed(Buffer.alloc(2000, 'text'))).rejects.toThrow('the body is not a tar archive');
    await expect(listed(whole.subarray(0, 1000))).rejects.toThrow('the archive ends inside the entry "first"');
    await expect(listed(whole.subarray(0, 1536))).rejects.toThrow('truncated or damaged after "first"');
    await expect(listed(Buffer.concat([whole, whole]))).rejects.toThrow('data follows the end of the archive');
    await expect(listed(zipped.subarray(0, -1))).rejects.toThrow('the gzip data is truncated or damaged');
    await expect(listed(wrongChecksum)).rejects.toThrow('the gzip data is truncated or damaged');
  });

  it('takes a name from among the records of an extended header', async () => {
    const text = '5 a=\n11 b=c=d\ne\n14 path=x y=z\n';
    const archive = await archiveOf({ name: 'header', type: 'pax-header', text }, { name: 'other' });
    expect(await listed(archive)).toEqual({ 'x y=z': '644 ' });
  });

  it.each(['0 a=\n', '4 a=\n', '6 a=\n', '5 a=b', 'x a=\n', '4 a\n5 b=\n', '5 a=\n\n'])(
    'is refused with the extended header %j',
    async (text) => {
      const archive = await archiveOf({ name: 'header', type: 'pax-header', text }, { name: 'file' });
      await expect(listed(archive)).rejects.toThrow('a header of the archive is damaged');
    },
  );

  it.each([
    ['archiveBytes', 2000],
    ['archiveHeaderBytes', 100],
    ['treeEntries', 2],
  ] as const)('is refused above the limit %s', async (name, value) => {
    const archive = gzipSync(await archiveOf({ name: `a/b/${'c'.repeat(200)}` }));
    lowerLimit(name, value);
    await expect(listed(archive)).rejects.toMatchObject({ code: 'tooLarge', details: { limit: { name } } });
  });

  it.each<Entry>([
    { name: 'header', type: 'pax-header', text: '5 a=\n' },
    { name: './', type: 'directory' },
  ])('is refused with too many headers of the type $type, which add nothing to its tree', async (header) => {
    const name = 'archiveHeadersTotalBytes';
    const file = { name: 'file', text: 'x'.repeat(5000) };
    lowerLimit(name, 2000);
    expect(await listed(await archiveOf(header, header, file))).toHaveProperty('file');
    const archive = await archiveOf(header, header, header, file);
    await expect(listed(archive)).rejects.toMatchObject({ code: 'tooLarge', details: { limit: { name } } });
  });

  it('gives back its share of the entries in progress, also when it is refused', async () => {
    lowerLimit('archiveEntries', 2);
    const blobs = new FakeBlobs();
    const tooMany = await archiveOf({ name: 'a/b/c' });
    await expect(listed(tooMany, blobs)).rejects.toMatchObject({ code: 'tooManyRequests' });
    for (let round = 0; round < 2; round += 1) await listed(await archiveOf({ name: 'a/b' }), blobs);
  });
});
