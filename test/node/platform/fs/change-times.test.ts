import { expect, it } from 'vitest';
import { showsAllChanges, untilNextTick } from '../../../../node/platform/fs/change-times.ts';

it('waits until the clock of the file system has left its present tick', async () => {
  const readings = [7, 7, 7, 8];
  await untilNextTick(() => readings.shift() ?? 0);
  expect(readings).toEqual([]);
});

it('does not trust a file system in memory', () => {
  expect(showsAllChanges('/dev')).toBe(false);
});
