import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { putAll } from '../../../node/blobs/put-all.ts';
import { scanFolder } from '../../../node/blobs/trees/scan-folder.ts';
import { treeOf } from '../../../node/blobs/trees/tree-of-folder.ts';
import { uploadTree } from '../../../node/client/upload-tree.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { EMPTY_BLOB, formatName } from '../../../src/content/cas/digest.ts';
import { chunksOf, sample } from '../blobs/support.ts';
import { memoryFolder } from '../server/storage/temp-folder.ts';

/** Fifteen of them fill a batch. */
const SIZE = 128 * 1024;

async function folderOf(count: number): Promise<string> {
  const folder = await memoryFolder();
  mkdirSync(join(folder, 'empty'));
  for (let at = 0; at < count; at += 1) writeFileSync(join(folder, String(at)), sample(at, SIZE));
  for (const [name, size] of Object.entries({ same: SIZE, none: 0, large: 3 * SIZE })) {
    writeFileSync(join(folder, name), sample(0, size));
  }
  return folder;
}

function fakeNode(refusedBatch = 0) {
  const stored = new Set([formatName(EMPTY_BLOB)]);
  const counts = { missing: 0, batches: 0, single: 0, blobs: 0 };
  const buffers = new Set<unknown>();
  const fetch = async (url: string, { body }: { body?: unknown }): Promise<Response> => {
    if (url.endsWith('/missing')) {
      counts.missing += 1;
      const { names } = JSON.parse(body as string) as { names: string[] };
      return Response.json({ missing: names.filter((name) => !stored.has(name)) });
    }
    if (body instanceof ReadableStream) {
      counts.single += 1;
      stored.add(`sha256:${hash('sha256', await new Response(body).bytes())}`);
      return Response.json({});
    }
    if ((counts.batches += 1) === refusedBatch) return Response.json({ code: 'storageFull' }, { status: 403 });
    buffers.add((body as Uint8Array).buffer);
    const names = await putAll(chunksOf(body as Uint8Array, 1 << 20), async () => {});
    counts.blobs += names.length;
    for (const name of names) stored.add(name);
    return Response.json({ names });
  };
  return { stored, counts, buffers, client: new QuorateClient({ urls: ['http://node.invalid'], fetch }) };
}

test('all that the cluster lacks of a folder is sent once', async () => {
  const folder = await folderOf(40);
  const { root, files, directories } = await treeOf(scanFolder(folder));
  const names = [...files.values(), ...directories.values()].map(({ digest }) => formatName(digest));
  const { client, stored, counts } = fakeNode();
  for (const name of [names[1], names[20], names[35]]) stored.add(name!);
  const reports: unknown[] = [];
  const onSent = (...report: unknown[]): number => reports.push(report);
  expect(await uploadTree(client, scanFolder(folder), { onSent })).toBe(formatName(root));
  expect(stored).toEqual(new Set(names));
  expect(counts.blobs + counts.single).toBe(39);
  expect(reports.at(-1)).toEqual([39, 39]);
});

test.each([1, 2, 3])('the refusal of batch %i ends the upload before its folders', async (batch) => {
  const folder = await folderOf(40);
  const { client, stored } = fakeNode(batch);
  await expect(uploadTree(client, scanFolder(folder))).rejects.toMatchObject({ code: 'storageFull' });
  expect(stored).not.toContain(formatName((await treeOf(scanFolder(folder))).root));
});

describe('costs', () => {
  test('a batch takes two requests, or one if it is stored, and its memory is used again', async () => {
    const folder = await folderOf(150);
    const { client, counts, buffers } = fakeNode();
    await uploadTree(client, scanFolder(folder));
    expect(counts).toEqual({ missing: 11, batches: 11, single: 1, blobs: 151 });
    expect(buffers.size).toBeLessThanOrEqual(8);
    await uploadTree(client, scanFolder(folder));
    expect(counts).toEqual({ missing: 22, batches: 11, single: 1, blobs: 151 });
  });
});
