import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/server/config/config.ts';
import { DutyList } from '../../../node/server/member/duty-list.ts';
import type { PeerNetwork } from '../../../node/server/p2p/network.ts';
import { raftOptions, REPLICA_LIMITS, REPLICA_TIMES } from '../../../node/server/replica/limits.ts';
import { Replica } from '../../../node/server/replica/replica.ts';
import { SYSTEM_RUNTIME } from '../../../node/server/replica/runtime.ts';
import { Submitter } from '../../../node/server/service/jobs/submitter.ts';
import { JobStore } from '../../../node/server/service/jobs/job-store.ts';
import { openLogStore } from '../../../node/server/storage/log-store.ts';
import { createSnapshotInbox } from '../../../node/server/storage/snapshot-inbox.ts';
import { openStateStore } from '../../../node/server/storage/state-store.ts';
import { type Identity, SYSTEM } from '../../../src/access/auth.ts';
import type { JobId, NodeId, TokenId } from '../../../src/base/ids.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { createToken, ending, I1, register } from '../../src/builders.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';
import { testMember } from '../../support/test-member.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { tempFolder } from './storage/temp-folder.ts';
import { NO_SELECTION } from '../../support/no-selection.ts';

/** As long as the real ones, because they are most of the bytes. */
const SELF = 'n'.repeat(52) as NodeId;
const TOKEN = 't'.repeat(16) as TokenId;
const SESSION = 's'.repeat(12);
const CLIENT: Identity = {
  principal: { id: 'token:admin', token: TOKEN, kind: 'token', address: '192.0.2.100' },
  scopes: ['admin'],
};
const ALONE = {
  self: SELF,
  handle: () => undefined,
  onRaft: () => undefined,
  sendRaft: () => 'dropped',
} as unknown as PeerNetwork;

interface Costs {
  entries: number;
  syncs: number;
  logBytes: number;
  /** By how much a snapshot of the state has grown. */
  stateBytes: number;
}

/** The only voter of a cluster, with the storage of a node. Nothing proposes except the test. */
async function openCluster() {
  const folder = await tempFolder();
  const log = await openLogStore(join(folder, 'log'));
  const store = await openStateStore(join(folder, 'state'));
  const inbox = createSnapshotInbox(join(folder, 'state'));
  const logger = pino({ level: 'silent' });
  const replica = await Replica.open(
    {
      layers: STATE_LAYERS,
      self: SELF,
      session: SESSION,
      log,
      store,
      inbox,
      network: ALONE,
      runtime: SYSTEM_RUNTIME,
      logger,
    },
    {
      timing: DEFAULT_TIMING,
      raft: raftOptions(DEFAULT_TIMING),
      limits: REPLICA_LIMITS,
      times: REPLICA_TIMES,
      initial: { voters: [SELF], outgoing: [], learners: [], learnersNext: [] },
    },
    new DutyList((error) => {
      throw error;
    }),
  );
  onTestFinished(() => replica.close());
  replica.start();
  await waitUntil('the only voter to lead', () => (replica.isLeader ? true : null));
  const founded = await replica.propose(SYSTEM, [
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: LATEST_LEVEL },
    createToken(TOKEN, ['admin']),
    register(SELF, I1),
  ]);
  expect(founded.filter(({ ok }) => !ok)).toEqual([]);
  const jobs = new JobStore(replica);
  const submitter = new Submitter(testMember({ replica }), {
    jobs,
    room: { expectRoom: () => undefined },
    loadOf: () => 0,
    content: NO_SELECTION,
  });
  const written = { entries: 0, syncs: 0, logBytes: 0 };
  log.onSync(({ entries, bytes }) => {
    written.entries += entries;
    written.syncs += 1;
    written.logBytes += bytes;
  });

  async function stateBytes(): Promise<number> {
    const dump = await store.dump();
    const chunks = await Array.fromAsync(dump.chunks);
    await dump.close();
    return chunks.reduce((sum, { length }) => sum + length, 0);
  }

  async function costsOf(work: () => Promise<unknown>): Promise<Costs> {
    const before = await stateBytes();
    Object.assign(written, { entries: 0, syncs: 0, logBytes: 0 });
    await work();
    return { ...written, stateBytes: (await stateBytes()) - before };
  }

  async function submit(count = 1, shareKey?: string): Promise<JobId> {
    const item = { spec: { command: ['true'] }, idempotency: null, ...(shareKey !== undefined && { shareKey }) };
    const items = Array.from({ length: count }, () => item);
    const results = await submitter.submit(CLIENT, items);
    expect(results.every(({ ok }) => ok)).toBe(true);
    return (results[0] as { readonly id: JobId }).id;
  }

  async function complete(shareKey?: string): Promise<void> {
    const attempt = { job: await submit(1, shareKey), attempt: 1, incarnation: I1 };
    const times = { startedAt: Date.now(), endedAt: Date.now() };
    await replica.propose(SYSTEM, [{ kind: 'ended', ...attempt, ...times, end: ending() }]);
    expect(await jobs.get(attempt.job)).toMatchObject({ state: 'succeeded' });
  }

  // The first job also creates records that later ones only change.
  await complete();
  return { costsOf, submit, complete };
}

/** The limits of bytes are a few percent above the present sizes. */
describe('costs', () => {
  it('of a submission that is placed at once: one entry and one sync', async () => {
    const { costsOf, submit } = await openCluster();
    const costs = await costsOf(() => submit());
    expect(costs).toMatchObject({ entries: 1, syncs: 1 });
    expect(costs.logBytes).toBeLessThanOrEqual(400);
    expect(costs.stateBytes).toBeLessThanOrEqual(900);
  });

  it('of a short job from its submission to its end: two entries and two syncs', async () => {
    const { costsOf, complete } = await openCluster();
    const costs = await costsOf(complete);
    expect(costs).toMatchObject({ entries: 2, syncs: 2 });
    expect(costs.logBytes).toBeLessThanOrEqual(750);
    expect(costs.stateBytes).toBeLessThanOrEqual(1000);
  });

  it("of an action's shared job: two entries and two syncs too", async () => {
    const { costsOf, complete } = await openCluster();
    expect(await costsOf(() => complete('a'.repeat(64)))).toMatchObject({ entries: 2, syncs: 2 });
  });

  it('of 128 concurrent submissions: one entry for the first few, and one for all others', async () => {
    const { costsOf, submit } = await openCluster();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const costs = await costsOf(() => Promise.all(Array.from({ length: 128 }, () => submit())));
    expect(costs).toMatchObject({ entries: 2, syncs: 2 });
    expect(costs.logBytes / 128).toBeLessThanOrEqual(245);
    expect(costs.stateBytes / 128).toBeLessThanOrEqual(305);
  });

  it('of a batch of 500 jobs: one entry and one sync', async () => {
    const { costsOf, submit } = await openCluster();
    const costs = await costsOf(() => submit(500));
    expect(costs).toMatchObject({ entries: 1, syncs: 1 });
    expect(costs.logBytes / 500).toBeLessThanOrEqual(107);
    expect(costs.stateBytes / 500).toBeLessThanOrEqual(300);
  });
});
