import { expect, test } from 'vitest';
import { RequestRates } from '../../../../../node/server/service/access/request-rates.ts';
import { type Identity, jobPrincipal } from '../../../../../src/access/auth.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { DEFAULT_PROJECT } from '../../../../../src/projects/project-settings.ts';
import { jobId } from '../../../../src/builders.ts';

function setUp(rates: Readonly<Record<string, number>>) {
  let now = 1_000_000.3;
  const settings = Object.entries(rates).map(([name, requests]) => {
    return [name, { ...DEFAULT_PROJECT, limits: { ...DEFAULT_PROJECT.limits, requests }, index: 1 }] as const;
  });
  const jobs = new Map([[jobId(1), { plan: { project: 'a/b' } }]]) as never;
  const limiter = new RequestRates(
    () => ({ projects: new Map(settings), jobs }),
    () => now,
  );
  /** @returns how many of 100 requests are accepted at once */
  function accepted(identity: Identity): number {
    let count = 0;
    for (; count < 100; count += 1) {
      try {
        limiter.count(identity);
      } catch (error) {
        expect(error).toMatchObject({ code: 'tooManyRequests', details: { limit: { name: 'requests' } } });
        break;
      }
    }
    return count;
  }
  return { accepted, pass: (ms: number) => (now += ms) };
}

const limitedTo = (...projects: string[]): Identity => ({
  principal: { id: 'token:a', token: 'a' as TokenId, kind: 'token' },
  scopes: [],
  grants: [{ projects, scopes: ['jobs:read'] }],
});

test('a project sends at most the requests of one second at once, and then as many as its rate allows', () => {
  const { accepted, pass } = setUp({ a: 7 });
  expect(accepted(limitedTo('a'))).toBe(7);
  pass(500);
  expect(accepted(limitedTo('a'))).toBe(3);
  pass(60_000);
  expect(accepted(limitedTo('a'))).toBe(7);
});

test('the limit of a project applies to its subprojects and its jobs', () => {
  const { accepted, pass } = setUp({ a: 5, 'a/b': 3 });
  expect(accepted(limitedTo('a/b/*'))).toBe(3);
  expect(accepted(limitedTo('a/*'))).toBe(2);
  pass(1_000);
  expect(accepted({ principal: jobPrincipal({ id: jobId(1), attempt: 1 }), scopes: [] })).toBe(3);
});

test('others are not limited', () => {
  const { accepted } = setUp({ a: 1 });
  expect(accepted(limitedTo('b'))).toBe(100);
  expect(accepted({ ...limitedTo(), scopes: ['jobs:write'] })).toBe(100);
});
