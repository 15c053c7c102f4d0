import { lstat, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { makeFolderAtomically, writeFileAtomically } from '../../../node/client/write-whole.ts';
import { tempDataDir } from '../runner/support.ts';

async function* bytes(...texts: string[]): AsyncGenerator<Uint8Array, void> {
  for (const text of texts) yield Buffer.from(text);
}

describe('a file that is written whole', () => {
  it('replaces the target of a link, not the link', async () => {
    const folder = tempDataDir();
    const file = join(folder, 'file');
    const link = join(folder, 'link');
    await writeFile(file, 'before');
    await symlink(file, link);
    expect(await writeFileAtomically(link, bytes('af', 'ter'))).toBe(5);
    expect((await lstat(link)).isSymbolicLink()).toBe(true);
    expect(await readFile(file, 'utf8')).toBe('after');
  });

  it('does not replace a device, as root could do with /dev/null', async () => {
    const folder = tempDataDir();
    const link = join(folder, 'device');
    await symlink('/dev/null', link);
    expect(await writeFileAtomically(link, bytes('gone'))).toBe(4);
    expect(await readFile(link, 'utf8')).toBe('');
    expect(await readdir(folder)).toEqual(['device']);
  });
});

it('creates a folder while another one beside it is being filled', async () => {
  const path = tempDataDir();
  await makeFolderAtomically(join(path, 'a'), () =>
    makeFolderAtomically(join(path, 'b'), (folder) => writeFile(join(folder, 'file'), '')),
  );
  expect((await readdir(path, { recursive: true })).toSorted()).toEqual(['a', 'b', 'b/file']);
});
