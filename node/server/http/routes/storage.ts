import { getStorage, getStorageWarnings } from '../../../../src/api/endpoints/storage.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function storageRoutes(core: Pick<Core, 'storageUse'>): readonly Route[] {
  return [
    handle(getStorage, async ({ identity, query }) => json(await core.storageUse.view(identity, query))),
    handle(getStorageWarnings, async ({ identity }) => json(core.storageUse.warnings(identity))),
  ];
}
