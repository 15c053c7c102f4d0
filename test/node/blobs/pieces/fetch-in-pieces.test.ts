import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { BlobName } from '../../../../src/content/cas/digest.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { bytesOf, nameOf } from '../support.ts';
import {
  BLOB_BYTES,
  hasBlob,
  type Member,
  PIECE_BYTES,
  PieceCluster,
  randomBytes,
  unfinishedFiles,
} from './piece-cluster.ts';

async function read({ blobs }: Member, name: BlobName): Promise<Buffer> {
  return await bytesOf((await blobs.open(name)).stream);
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 5));
}

function pathOf({ folder }: Member, { hash }: BlobName): string {
  return join(folder, 'sha256', hash.slice(0, 2), hash);
}

/** Changes every piece of a stored blob. */
async function damage(member: Member, name: BlobName): Promise<void> {
  const path = pathOf(member, name);
  const bytes = await readFile(path);
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) bytes[at]! ^= 1;
  await writeFile(path, bytes);
}

describe('a large blob', () => {
  test('that ten members read at once is mostly sent by the readers themselves', async () => {
    const cluster = await PieceCluster.start(12);
    const bytes = randomBytes(1);
    const { name, others } = await cluster.put(bytes);
    expect(others).toHaveLength(10);
    const read10 = await Promise.all(others.map((member) => read(member, name)));
    expect(read10.every((found) => found.equals(bytes))).toBe(true);
    const copies = cluster.members.map(({ id }) => cluster.network.sentBy(id) / BLOB_BYTES);
    // The first reader may not learn of the others before it has the whole blob from one holder.
    expect(Math.max(...copies)).toBeLessThan(2.5);
    expect(copies.filter((sent) => sent > 0.2).length).toBeGreaterThan(9);
  });

  test('that one member reads comes from one holder, and is not stored again', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, holders, others } = await cluster.put(bytes);
    const [reader] = others as [Member];
    expect(await read(reader, name)).toEqual(bytes);
    expect(await hasBlob(reader, name)).toBe(false);
    expect(cluster.network.sentBy(holders[1]!.id)).toBeLessThan(100);
  });

  test('that one reader began to read is fetched in pieces when a second reader arrives', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, others } = await cluster.put(bytes);
    const [reader] = others as [Member];
    const first = (await reader.blobs.open(name)).stream[Symbol.asyncIterator]();
    const begin = (await first.next()).value as Uint8Array;
    expect(await read(reader, name)).toEqual(bytes);
    const rest = await bytesOf({ [Symbol.asyncIterator]: () => first });
    expect(Buffer.concat([begin, rest]).equals(bytes)).toBe(true);
    await reader.blobs.fetch([name]);
    expect(cluster.network.totalSent()).toBeLessThan(BLOB_BYTES + 2 * PIECE_BYTES);
  });

  test('is fetched once for all readers of a node, and stays there', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, holders, others } = await cluster.put(bytes);
    const [reader] = others as [Member];
    const found = await Promise.all([read(reader, name), read(reader, name), reader.blobs.fetch([name])]);
    expect(found[0].equals(bytes) && found[1].equals(bytes)).toBe(true);
    expect(await read(reader, name)).toEqual(bytes);
    expect(cluster.network.totalSent()).toBeLessThan(BLOB_BYTES + PIECE_BYTES);
    expect(holders.every(({ id }) => cluster.network.sentBy(id) > BLOB_BYTES / 4)).toBe(true);
    expect(await hasBlob(reader, name)).toBe(true);
    expect(await unfinishedFiles(reader)).toEqual([]);
  });

  test('is no longer fetched when its last reader leaves', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, others } = await cluster.put(bytes);
    const [reader] = others as [Member];
    // The last piece is sent only after both readers have left or read on.
    const gate = Promise.withResolvers<void>();
    cluster.network.onChunk = async () => {
      if (cluster.network.totalSent() > BLOB_BYTES / 2) await gate.promise;
    };
    const [stays, leaves] = await Promise.all([reader.blobs.open(name), reader.blobs.open(name)]);
    const staying = stays.stream[Symbol.asyncIterator]();
    const leaving = leaves.stream[Symbol.asyncIterator]();
    await Promise.all([staying.next(), leaving.next()]);
    await leaving.return?.();
    expect(await unfinishedFiles(reader)).toHaveLength(1);
    const left = staying.return?.();
    gate.resolve();
    await left;
    expect(await unfinishedFiles(reader)).toEqual([]);
    expect(await hasBlob(reader, name)).toBe(false);
    expect(await read(reader, name)).toEqual(bytes);
  });

  test('arrives although members fail while they send it', async () => {
    const cluster = await PieceCluster.start(6);
    const bytes = randomBytes(1);
    const { name, holders, others } = await cluster.put(bytes);
    let chunks = 0;
    cluster.network.onChunk = () => {
      chunks += 1;
      if (chunks === 100) cluster.network.disconnect(holders[0]!.id);
      if (chunks % 7 === 0) throw new Fault('timedOut', 'the member stopped sending');
    };
    await Promise.all(others.map(({ blobs }) => blobs.fetch([name])));
    cluster.network.onChunk = () => {};
    const found = await Promise.all(others.map((member) => read(member, name)));
    expect(found.every((some) => some.equals(bytes))).toBe(true);
  });

  test('is read from members of earlier versions, which cannot assign pieces', async () => {
    const cluster = await PieceCluster.start(5);
    const bytes = randomBytes(1);
    const { name, others } = await cluster.put(bytes);
    cluster.network.intercept = (_from, _to, body) => {
      if (Buffer.from(body).includes('assignPieces')) throw new Rejection('invalidRequest', 'malformed');
    };
    await Promise.all(others.map(({ blobs }) => blobs.fetch([name])));
    const found = await Promise.all(others.map((member) => read(member, name)));
    expect(found.every((some) => some.equals(bytes))).toBe(true);
  });

  test('is read without a copy on a node that has no room for one', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, others } = await cluster.put(bytes);
    const small = await cluster.add({ capacityBytes: BLOB_BYTES / 2 });
    expect(others.some(({ id }) => id === small.id)).toBe(false);
    const found = await Promise.all([read(small, name), read(small, name)]);
    expect(found.every((some) => some.equals(bytes))).toBe(true);
    expect(await hasBlob(small, name)).toBe(false);
    await expect(small.blobs.fetch([name])).rejects.toMatchObject({ code: 'diskFull' });
    expect(await unfinishedFiles(small)).toEqual([]);
  });
});

