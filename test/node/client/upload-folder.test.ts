import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { sendMissing } from '../../../node/client/upload-folder.ts';
import { scanFolder } from '../../../node/blobs/trees/scan-folder.ts';
import { treeOf } from '../../../node/blobs/trees/tree-of-folder.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';

test.each([0, 1_000_000])('a small file that has %i bytes at its upload is reported, and not sent', async (size) => {
  const folder = await tempFolder();
  await Promise.all(['a', 'b'].map((name) => writeFile(join(folder, name), name)));
  const tree = await treeOf(scanFolder(folder));
  const files = new Map([...tree.files].map(([hash, file]) => [hash, { ...file, bytes: null }]));
  await writeFile(join(folder, 'b'), Buffer.alloc(size));
  const putAll = vi.fn();
  const client = { blobs: { missing: async (names: readonly string[]) => names, putAll } } as unknown as QuorateClient;
  await expect(sendMissing(client, { ...tree, files })).rejects.toMatchObject({ code: 'hashMismatch' });
  expect(putAll).not.toHaveBeenCalled();
});
