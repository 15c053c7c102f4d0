import { checkPool } from '../../../../src/api/endpoints/pools.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { toPoolSettings } from '../../../../src/pools/settings.ts';
import { refusePool } from '../../../../src/state/commands/set-pool.ts';
import type { Core } from '../../service/core.ts';
import { handle, type Route } from '../requests/route.ts';

export function poolRoutes(core: Core): readonly Route[] {
  return [
    handle(checkPool, async ({ params, body }) => {
      const refusal = await core.state.read('linearizable', (state) =>
        refusePool(state, params.name, toPoolSettings(body)),
      );
      throw refusal === null ? new Rejection('notSupported', 'this node cannot ask engines') : toRejection(refusal);
    }),
  ];
}
