import { expect, test } from 'vitest';
import { WriteGroups } from '../../../../node/blobs/local/write-groups.ts';

test('changes that arrive during a write are written together afterwards, in order', async () => {
  const written: (readonly number[])[] = [];
  const groups = new WriteGroups<number>(async (changes) => {
    written.push(changes);
    await new Promise((resolve) => setTimeout(resolve, 1));
  });
  const first = groups.add(1);
  await new Promise((resolve) => setImmediate(resolve));
  const rest = [groups.add(2), groups.add(3)];
  await Promise.all([first, ...rest]);
  expect(written).toEqual([[1], [2, 3]]);
});

test('a failed write is reported to its whole group, and the next one proceeds', async () => {
  let isFull = true;
  const groups = new WriteGroups<number>(async () => {
    if (isFull) throw new Error('full');
  });
  const failed = await Promise.allSettled([groups.add(1), groups.add(2)]);
  expect(failed.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  isFull = false;
  await groups.add(3);
  await groups.settled();
});
