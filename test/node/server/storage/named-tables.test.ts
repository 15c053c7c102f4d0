import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { StateStore } from '../../../../node/server/storage/ports.ts';
import * as inbox from '../../../../node/server/storage/snapshot-inbox.ts';
import { openStateDatabase } from '../../../../node/server/storage/state-database.ts';
import * as store from '../../../../node/server/storage/state-store.ts';
import { encodeRecord } from '../../../../src/state/codec.ts';
import type { StateRecord, StateTable } from '../../../../src/state/tables/tables.ts';
import { makeMutant } from '../../../support/mutant.ts';
import { TWO_MORE_TABLES } from '../../../support/mutations.ts';
import { collect, contents, jobId, jobRecord, nodeRecord, sorted } from './state-builders.ts';
import { tempFolder } from './temp-folder.ts';

type Storage = typeof store & typeof inbox;

const NEVER = new AbortController().signal;
const UNKNOWN_TABLE = { code: 'corrupt', message: expect.stringContaining('unknown table') };

/** One name begins with the other, and so does the key of a record with the rest of the longer name. */
const NAMED = [record('note', 'Link}a'), record('note', ''), record('note', '🚀 {x}'), record('noteLink', 'a')];
const RECORDS = [nodeRecord('n', '1'), jobRecord(jobId(1), 'queued'), jobRecord(jobId(2), 'failed'), ...NAMED];

const current: Storage = { ...store, ...inbox };
/** The storage of a program that has two more tables. */
let extended: Storage;

beforeAll(async () => {
  const parts = ['raft', 'src', 'node/platform', 'node/server/storage', 'package.json'];
  const mutant = await makeMutant([TWO_MORE_TABLES], parts);
  // oxlint-disable-next-line import/no-dynamic-require -- the copy is in a temporary folder
  const load = (file: string) => import(join(mutant.folder, 'node/server/storage', file)) as Promise<Storage>;
  extended = { ...(await load('state-store.ts')), ...(await load('snapshot-inbox.ts')) };
  return () => mutant[Symbol.asyncDispose]();
});

function record(table: string, key: string, text = 'text'): StateRecord {
  return { table, key, value: { text } } as unknown as StateRecord;
}

async function open(storage: Storage, folder: string): Promise<StateStore> {
  const opened = await storage.openStateStore(folder);
  onTestFinished(() => opened.close());
  return opened;
}

async function storeWith(records: readonly StateRecord[], folder?: string): Promise<StateStore> {
  const opened = await open(extended, folder ?? (await tempFolder()));
  await opened.write(records, 1);
  return opened;
}

async function sendSnapshot(from: StateStore, to: Storage): Promise<StateStore> {
  const dump = await from.dump();
  onTestFinished(() => dump.close());
  const received = await to.createSnapshotInbox(await tempFolder()).receive(dump.chunks);
  const installed = await received.install();
  onTestFinished(() => installed.close());
  return installed;
}

describe('records of tables with names', () => {
  it('are loaded after a restart, without the audit log whose keys precede theirs', async () => {
    const folder = await tempFolder();
    await (await storeWith([...RECORDS, record('audit', '🚀')], folder)).close();
    expect(await contents(await open(extended, folder))).toEqual({ applied: 1, records: sorted(RECORDS) });
  });

  it('are read and removed by their keys', async () => {
    const written = await storeWith(RECORDS);
    await written.write([{ ...record('note', 'Link}a'), value: null }], 2);
    expect(await written.get('note' as StateTable, 'Link}a')).toBe(null);
    expect(await written.get('noteLink' as StateTable, 'a')).toEqual({ text: 'text' });
  });

  it('are part of a snapshot', async () => {
    const installed = await sendSnapshot(await storeWith(RECORDS), extended);
    expect(await contents(installed)).toEqual({ applied: 1, records: sorted(RECORDS) });
  });

  it('are compared between members, table by table', async () => {
    const written = await storeWith(RECORDS);
    const before = await written.digest('', NEVER);
    await written.write([record('noteLink', 'a', 'changed')], 2);
    const { tables } = await written.digest('', NEVER);
    expect(Object.keys(tables).filter((table) => tables[table] !== before.tables[table])).toEqual(['noteLink']);
    expect((await written.digest('{note}', NEVER)).tables).toEqual({ note: tables['note'] });
  });
});

describe('a table that this program does not know', () => {
  it.each(['{note}a', '{note', '{}a', '{node}a', '|a', '~a', 'Aa', '1a', 'éa'])(
    'prevents the state from being loaded: %j',
    async (key) => {
      const folder = await tempFolder();
      await (await open(current, folder)).close();
      const database = await openStateDatabase(join(folder, 'state-1'));
      await database.put(key, encodeRecord('removed', { index: 1 }));
      await database.close();
      await expect(collect((await open(current, folder)).load())).rejects.toMatchObject(UNKNOWN_TABLE);
    },
  );

  it('is refused in a snapshot', async () => {
    await expect(sendSnapshot(await storeWith(RECORDS), current)).rejects.toMatchObject(UNKNOWN_TABLE);
  });

  it('is not left out of a digest', async () => {
    const folder = await tempFolder();
    await (await storeWith(RECORDS, folder)).close();
    await expect((await open(current, folder)).digest('', NEVER)).rejects.toMatchObject(UNKNOWN_TABLE);
  });
});
