import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { listFolder, untilChangesShow } from '../../../../../node/worker/files/caches/folder-listing.ts';
import { tempFolder } from '../../../server/storage/temp-folder.ts';

it('waits until the clock of the file system has left the tick of the last change', async () => {
  const folder = await tempFolder();
  await writeFile(join(folder, 'file'), '');
  const listing = await listFolder(folder);
  const tick = listing.get('file')?.ctimeMs ?? 0;
  const readings = [tick, tick, tick + 1];
  await untilChangesShow(listing, () => readings.shift() ?? 0);
  expect(readings).toEqual([]);
});
