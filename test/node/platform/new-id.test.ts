import { version } from 'uuid';
import { expect, it, onTestFinished, vi } from 'vitest';
import { newId } from '../../../node/platform/new-id.ts';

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
