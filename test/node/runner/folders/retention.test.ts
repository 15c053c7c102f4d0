import { expect, test } from 'vitest';
import { createRetention } from '../../../../node/runner/folders/retention.ts';

test('only folders that exist are removed, also that of an attempt which is listed as silent too', () => {
  const removed: string[] = [];
  const remover = { remove: (path: string) => removed.push(path) > 0 };
  const retention = createRetention({ remover }, { folder: '/f', limits: { attempts: 3, ageMs: 10, bytes: 10 } });
  const keep = (name: string, hasFolder: boolean) => retention.keep({ name, endedAt: 1, bytes: 0, hasFolder });
  keep('silent', false);
  for (const hasFolder of [false, true, false]) keep('both', hasFolder);
  for (const name of ['a', 'b', 'c']) keep(name, true);
  expect(['silent', 'both', 'a'].map((name) => retention.keeps(name))).toEqual([false, false, true]);
  expect(removed).toEqual(['/f/both']);
});

test('an attempt expires although one that was added before it does not', () => {
  const limits = { attempts: 3, ageMs: 100_000, bytes: 10 };
  const retention = createRetention({ remover: { remove: () => true } }, { folder: '/f', limits });
  retention.keep({ name: 'long', endedAt: 90_000, bytes: 1, hasFolder: true });
  retention.keep({ name: 'short', endedAt: 0, bytes: 1, hasFolder: true });
  const keptAt = (now: number) => {
    retention.removeOld(now);
    return ['long', 'short'].filter((name) => retention.keeps(name));
  };
  expect([90_000, 150_000, 210_000].map(keptAt)).toEqual([['long', 'short'], ['long'], []]);
});
