import { afterEach, describe, expect, test } from 'vitest';
import { createNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import { randomRuns } from '../../../support/random-runs.ts';
import { PeerProcess } from './peer-process.ts';
import { bytes, connected, eventually, introduce, membersOf, pause, TestCluster, text } from './support.ts';

const cluster = new TestCluster();
const processes = new Set<PeerProcess>();
afterEach(async () => {
  await Promise.all([...processes].map((peer) => peer.kill()));
  processes.clear();
  await cluster.close();
});

/** This process's network and a member in another process, both up. */
async function withProcess(limits = {}) {
  const here = await cluster.start({ limits });
  const key = await createNodeKey();
  const there = await PeerProcess.start(key, cluster.key, membersOf([here]));
  processes.add(there);
  const events: string[] = [];
  here.onConnectivity((_peer, state) => events.push(state));
  here.setMembers(new Map([[nodeIdOf(key), there.addresses]]));
  await eventually(() => events.length > 0);
  return { here, there, key, id: nodeIdOf(key), events };
}

async function echo(network: PeerNetwork, to: Parameters<PeerNetwork['request']>[0]): Promise<string> {
  return text(await network.request(to, 'control', bytes('hello'), { timeoutMs: 10_000 }));
}

describe('a member in another process', () => {
  test('exits once its network is closed', async () => {
    const { there, events } = await withProcess();
    expect(await there.stop()).toBe(0);
    await eventually(() => events.length === 2);
    expect(events).toEqual(['up', 'down']);
  });

  test('is down after a few missed pings while it is frozen, and up when it continues', async () => {
    const { here, there, id, events } = await withProcess({ pingIntervalMs: 100, missedPings: 3 });
    there.freeze();
    await eventually(() => events.at(-1) === 'down');
    expect(here.sendRaft(id, bytes('x'))).toBe('dropped');
    await pause(500);
    expect(here.connected()).toEqual([]);
    there.thaw();
    // With these limits, any short stall of the other process ends the connection again.
    await expect.poll(() => echo(here, id)).toBe('hello');
  });

  test('reconnects after a restart with another port', async () => {
    const { here, there, key, id, events } = await withProcess();
    await there.kill();
    await eventually(() => events.length === 2);
    const again = await PeerProcess.start(key, cluster.key, membersOf([here]));
    processes.add(again);
    expect(again.addresses).not.toEqual(there.addresses);
    await eventually(() => here.connected().includes(id));
    expect(await echo(here, id)).toBe('hello');
  });
});

describe('a member that moved', () => {
  test('is found through the other members', async () => {
    const key = await createNodeKey();
    const first = await cluster.start();
    const third = await cluster.start({ limits: { redialMaxMs: 300, lookupIntervalMs: 300 } });
    const before = await cluster.start({ key });
    const stale = before.addresses();
    await before.close();
    const moved = await cluster.start({ key });
    // The moved node knows only the address of the first node, so the third has to find the moved node.
    moved.setMembers(
      new Map([
        [first.self, first.addresses()],
        [third.self, []],
      ]),
    );
    first.setMembers(membersOf([third, moved]));
    third.setMembers(
      new Map([
        [first.self, first.addresses()],
        [moved.self, stale],
      ]),
    );
    await eventually(() => third.connected().includes(moved.self));
    await connected([first, third, moved]);
  });

  test('is dialled at its new address from the membership', async () => {
    const first = await cluster.start();
    const second = await cluster.start();
    first.setMembers(new Map([[second.self, ['/ip4/127.0.0.1/tcp/1']]]));
    second.setMembers(new Map([[first.self, []]]));
    await pause(200);
    expect(first.connected()).toEqual([]);
    first.setMembers(membersOf([second]));
    await connected([first, second]);
  });
});

describe('members that repeatedly lose their connection', () => {
  test('reconnect each time, report each change once, and leak no socket or timer', async () => {
    const key = await createNodeKey();
    const limits = { redialMinMs: 5, redialMaxMs: 20 };
    const here = await cluster.start({ limits });
    const events: string[] = [];
    here.onConnectivity((_peer, state) => events.push(state));
    const rounds = randomRuns(50);
    const before = handles();
    for (let round = 0; round < rounds; round += 1) {
      const there = await cluster.start({ key, limits });
      there.handle('control', async (_from, body) => body);
      introduce([here, there]);
      await connected([here, there]);
      if (round % 10 === 0) expect(await echo(here, there.self)).toBe('hello');
      await there.close();
      await eventually(() => here.connected().length === 0);
    }
    expect(events).toEqual(Array.from({ length: rounds * 2 }, (_, number) => (number % 2 === 0 ? 'up' : 'down')));
    // libp2p's own timers of the last second run out first.
    await eventually(() => handles() <= before);
  }, 120_000);
});

/** What would hold this process. */
function handles(): number {
  const kinds = ['TCPSocketWrap', 'TCPServerWrap', 'Timeout'];
  return process.getActiveResourcesInfo().filter((kind) => kinds.includes(kind)).length;
}
