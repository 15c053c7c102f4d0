import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { CopyCount } from '../../../../node/blobs/cluster/blob-durability.ts';
import { BlobRepair, type RepairDependencies } from '../../../../node/blobs/cluster/blob-repair.ts';
import type { JudgeCopy } from '../../../../node/blobs/local/eviction.ts';
import { Holders } from '../../../../node/blobs/peers/holders.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { rankHolders } from '../../../../src/content/cas/placement.ts';
import { nameOf, sample } from '../support.ts';

const BLOB = { name: nameOf(sample(1, 10)), size: 10, lastUse: 0, inline: true };
const [FIRST, SECOND, SELF] = rankHolders(BLOB.name, ['a', 'b', 'c'] as NodeId[]) as [NodeId, NodeId, NodeId];

/** This node has a surplus copy, and the holders have theirs. */
function startRepair(use: 'needed' | 'unneeded' = 'needed', blobs = [BLOB]) {
  vi.useFakeTimers();
  const holders = new Holders(Date.now, { self: SELF, store: 's', copies: 2, goneAfterMs: 100 });
  const count = new CopyCount();
  const have = vi.fn(async (_at: NodeId, _names: unknown, _keepMs: number) => ({ found: blobs.map(() => 'here') }));
  const remove = vi.fn(async (_name: unknown, _judge: JudgeCopy) => false);
  const index = { listAfter: async (after: unknown) => (after === null ? blobs : []), rows: async () => [] };
  const areNeeded = vi.fn(async (asked: readonly unknown[]) => asked.map(() => use === 'needed'));
  const fakes = {
    local: { index, remove, areNeeded },
    peers: { have },
    bucket: () => null,
  } as unknown as RepairDependencies;
  const repair = new BlobRepair(
    {
      ...fakes,
      self: SELF,
      holders,
      count,
      logger: pino({ level: 'silent' }),
      clock: Date.now,
      now: Date.now,
    },
    { copies: 2, limits: BLOB_LIMITS },
  );
  const setMembers = (...ids: NodeId[]): void => {
    const members = ids.map((id) => ({ id, addresses: [], store: 's', connected: true, leaving: false }));
    if (holders.update({ members, selfLeaves: false }) === 'copiesLost') count.lower(1);
    repair.membersChanged();
  };
  setMembers(FIRST, SECOND);
  const running = repair.run();
  onTestFinished(async () => {
    repair.stop();
    await running;
    vi.useRealTimers();
  });
  return { have, remove, areNeeded, setMembers };
}

test.each([
  ['is removed once its holders have confirmed theirs', [FIRST, SECOND], 1],
  ['stays if a holder is removed while it confirms its own', [FIRST], 0],
])('a surplus copy %s', async (_, members, removals) => {
  const { have, remove, setMembers } = startRepair();
  have.mockImplementation(async (_at, _names, keepMs) => {
    if (keepMs > 0) setMembers(...members);
    return { found: ['here'] };
  });
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.retryMs);
  expect(remove).toHaveBeenCalledTimes(removals);
});

test('a surplus copy stays if it is used while its holders confirm theirs', async () => {
  const { remove } = startRepair();
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.retryMs);
  const [, judge] = remove.mock.calls[0]!;
  const copy = { ...BLOB, isPinned: false, wasUsedDuringEviction: false };
  expect(judge(copy).stays).toBe(false);
  expect(judge({ ...copy, lastUse: Date.now() }).stays).toBe(true);
});

test('a small surplus copy stays as long as an eviction could take it', async () => {
  const { have, remove } = startRepair('unneeded');
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.retryMs);
  expect(have).toHaveBeenCalled();
  expect(remove).not.toHaveBeenCalled();
});

test('a review finds out what jobs need once for a batch of spare copies', async () => {
  const { areNeeded } = startRepair('unneeded', [BLOB, { ...BLOB }]);
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.retryMs);
  expect(areNeeded.mock.calls.map(([asked]) => asked.length)).toEqual([2]);
});

test('the review after a loss is repeated once', async () => {
  const { have, setMembers } = startRepair();
  setMembers(FIRST);
  await vi.advanceTimersByTimeAsync(BLOB_LIMITS.reviewEveryMs / 2);
  expect(have).toHaveBeenCalledTimes(2);
});
