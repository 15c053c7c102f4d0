import { describe, expect, it, onTestFinished } from 'vitest';
import { createNodeKey } from '../../../../node/platform/libp2p/identity.ts';
import type { Witness } from '../../../../node/server/p2p/copy-check.ts';
import { breaksPromises, type RaftPosition, type RaftPromises } from '../../../../node/server/p2p/log-position.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { bytes, connected, eventually, introduce, membersOf, type NetworkPlan, TestCluster, text } from './support.ts';

const A = 'a' as NodeId;
const B = 'b' as NodeId;

function setUp() {
  const cluster = new TestCluster();
  onTestFinished(() => cluster.close());
  let starts = 0;
  async function start(index: number, plan: NetworkPlan = {}) {
    const position: RaftPosition = { session: `start-${(starts += 1)}`, term: 1, vote: null, index, lastIndex: index };
    const promises = new Map<NodeId, RaftPromises>();
    const found: string[] = [];
    const refusals: string[] = [];
    const witness: Witness = {
      position: () => position,
      promisesOf: (member) => promises.get(member) ?? null,
      observe: (member, seen) => void promises.set(member, seen),
      foundCopy: (_, kind) => void found.push(kind),
      refusedBy: (_, kind) => void refusals.push(kind),
    };
    const network = await cluster.start({ ...plan, witness });
    network.handle('control', async () => bytes(position.session));
    return { network, position, promises, found, refusals };
  }
  async function startPair() {
    const key = await createNodeKey();
    const witness = await start(5);
    const original = await start(5, { key });
    introduce([witness.network, original.network]);
    await connected([witness.network, original.network]);
    return { key, witness, original };
  }
  return { cluster, start, startPair };
}

describe('the check for copies of a member', () => {
  it('refuses a second process, even with a longer log, and keeps talking to the first', async () => {
    const { start, startPair } = setUp();
    const { key, witness, original } = await startPair();
    const changes: string[] = [];
    witness.network.onConnectivity((_, state) => changes.push(state));
    const copy = await start(9, { key });
    copy.network.onConnectivity((_, state) => changes.push(`copy ${state}`));
    copy.network.setMembers(membersOf([witness.network]));
    await eventually(() => copy.refusals.length > 0);
    expect(copy.refusals).toEqual(['twin']);
    expect(witness.found).toEqual(['twin']);
    const answer = await witness.network.request(original.network.self, 'control', bytes(''), { timeoutMs: 60_000 });
    expect(text(answer)).toBe(original.position.session);
    expect(changes).toEqual([]);
  });

  it('refuses a process that lacks what an answer to a ping has promised, also if the witness dials', async () => {
    const { start, startPair } = setUp();
    const { key, witness, original } = await startPair();
    Object.assign(original.position, { index: 6, lastIndex: 6 });
    await eventually(() => witness.promises.get(original.network.self)?.index === 6);
    await original.network.close();
    const restored = await start(5, { key });
    restored.network.setMembers(new Map([[witness.network.self, []]]));
    witness.network.setMembers(membersOf([restored.network]));
    await eventually(() => restored.refusals.length > 0);
    expect(restored.refusals).toEqual(['outdated']);
    expect(witness.network.connected()).toEqual([]);
  });

  it('accepts a restart at another address', async () => {
    const { start, startPair } = setUp();
    const { key, witness, original } = await startPair();
    await original.network.close();
    const restarted = await start(5, { key });
    restarted.network.setMembers(membersOf([witness.network]));
    await connected([witness.network, restarted.network]);
    expect(witness.found).toEqual([]);
  });

  it('ignores the verdict of a process that is a copy itself', async () => {
    const { start } = setUp();
    const limits = { copyCheckMs: 1000 };
    const original = await start(5, { limits });
    const copy = await start(5, { limits });
    original.promises.set(copy.network.self, { term: 2, vote: null, index: 0 });
    copy.promises.set(original.network.self, { term: 2, vote: null, index: 0 });
    introduce([original.network, copy.network]);
    await eventually(() => original.found.length > 2 || original.refusals.length > 0);
    expect(original.refusals).toEqual([]);
  });

  it('accepts a member of an earlier version', async () => {
    const { cluster, start } = setUp();
    const networks = [(await start(5)).network, await cluster.start()];
    introduce(networks);
    await connected(networks);
    expect(networks[0]?.connected()).toHaveLength(1);
  });
});

describe('a position', () => {
  const promises: RaftPromises = { term: 3, vote: A, index: 10 };
  const same: RaftPosition = { ...promises, session: 's', lastIndex: 10 };

  it.each([
    ['an earlier term', { term: 2 }],
    ['a forgotten vote', { vote: null }],
    ['another vote in the term', { vote: B }],
    ['a shorter log, even in a later term', { term: 4, lastIndex: 9 }],
  ])('breaks the promises with %s', (_, change) => {
    expect(breaksPromises({ ...same, ...change }, promises)).toBe(true);
  });

  it.each([
    ['entries that are not applied yet', { index: 2 }],
    ['no vote in a later term', { term: 4, vote: null }],
  ])('keeps them with %s', (_, change) => {
    expect(breaksPromises({ ...same, ...change }, promises)).toBe(false);
  });
});
