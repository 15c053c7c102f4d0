import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { changedPaths } from '../../../src/content/cas/changed-paths.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../src/content/cas/directory.ts';
import { buildTree, type TreeEntry, TreeFolders, walkTree } from '../../../src/content/cas/tree.ts';
import { selectTree } from '../../../src/jobs/select-tree.ts';

const PATHS = ['.env', 'a.go', 'docs/a.md', 'src/.rc', 'src/a.go', 'src/[id]/b.ts', 'src/gen/c.go', 'src/gen/keep'];

const blobs = new Map<string, Uint8Array>();
const folders = new TreeFolders(async (name) => blobs.get(name.hash)!);

function store(bytes: Uint8Array): Digest {
  const digest = { function: 'sha256', hash: hash('sha256', bytes), size: bytes.length } as Digest;
  blobs.set(digest.hash, bytes);
  return digest;
}

function file(path: string, text = path): TreeEntry & { kind: 'file' } {
  return { kind: 'file', path, digest: store(Buffer.from(text)), executable: false, mode: null };
}

const treeOf = (entries: readonly TreeEntry[]): Digest => buildTree(entries, store).root;
const ALL = treeOf(PATHS.map((path) => file(path)));

function select(patterns: readonly string[], root: BlobName = ALL, base = ''): Promise<Digest> {
  return selectTree({ folders, write: (folder) => store(encodeDirectory(folder)) }, { root, base, patterns });
}

async function filesIn(root: BlobName): Promise<string> {
  const entries = await Array.fromAsync(walkTree(root, folders));
  return entries
    .flatMap(({ kind, path }) => (kind === 'directory' ? [] : path))
    .toSorted()
    .join(' ');
}

describe('selectTree', () => {
  it.each([
    ['docs', 'docs/a.md'],
    ['./docs/ a.go', 'a.go docs/a.md'],
    ['*.go', 'a.go'],
    ['**/*.go', 'a.go src/a.go src/gen/c.go'],
    ['src/*rc *env', '.env src/.rc'],
    ['{docs,src/gen}/*.{md,go}', 'docs/a.md src/gen/c.go'],
    ['src/[id]', 'src/[id]/b.ts'],
    ['src !src/gen !**/*.ts', 'src/.rc src/a.go'],
    ['src/gen !src src/gen/keep', 'src/gen/keep'],
    ['!src !*.go', '.env docs/a.md'],
    ['!**', ''],
    ['!*/', '.env a.go'],
    ['!**/', '.env a.go'],
    ['*/** !src', 'docs/a.md'],
    ['src/gen !**/k*/ !**/c*/**', 'src/gen/c.go src/gen/keep'],
  ])('selects with `%s` the files `%s`, and the same again from those', async (written, expected) => {
    const patterns = written.split(' ');
    const selected = await select(patterns);
    expect(await filesIn(selected)).toBe(expected);
    expect(await select(patterns, selected)).toEqual(selected);
  });

  it('keeps only the base folder, at its path', async () => {
    expect(await filesIn(await select(['*.go'], ALL, 'src'))).toBe('src/a.go');
  });

  it('selects a link, but not what it points to', async () => {
    const tree = treeOf([file('real/a'), { kind: 'symlink', path: 'link', target: 'real' }]);
    expect(await filesIn(await select(['link'], tree))).toBe('link');
  });

  it.each([
    ['scr', 'scr'],
    ['docs scr', 'scr'],
    ['a.go/', 'a.go/'],
    ['src src/gen/*.c **/*.rs **/*.ts', 'src/gen/*.c **/*.rs'],
    ['docs a.go !*.go', 'a.go'],
  ])('refuses `%s`, because `%s` selects nothing', async (written, unmatched) => {
    await expect(select(written.split(' '))).rejects.toMatchObject({
      message: `inputs.only: no file is selected by ${unmatched}`,
    });
  });

  it('accepts a pattern if one of its alternatives selects a file', async () => {
    expect(await filesIn(await select(['{docs,*.lock}']))).toBe('docs/a.md');
  });
});

it('finds the paths at which two trees differ', async () => {
  const link = (target: string): TreeEntry => ({ kind: 'symlink', path: 'd/link', target });
  const before = treeOf([file('same'), file('d/text', '1'), file('d/mode'), link('a'), file('gone/a')]);
  const after = treeOf([file('same'), file('d/text', '2'), { ...file('d/mode'), executable: true }, link('b')]);
  expect(await Array.fromAsync(changedPaths(folders, before, after))).toEqual(['d/link', 'd/mode', 'd/text', 'gone']);
});
