import { expect, test } from 'vitest';
import { Lease } from '../../../src/async/lease.ts';

const MS = 1000;

function setUp() {
  const time = { now: 0 };
  const renewals: PromiseWithResolvers<void>[] = [];
  const renew = (): Promise<void> => {
    const renewal = Promise.withResolvers<void>();
    renewals.push(renewal);
    return renewal.promise;
  };
  const lease = new Lease({ renew, clock: () => time.now }, { ms: MS });
  const first = Promise.all([lease.hold(), lease.hold()]);
  return { time, renewals, lease, first };
}

test('callers share a renewal, and need no other while the lease is young', async () => {
  const { time, renewals, lease, first } = setUp();
  renewals[0]?.resolve();
  await first;
  time.now = MS / 2 - 1;
  await lease.hold();
  expect(renewals).toHaveLength(1);
});

test('a lease in use is renewed before it ends, while the caller continues', async () => {
  const { time, renewals, lease, first } = setUp();
  renewals[0]?.resolve();
  await first;
  time.now = MS / 2;
  await lease.hold();
  expect(renewals).toHaveLength(2);
});

test('a renewal that began too long before a call does not count for it', async () => {
  const { time, renewals, lease, first } = setUp();
  time.now = MS;
  const late = lease.hold();
  renewals[0]?.resolve();
  await first;
  await expect.poll(() => renewals).toHaveLength(2);
  renewals[1]?.reject(new Error('no answer'));
  await expect(late).rejects.toThrow('no answer');
});
