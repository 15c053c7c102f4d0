import { version } from 'uuid';
import { expect, it, onTestFinished, vi } from 'vitest';
import { idInLogOrder, newId } from '../../../node/platform/new-id.ts';

it('makes ids that ascend within a millisecond and when the clock is set back, each with its own random end', () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const ids = Array.from({ length: 600 }, newId);
  vi.setSystemTime(Date.now() - 60_000);
  ids.push(newId());
  expect(ids).toEqual([...new Set(ids)].toSorted());
  expect(new Set(ids.map(version))).toEqual(new Set([7]));
  expect(new Set(ids.map((id) => id.slice(-10))).size).toBeGreaterThan(590);
});

it('ids in the order of the log ascend while its time stands still', () => {
  const ids = [idInLogOrder(1000, 9), idInLogOrder(1000, 10), idInLogOrder(1000, 5000), idInLogOrder(1001, 5001)];
  expect(ids.toSorted()).toEqual(ids);
});
