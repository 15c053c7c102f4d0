import { checkPool } from '../../../../src/api/endpoints/pools.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function poolRoutes(core: Core): readonly Route[] {
  return [handle(checkPool, async ({ params, body }) => json(await core.pools.check(params.name, body)))];
}
