import { writeFile } from 'node:fs/promises';
import { describe, expect, test, vi } from 'vitest';
import { PeerAnswers } from '../../../../node/blobs/answer-peer.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { LocalStore } from '../../../../node/blobs/local/local-store.ts';
import { BULK_PROTOCOL, COPY_PROGRESS } from '../../../../node/blobs/peers/bulk-messages.ts';
import { isUnavailable } from '../../../../node/worker/files/file-failures.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { asSurplus, chunksOf, nameOf, openStore, put, read, sample } from '../support.ts';

const SMALL = 2048;
const LARGE = 2 * BLOB_LIMITS.shortBytes;
const HOUR_MS = 3_600_000;
const UNKEPT = { keepUntil: null };

/** A full store with three blobs. `evict` stores a further one, and `left` says which of the three remain. */
async function fullStore(size: number, ageMs = HOUR_MS) {
  let now = HOUR_MS;
  const store = await openStore(await tempFolder(), { capacityBytes: 3 * size, now: () => now });
  const blobs = [1, 2, 3].map((number) => sample(number, size));
  for (const bytes of blobs) await put(store, bytes, { size }).then(() => (now += 1));
  now += ageMs;
  let count = blobs.length;
  return {
    store,
    oldest: blobs[0]!,
    evict: () => put(store, sample((count += 1), size), { size }),
    left: async () => (await store.sizes(blobs.map(nameOf))).map((found) => found !== null),
    /** Runs once, between the choice of the victims and their removal. */
    whileMembersAreAsked(work: () => Promise<unknown>): void {
      let done: Promise<unknown> | undefined;
      store.setHooks({ mayEvict: (names) => (done ??= work()).then(() => names.map(() => true)) });
    },
  };
}

const STORING: Record<string, (store: LocalStore, bytes: Buffer) => Promise<unknown>> = {
  'with its size': (store, bytes) => put(store, bytes, { size: bytes.length }),
  'as a stream': (store, bytes) => put(store, bytes),
  'in a batch': (store, bytes) => store.putMany([{ name: nameOf(bytes), bytes }], UNKEPT),
};

// The index records other uses after an hour, but not after a second.
describe.each([1000, HOUR_MS])('an eviction that has chosen a blob last used %i ms ago', (ageMs) => {
  test.each(Object.keys(STORING))('spares it if it is stored again %s, and so does the next one', async (how) => {
    const { store, oldest, evict, left, whileMembersAreAsked } = await fullStore(SMALL, ageMs);
    whileMembersAreAsked(() => STORING[how]!(store, oldest));
    await evict();
    await evict();
    expect(await left()).toEqual([true, false, false]);
  });

  test('spares it if it is reported as present', async () => {
    const { store, oldest, evict, left, whileMembersAreAsked } = await fullStore(SMALL, ageMs);
    whileMembersAreAsked(() => store.useAll([nameOf(oldest)], 'durable'));
    await evict();
    expect(await left()).toEqual([true, false, true]);
  });

  test('removes it if it is only read', async () => {
    const { store, oldest, evict, left, whileMembersAreAsked } = await fullStore(SMALL, ageMs);
    whileMembersAreAsked(() => read(store, nameOf(oldest)));
    await evict();
    expect(await left()).toEqual([false, true, true]);
  });

  test('keeps it from being reported as present from a row that was read before', async () => {
    const { store, oldest, evict } = await fullStore(SMALL, ageMs);
    store.foldersChecked();
    const rows = await store.index.rows([nameOf(oldest)]);
    vi.spyOn(store.index, 'rows').mockImplementationOnce(() => evict().then(() => rows));
    expect(await store.useAll([nameOf(oldest)], 'durable')).toEqual([null]);
  });
});

describe('an old, large blob outlasts an eviction', () => {
  test('while it is compared with an upload', async () => {
    const { store, oldest, evict, left } = await fullStore(LARGE);
    async function* source(): AsyncGenerator<Uint8Array> {
      yield oldest.subarray(0, SMALL);
      await evict();
      yield oldest.subarray(SMALL);
    }
    await store.put(nameOf(oldest), source(), { ...UNKEPT, size: LARGE });
    expect(await left()).toEqual([true, false, true]);
  });

  test('while a finished upload replaces its file', async () => {
    const { store, oldest, evict, left } = await fullStore(LARGE);
    const path = store.layout.newIncoming();
    await writeFile(path, oldest);
    vi.spyOn(store.disk, 'size').mockImplementationOnce(() => evict().then(() => LARGE));
    await store.addVerified(nameOf(oldest), { path, size: LARGE }, UNKEPT);
    expect(await left()).toEqual([true, false, true]);
  });
});

test('an upload that does not match a stored blob does not keep it for its project', async () => {
  const { store, oldest } = await fullStore(LARGE);
  const options = { size: LARGE, keepUntil: 100 * HOUR_MS, project: 'other' };
  await expect(store.put(nameOf(oldest), chunksOf(oldest.subarray(0, SMALL)), options)).rejects.toThrow('do not match');
  expect((await store.index.leastUsed({ limit: 3, after: null, from: options.keepUntil })).blobs).toEqual([]);
});

test('a job stores an output again whose blob is removed during the comparison', async () => {
  const { store, oldest } = await fullStore(LARGE);
  async function* source(): AsyncGenerator<Uint8Array> {
    yield oldest;
    await store.remove(nameOf(oldest), asSurplus);
  }
  await expect(store.put(nameOf(oldest), source(), { ...UNKEPT, size: LARGE })).rejects.toSatisfy(isUnavailable);
});

describe('a member that checks its copy of a blob for another', () => {
  /** @param meanwhile runs when the copy has been opened */
  async function take(store: LocalStore, bytes: Buffer, meanwhile: () => Promise<unknown>) {
    const open = store.disk.open.bind(store.disk);
    vi.spyOn(store.disk, 'open').mockImplementationOnce((path) =>
      open(path).then((file) => meanwhile().then(() => file)),
    );
    const answers = new PeerAnswers({ local: store, holders: { selfLeaves: false } } as never, BLOB_LIMITS);
    const request = BULK_PROTOCOL.encode({ kind: 'take', name: formatName(nameOf(bytes)), size: bytes.length });
    return (await Array.fromAsync(answers.answer('other' as NodeId, request), COPY_PROGRESS.decode)).at(-1);
  }

  test('evicts other blobs first', async () => {
    const { store, oldest, evict, left } = await fullStore(LARGE, 1000);
    expect(await take(store, oldest, evict)).toEqual({ state: 'durable' });
    expect(await left()).toEqual([true, false, true]);
  });

  test('does not confirm it once it is gone', async () => {
    const { store, oldest } = await fullStore(LARGE);
    await expect(take(store, oldest, () => store.remove(nameOf(oldest), asSurplus))).rejects.toMatchObject({
      code: 'diskFull',
    });
  });
});
