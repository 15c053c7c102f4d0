import { exportBlobs, exportKeys } from '../../../../src/api/endpoints/backups.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import type { BlobStore } from '../../../blobs/api/blob-store.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

/** What a complete backup needs besides the state. */
export function backupContentRoutes(core: Core, blobs: Pick<BlobStore, 'exportAll'>): readonly Route[] {
  return [
    handle(exportBlobs, async ({ body }) => {
      const wanted = body.blobs.map(({ name, size }) => ({ ...parseName(name), ...(size !== undefined && { size }) }));
      const headers = { 'content-type': 'application/octet-stream', 'content-disposition': 'attachment' };
      return { kind: 'stream', status: 200, headers, pieces: await blobs.exportAll(wanted) };
    }),
    handle(exportKeys, async ({ identity }) => json({ keys: await core.cluster.exportKeys(identity) })),
  ];
}
