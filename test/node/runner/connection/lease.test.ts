import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { bootClockMs, createLease, ifExpired } from '../../../../node/runner/connection/lease.ts';

test('a lease expires when it is not renewed in time', () => {
  let now = 1000;
  const lease = createLease({ clockMs: () => now });
  expect(lease.isExpired()).toBe(false);
  lease.renew(100);
  now += 99;
  expect(lease.isExpired()).toBe(false);
  lease.renew(100);
  now += 99;
  expect(lease.isExpired()).toBe(false);
  now += 1;
  expect(lease.isExpired()).toBe(true);
  lease.renew(null);
  now += 1e9;
  expect(lease.isExpired()).toBe(false);
});

test('the clock of leases never goes back', () => {
  const first = bootClockMs();
  expect(bootClockMs()).toBeGreaterThanOrEqual(first);
});

test('a renewal that arrived while the process was suspended counts, but only from when it was sent', async () => {
  let now = 1000;
  const lease = createLease({ clockMs: () => now });
  const temp = await makeTempFolder('lease');
  onTestFinished(() => temp.remove());
  const server = createServer((socket) => socket.on('data', (until) => lease.renew(100, Number(until))));
  const path = join(temp.path, 'socket');
  await once(server.listen(path), 'listening');
  const client = connect(path);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  await Promise.all([once(client, 'connect'), once(server, 'connection')]);
  const ended: string[] = [];
  async function standStill(sentUntil: number): Promise<void> {
    lease.renew(10);
    // As the checks of the runner process, this begins in a timer.
    await sleep(1);
    client.write(String(sentUntil));
    now += 1000;
    ifExpired(lease, () => ended.push(`${sentUntil}`));
    await nextTurn();
    await nextTurn();
  }
  await standStill(2050);
  expect(ended).toEqual([]);
  await standStill(2900);
  expect(ended).toEqual(['2900']);
});
