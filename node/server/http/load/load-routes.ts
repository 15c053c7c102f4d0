import { getLoadHistory } from '../../../../src/api/endpoints/load.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function loadRoutes(core: Pick<Core, 'load'>): readonly Route[] {
  return [handle(getLoadHistory, async ({ identity, query }) => json(await core.load.read(identity, query)))];
}
