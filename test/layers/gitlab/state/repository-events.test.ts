import { expect, it } from 'vitest';
import { removeEventOf } from '../../../../layers/gitlab/state/repository-events.ts';

it.each([
  ['e1', null],
  ['e2', 'e2'],
])('after the event e1 has expired, a head with the event %s has %s', (before, after) => {
  const place = { repository: 'app', ref: 'refs/heads/work' };
  const tables = {
    repositoryEvents: new Map([['e1', { id: 'e1', ...place, isReported: true }]]),
    repositoryHeads: new Map([['app refs/heads/work', { ...place, event: before }]]),
  };
  const put = (table: Map<string, unknown>, key: string, value: unknown) => table.set(key, value);
  removeEventOf({ state: { of: () => tables }, put } as never, { event: 'e1', status: 'failed' } as never);
  expect(tables.repositoryEvents.get('e1')).toBeNull();
  expect(tables.repositoryHeads.get('app refs/heads/work')?.event).toBe(after);
});
