import { getStorage, getStorageWarnings, setBucket } from '../../../../src/api/endpoints/storage.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseSize } from '../../../../src/base/units.ts';
import { LEAST_BUCKET_SPACE_BYTES, TOO_LITTLE_BUCKET_SPACE } from '../../../../src/space/bucket.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';

export function storageRoutes(core: Pick<CoreServices, 'storageUse' | 'bucket'>): readonly HttpRoute[] {
  return [
    handle(getStorage, async ({ identity, query }) => json(await core.storageUse.view(identity, query))),
    handle(getStorageWarnings, async ({ identity }) => json(core.storageUse.warnings(identity))),
    handle(setBucket, async ({ identity, body: { address, credentials, space } }) => {
      const spaceBytes = space === undefined ? null : parseSize(space);
      if (spaceBytes !== null && spaceBytes < LEAST_BUCKET_SPACE_BYTES)
        throw new Rejection('invalidRequest', `space: ${TOO_LITTLE_BUCKET_SPACE}`, { field: 'space' });
      return json(await core.bucket.set(identity, { address, credentials, spaceBytes }));
    }),
  ];
}
