import { discardBuildCache } from '../../../../src/api/endpoints/projects.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, type HttpRoute } from '../requests/route.ts';

export function buildCacheRoutes(core: Pick<CoreServices, 'state'>): readonly HttpRoute[] {
  return [
    handle(discardBuildCache, async ({ identity, params: { name: project } }) => {
      await core.state.propose(identity, { kind: 'discardBuildCache', project }, () => null);
      // Until its lease ends, a member answers look-ups without reading the state again.
      await sleep(LIMITS.cacheDiscardMs);
      return { kind: 'empty', status: 204 };
    }),
  ];
}
