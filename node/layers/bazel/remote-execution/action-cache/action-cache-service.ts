import { Rejection } from '../../../../../src/base/errors.ts';
import { digestOf, functionOf } from '../../translation/digests.ts';
import type { ActionCache } from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { Handlers } from '../../../grpc/service.ts';
import { checkResult } from './check-result.ts';
import { withContents } from './inline-contents.ts';
import type { ResultCache } from './result-cache.ts';
import type { CasStore } from '../cas/store.ts';

/** The service ActionCache: results of actions that ran on clients or in this cluster. */
export function actionCacheService(cache: ResultCache, store: CasStore): Handlers<typeof ActionCache.method> {
  return {
    async getActionResult({ instanceName, actionDigest, digestFunction, ...wanted }) {
      const digest = digestOf(actionDigest, functionOf(digestFunction), 'action_digest');
      const result = await cache.get(instanceName, digest);
      if (result === null) throw new Rejection('notFound', 'there is no cached result for this action');
      return await withContents(store, result, { ...wanted, by: digest.function });
    },
    async updateActionResult({ instanceName, actionDigest, actionResult, digestFunction }) {
      const digest = digestOf(actionDigest, functionOf(digestFunction), 'action_digest');
      if (actionResult === undefined) throw new Rejection('invalidRequest', 'action_result is missing');
      checkResult(actionResult, digest.function);
      await cache.put(instanceName, digest, actionResult);
      return actionResult;
    },
  };
}