describe('a damaged copy', () => {
  test('is replaced after a node has fetched pieces of it, and the node gets the right bytes', async () => {
    const cluster = await PieceCluster.start(3);
    const bytes = randomBytes(1);
    const { name, holders, others } = await cluster.put(bytes);
    const [reader] = others as [Member];
    const damaged = holders[1]!;
    await damage(damaged, name);
    await reader.blobs.fetch([name]);
    expect(await read(reader, name)).toEqual(bytes);
    await until(async () => (await readFile(pathOf(damaged, name)).catch(() => null))?.equals(bytes) ?? false);
  });
});

describe('the copy of a member that has fetched a blob', () => {
  test('serves others while the holders cannot be reached', async () => {
    const cluster = await PieceCluster.start(4);
    const bytes = randomBytes(1);
    const { name, holders, others } = await cluster.put(bytes);
    const [first, second] = others as [Member, Member];
    await first.blobs.fetch([name]);
    for (const { id } of holders) cluster.network.disconnect(id);
    expect(await read(second, name)).toEqual(bytes);
  });

  test('is removed when it is not used any more', async () => {
    const cluster = await PieceCluster.start(3, { surplusAfterMs: 0, reviewEveryMs: 5, foundMs: 0 });
    const { name, holders, others } = await cluster.put(randomBytes(1));
    const [reader] = others as [Member];
    await reader.blobs.fetch([name]);
    await until(async () => (await reader.blobs.figures()).surplusRemoved === 1);
    expect(await hasBlob(reader, name)).toBe(false);
    expect(await Promise.all(holders.map((holder) => hasBlob(holder, name)))).toEqual([true, true]);
  });
});

test('blobs of any size are fetched, and missing ones are reported', async () => {
  const cluster = await PieceCluster.start(3);
  const small = randomBytes(2, 1000);
  const { others } = await cluster.put(small);
  const [reader] = others as [Member];
  await reader.blobs.fetch([nameOf(small), nameOf(Buffer.alloc(0))]);
  for (const { id } of cluster.members) cluster.network.disconnect(id);
  expect(await read(reader, nameOf(small))).toEqual(small);
});

test('a blob that no member has cannot be fetched', async () => {
  const cluster = await PieceCluster.start(2);
  const nowhere = nameOf(Buffer.from('nowhere'));
  await expect(cluster.members[0]!.blobs.fetch([nowhere])).rejects.toMatchObject({ code: 'notFound' });
});
