import { Rejection } from '../../../../../src/base/errors.ts';
import type { DigestFunction } from '../../../../../src/content/cas/digest.ts';
import type { GrpcHandlers } from '../../../../../node/server/grpc/index.ts';
import type { CacheSections } from './cache-sections.ts';
import type {
  ActionCache,
  ActionResult,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest, readDigestFunction } from '../../translation/digests.ts';
import type { CasStore } from '../cas/cas-store.ts';
import { withContents } from './inline-contents.ts';
import type { ResultCache } from './result-cache.ts';

/**
 * Returns the handlers of the service ActionCache, which has the results of actions that ran on clients or in this
 * cluster.
 */
export function actionCacheService(
  cache: ResultCache,
  sections: CacheSections,
  store: CasStore,
): GrpcHandlers<typeof ActionCache.method> {
  return {
    async getActionResult({ instanceName, actionDigest, digestFunction, ...wanted }, { identity }) {
      const digest = readDigest(actionDigest, readDigestFunction(digestFunction), 'action_digest');
      const section = await sections.ofCaller(identity, instanceName);
      const result = await cache.get({ instance: instanceName, section }, digest);
      if (result === null) throw new Rejection('notFound', 'there is no cached result for this action');
      return await withContents(store, result, { ...wanted, by: digest.function });
    },
    async updateActionResult({ instanceName, actionDigest, actionResult, digestFunction }, { identity }) {
      const digest = readDigest(actionDigest, readDigestFunction(digestFunction), 'action_digest');
      if (actionResult === undefined) throw new Rejection('invalidRequest', 'action_result is missing');
      checkResult(actionResult, digest.function);
      const section = await sections.ofCaller(identity, instanceName);
      await cache.put({ instance: instanceName, section }, digest, actionResult);
      return actionResult;
    },
  };
}

/**
 * Validates a result that a client uploads, since it is written to the disks of other clients: it may only refer to
 * valid digests and to paths inside the working directory.
 * @throws Rejection `invalidRequest`
 */
function checkResult(result: ActionResult, by: DigestFunction): void {
  for (const { path, digest } of result.outputFiles) {
    expectInside(path);
    readDigest(digest, by, 'output_files.digest');
  }
  for (const { path, treeDigest, rootDirectoryDigest } of result.outputDirectories) {
    expectInside(path);
    readDigest(treeDigest ?? rootDirectoryDigest, by, 'output_directories.tree_digest');
  }
  for (const { path } of [...result.outputSymlinks, ...result.outputFileSymlinks, ...result.outputDirectorySymlinks]) {
    expectInside(path);
  }
  for (const digest of [result.stdoutDigest, result.stderrDigest]) {
    if (digest !== undefined) readDigest(digest, by, 'digest');
  }
}

function expectInside(path: string): void {
  if (!path.startsWith('/') && !path.includes('\0') && !path.split('/').includes('..')) return;
  const detail = `${JSON.stringify(path.slice(0, 200))} is not a path inside the working directory`;
  throw new Rejection('invalidRequest', detail, { field: 'action_result' });
}
