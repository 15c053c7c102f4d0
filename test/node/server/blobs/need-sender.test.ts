import { expect, it } from 'vitest';
import type { ContentNeed, NeededChange } from '../../../../node/blobs/needed/needs.ts';
import { StagedNeeds } from '../../../../node/blobs/needed/staged-needs.ts';
import { NEEDS_PER_MESSAGE, NeedSender } from '../../../../node/server/blobs/need-sender.ts';

function needsOf(project: string, length: number): ContentNeed[] {
  return Array.from({ length }, (_, n) => ({ project, use: 'names', content: 'blob', digest: `sha256:${n}` }));
}

function connect() {
  const staged = new StagedNeeds();
  const partSizes: number[] = [];
  /** The changes that took effect, by message. */
  const messages: NeededChange[][] = [];
  const sender = new NeedSender({
    stageNeeds(from, needs) {
      partSizes.push(needs.length);
      staged.add(from, needs);
    },
    needAll: (changes) => messages.push(changes.map((change) => staged.resolve(change))),
  });
  return { sender, partSizes, messages };
}

it('sends a set in parts, which take effect together with the changes that were made meanwhile', async () => {
  const { sender, partSizes, messages } = connect();
  const all = { kind: 'all', needed: needsOf('old', 2 * NEEDS_PER_MESSAGE + 1) } as const;
  const some = { kind: 'some', added: needsOf('new', 1), dropped: [] } as const;
  sender.add(all);
  sender.add(some);
  expect(partSizes).toEqual([NEEDS_PER_MESSAGE]);
  expect(messages).toEqual([]);
  expect(await sender.after(async () => messages.length)).toBe(1);
  expect(partSizes).toEqual([NEEDS_PER_MESSAGE, NEEDS_PER_MESSAGE, 1]);
  expect(messages).toEqual([[all, some]]);
});

it.each([0, 1])('does not mix a set with one of %i needs that replaces it on the way', async (length) => {
  const { sender, messages } = connect();
  const first = { kind: 'all', needed: needsOf('old', NEEDS_PER_MESSAGE + 1) } as const;
  const second = { kind: 'all', needed: needsOf('new', length) } as const;
  sender.add(first);
  sender.add(second);
  await sender.flush();
  expect(messages).toEqual([[first, second]]);
  expect(sender.flush()).toBeNull();
});
