import { expect, it } from 'vitest';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import type { ResultKey } from '../../../../src/jobs/reuse.ts';
import { isReplaced, replaceResults } from '../../../../src/state/tables/replaced-results.ts';

function table() {
  const state = { replacedResults: new Map<string, unknown>() };
  const changes = {
    state,
    now: { at: 0 },
    put: (map: Map<string, unknown>, key: string, value: unknown) => map.set(key, value),
  };
  const jobOf = (hash: string, some: object) =>
    ({ spec: {}, plan: { project: 'p' }, reuse: { kind: 'miss', key: { hash } }, ...some }) as unknown as Job;
  return {
    state,
    replace: (hash: string, before: number, some = {}) => replaceResults(changes as never, jobOf(hash, some), before),
    isGone: (hash: string, readAt: number, some = {}) =>
      isReplaced(state as never, jobOf(hash, some), { hash, readAt } as ResultKey),
  };
}

it('a branch replaces results only for branches, and a protected ref for all', () => {
  const { replace, isGone } = table();
  const ofMain = { hasProtectedResults: true };
  replace('a', 5);
  replace('b', 5, ofMain);
  expect(isGone('a', 4)).toBe(true);
  expect(isGone('a', 4, ofMain)).toBe(false);
  expect(isGone('b', 4)).toBe(true);
  expect(isGone('b', 4, ofMain)).toBe(true);
  replace('c', 5, { spec: { labels: { 'ref.protected': 'true', 'ref.changed': 'true' } } });
  expect(isGone('c', 4, ofMain)).toBe(true);
});

it('more keys than slots bring no replaced result back', () => {
  const { state, replace, isGone } = table();
  const numbers = Array.from({ length: 2 * LIMITS.replacedResults }, (_, at) => at + 1);
  for (const number of numbers) replace(`key ${number}`, number);
  replace('key 1', 0);
  expect(state.replacedResults.size).toBeLessThanOrEqual(LIMITS.replacedResults);
  expect(numbers.filter((number) => !isGone(`key ${number}`, number - 1))).toEqual([]);
});
