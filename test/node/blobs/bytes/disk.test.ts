import { expect, test } from 'vitest';
import { SyncedFile } from '../../../../node/blobs/bytes/disk.ts';

test.each([1, 2, 3])('the failure of sync %i is not lost when several writes run at the same time', async (failing) => {
  let syncs = 0;
  const file = new SyncedFile(
    {
      size: 0,
      write: async () => {},
      writeAll: async () => {},
      read: async () => new Uint8Array(0),
      sync: async () => {
        syncs += 1;
        if (syncs === failing) throw new Error('the disk has failed');
      },
      close: async () => {},
    },
    1,
  );
  await Promise.allSettled([0, 1, 2].map(() => file.write(new Uint8Array(1))));
  await expect(file.sync()).rejects.toThrow('the disk has failed');
});
