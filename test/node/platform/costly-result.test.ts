import { expect, it } from 'vitest';
import { CostlyResult } from '../../../node/platform/costly-result.ts';

it('shares running work, and reuses its result for nine times as long as it took', async () => {
  let now = 0;
  let runs = 0;
  const compute = async (): Promise<number> => {
    await Promise.resolve();
    now += 100;
    return (runs += 1);
  };
  const result = new CostlyResult(compute, () => now);
  expect(await Promise.all([result.get(), result.get()])).toEqual([1, 1]);
  now += 899;
  expect(await result.get()).toBe(1);
  now += 1;
  expect(await result.get()).toBe(2);
});

it('tries again after an error', async () => {
  const outcomes = [() => Promise.reject(new Error('broken')), () => Promise.resolve('counted')];
  const result = new CostlyResult(
    async () => await outcomes.shift()?.(),
    () => 0,
  );
  await expect(result.get()).rejects.toThrow('broken');
  expect(await result.get()).toBe('counted');
});
