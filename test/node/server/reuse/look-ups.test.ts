import { expect, it } from 'vitest';
import { LookUps } from '../../../../node/server/reuse/look-ups.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { Command } from '../../../../src/state/index.ts';

it.each([
  [true, 3, 'fresh'],
  [true, Infinity, 'noKey'],
  [false, 3, 'noKey'],
])('a job with fresh: %s whose key fails %d times misses with the cause %s', async (fresh, faults, cause) => {
  const job = { id: 'j', state: 'waiting', why: 'reuse', spec: { reuse: { fresh } }, plan: { project: 'p' } };
  const jobs = new Map([['j', job]]);
  const proposed = Promise.withResolvers<Command>();
  const propose = async (_by: unknown, [command]: Command[]) => {
    jobs.clear();
    proposed.resolve(command!);
    return [{ ok: true }];
  };
  let calls = 0;
  const keyOf = async () => {
    if ((calls += 1) <= faults) throw new Fault('blobUnavailable', 'a member restarts');
    return { hash: 'h' };
  };
  new LookUps({
    replica: { state: { jobs }, propose },
    keys: { keyOf },
    search: { find: async () => ({ kind: 'miss', miss: { cause: 'fresh' } }) },
    runs: { record: async () => {} },
    count() {},
    sleep: async () => {},
  } as never).start();
  expect(await proposed.promise).toMatchObject({ kind: 'missResult', miss: { cause } });
});
