import { expect, it } from 'vitest';
import type { Replica } from '../../../../../node/server/replica/replica.ts';
import { AuditLog } from '../../../../../node/server/service/access/audit-log.ts';
import type { StateStore } from '../../../../../node/server/storage/ports.ts';
import { createSnapshotInbox } from '../../../../../node/server/storage/snapshot-inbox.ts';
import { openStateStore } from '../../../../../node/server/storage/state-store.ts';
import { AuditCheck } from '../../../../../src/access/audit/chain.ts';
import { type AuditEntry, parseAuditPosition } from '../../../../../src/access/audit/entry.ts';
import type { AuditEntryFilter } from '../../../../../src/access/audit/filter.ts';
import { fromAuditView } from '../../../../../src/client/resources/verify-audit.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import { auditKey } from '../../../../../src/state/tables/audit-trail.ts';
import { createGroup, setQueue, TestReplica } from '../../../../src/builders.ts';
import { tempFolder } from '../../storage/temp-folder.ts';

/** A replica whose changes are written to a database, with ten entries in turn in two chains. */
async function setUp() {
  const folder = await tempFolder();
  const parts = { store: await openStateStore(folder) };
  const replica = TestReplica.founded();
  const audit = new AuditLog(
    {
      get state() {
        return replica.state;
      },
      barrier: async () => undefined,
      applier: { applied: 0, read: (query: (store: StateStore) => Promise<unknown>) => query(parts.store) },
    } as unknown as Replica,
    { gatherMs: 0, aliveMs: 60_000 },
  );
  const apply = async (command: Command): Promise<void> => {
    replica.local(command);
    await parts.store.write(replica.last.changes, replica.index);
    audit.changed();
  };
  replica.system({ kind: 'raiseLevel', level: 2 });
  for (let n = 1; n <= 5; n += 1) {
    await apply(setQueue(`q${n}`, { weight: n }));
    await apply(createGroup(n, { project: `p${n % 2}` }));
  }
  const list = (filter: AuditEntryFilter = {}, limit = 100, cursor: string | null = null) =>
    audit.list({ filter, limit, cursor: cursor === null ? null : parseAuditPosition(cursor) }, 'linearizable');
  const faults = async () => {
    const { items, ends } = await list();
    const check = new AuditCheck(ends);
    for (const view of items) check.add(fromAuditView(view));
    return check.faults(ends);
  };
  return { folder, parts, replica, audit, apply, list, faults };
}

it('lists all chains together in pages, newest first, and only what matches', async () => {
  const { parts, list } = await setUp();
  const all = (await list()).items.map(({ chain, number }) => `${chain} ${number}`);
  expect(all).toEqual([5, 4, 3, 2, 1].flatMap((number) => [`activity ${number}`, `settings ${number}`]));
  const paged: string[] = [];
  let cursor: string | null = null;
  do {
    const page: Awaited<ReturnType<typeof list>> = await list({}, 3, cursor);
    paged.push(...page.items.map(({ chain, number }) => `${chain} ${number}`));
    cursor = page.nextCursor;
  } while (cursor !== null);
  expect(paged).toEqual(all);
  expect((await list({ project: 'p1', kind: 'group' })).items.map(({ number }) => number)).toEqual([5, 3, 1]);
  expect((await list({ object: 'q4' })).items).toMatchObject([{ action: 'setQueue', number: 4 }]);
  expect((await list({ principal: 'nobody' })).items).toEqual([]);
  await parts.store.close();
});

it('survives a restart and a snapshot, and an altered record in the database is found', async () => {
  const { folder, parts, replica, list, faults } = await setUp();
  const before = await list();
  await parts.store.close();
  parts.store = await openStateStore(folder);
  expect(await list()).toEqual(before);
  const dump = await parts.store.dump();
  const received = await createSnapshotInbox(await tempFolder()).receive(dump.chunks);
  await dump.close();
  await parts.store.close();
  parts.store = await received.install();
  expect(await list()).toEqual(before);
  expect(await faults()).toEqual([]);
  const key = auditKey('settings', 3);
  const [entry] = await parts.store.auditEntries([key]);
  await parts.store.write([{ table: 'audit', key, value: { ...entry!, objects: ['q9'] } }], replica.index);
  expect(await faults()).toEqual([{ chain: 'settings', number: 3, fault: 'altered' }]);
  for (const change of [{ number: 5 }, { at: 1e300 }, { objects: 7 }, { chain: 'activity' }]) {
    const value = { ...entry!, ...change } as AuditEntry;
    await parts.store.write([{ table: 'audit', key, value }], replica.index);
    expect(await faults()).toEqual([{ chain: 'settings', number: 3, fault: 'altered' }]);
    expect((await list({}, 3)).items).toHaveLength(3);
  }
  await parts.store.close();
});

it('is followed from a position, without gaps and repetitions', async () => {
  const { parts, audit, apply } = await setUp();
  const leave = new AbortController();
  const seen: string[] = [];
  const following = (async () => {
    for await (const items of audit.follow(parseAuditPosition('4.0.0.4.0'), {}, leave.signal)) {
      seen.push(...items.map(({ id, entry }) => `${id} ${entry?.objects[0]?.slice(-2)}`));
      if (seen.length === 3) void apply(setQueue('q6', { weight: 6 }));
      if (seen.length >= 4) leave.abort();
    }
  })();
  await following;
  expect(seen).toEqual(['4.0.0.4.0 undefined', '5.0.0.4.0 q5', '5.0.0.5.0 05', '6.0.0.5.0 q6']);
  await parts.store.close();
});

it('refuses to follow from a position that the cluster has not reached', async () => {
  const { audit, list, parts } = await setUp();
  const { ends } = await list();
  const ahead = Object.fromEntries(Object.entries(ends).map(([chain, { number }]) => [chain, number + 1]));
  const first = audit.follow(ahead as never, {}, new AbortController().signal).next();
  await expect(first).rejects.toMatchObject({ code: 'gone' });
  await parts.store.close();
});
