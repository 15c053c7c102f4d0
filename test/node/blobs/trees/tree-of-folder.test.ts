import { execFileSync } from 'node:child_process';
import { chmod, link, lstat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ScannedEntry } from '../../../../node/blobs/trees/scan-folder.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { treeOf } from '../../../../node/blobs/trees/tree-of-folder.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { turnsDuring } from '../../worker/trees/turns-during.ts';

async function* scanned(source: string, size: number): AsyncGenerator<ScannedEntry, void> {
  yield { kind: 'file', path: 'file', source, size, executable: false, mode: null };
}

const SMALL_BYTES = BLOB_LIMITS.shortBytes;

test.each([SMALL_BYTES, SMALL_BYTES + 1])(
  'a FIFO or a link in place of a file of %i bytes neither blocks nor is followed',
  async (size) => {
    const folder = await tempFolder();
    const [pipe, link, other] = ['pipe', 'link', 'other'].map((name) => join(folder, name)) as [string, string, string];
    execFileSync('mkfifo', [pipe]);
    await writeFile(other, Buffer.alloc(size));
    await symlink(other, link);
    await expect(treeOf(scanned(pipe, size))).rejects.toMatchObject({ code: 'invalidTree' });
    await expect(treeOf(scanned(link, size))).rejects.toMatchObject({ code: 'ELOOP' });
    expect((await treeOf(scanned(other, size))).bytes).toBe(size);
  },
);

test.each([SMALL_BYTES, SMALL_BYTES + 1])(
  'a hard link to a file of %i bytes that the owner of the folder may not read is refused',
  async (size) => {
    const folder = await tempFolder();
    const original = join(folder, 'original');
    const linked = join(folder, 'linked');
    await writeFile(original, Buffer.alloc(size), { mode: 0o600 });
    const { uid } = await lstat(original);
    expect((await treeOf(scanned(original, size), { owner: uid + 1 })).bytes).toBe(size);
    await link(original, linked);
    await expect(treeOf(scanned(linked, size), { owner: uid + 1 })).rejects.toMatchObject({ code: 'invalidTree' });
    expect((await treeOf(scanned(linked, size), { owner: uid })).bytes).toBe(size);
    await chmod(original, 0o644);
    expect((await treeOf(scanned(linked, size), { owner: uid + 1 })).bytes).toBe(size);
  },
);

test('other work continues while many small files are read', async () => {
  const source = join(await tempFolder(), 'file');
  await writeFile(source, 'small');
  async function* many(): AsyncGenerator<ScannedEntry, void> {
    for (let at = 0; at < 1000; at += 1) {
      yield { kind: 'file', path: `${at}`, source, size: 5, executable: false, mode: null };
    }
  }
  expect(await turnsDuring(() => treeOf(many()))).toBeGreaterThan(10);
});
