import { describe, expect, it } from 'vitest';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { type ContentRoot, walkContent } from '../../../../src/content/cas/walk-content.ts';
import { fileOf, StoredTrees } from './stored-trees.ts';

const tree = (digest: string): ContentRoot => ({ content: 'tree', digest });
const file = (text: string): string => `file ${formatName(fileOf(text))}`;

async function walk({ readBlob }: StoredTrees, roots: readonly ContentRoot[]) {
  let reads = 0;
  const all = walkContent(roots, {
    visited: new Set(),
    async read(folders) {
      reads += 1;
      return await Promise.all(folders.map(readBlob));
    },
  });
  const found = await Array.fromAsync(
    all,
    (one) => `${one.kind === 'folder' && one.bytes === null ? 'missing' : one.kind} ${formatName(one.name)}`,
  );
  return { found, reads };
}

describe('the walk through content', () => {
  it('finds all folders once and their files, without the empty blob', async () => {
    const trees = new StoredTrees();
    const root = trees.add({ 'a/deep/x': 'x', 'b/deep/x': 'x', y: 'y', empty: '' });
    const { found } = await walk(trees, [tree(root), tree(root), tree(trees.add({}))]);
    const folders = [root, trees.add({ 'deep/x': 'x' }), trees.add({ x: 'x' })].map((name) => `folder ${name}`);
    expect(found.toSorted()).toEqual([file('x'), file('y'), ...folders].toSorted());
  });

  it('enters a folder that was also named as a blob', async () => {
    const trees = new StoredTrees();
    const digest = trees.add({ x: 'x' });
    expect((await walk(trees, [{ content: 'blob', digest }, tree(digest)])).found).toContain(file('x'));
  });

  it('continues after roots that are missing, malformed or no folders', async () => {
    const trees = new StoredTrees();
    const missing = formatName(fileOf('missing'));
    const text = formatName(fileOf('text'));
    trees.folders.set(text, Buffer.from('text'));
    const root = trees.add({ x: 'x' });
    const { found } = await walk(trees, [missing, 'no digest', text, root].map(tree));
    expect(found).toEqual([`missing ${missing}`, `folder ${text}`, `folder ${root}`, file('x')]);
  });

  it('reads many folders at a time', async () => {
    const trees = new StoredTrees();
    const roots = Array.from({ length: 500 }, (_, n) => tree(trees.add({ 'in/file': String(n) })));
    const { found, reads } = await walk(trees, roots);
    expect(new Set(found).size).toBe(1500);
    expect(reads).toBeLessThanOrEqual(10);
  });
});
