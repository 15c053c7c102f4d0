import type { DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { digestOf } from '../../translation/digests.ts';
import type { ActionResult } from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';

/**
 * Validates a result that a client uploads, since it is written to the disks of other clients: it may only refer to
 * valid digests and to paths inside the working directory.
 * @throws Rejection `invalidRequest`
 */
export function checkResult(result: ActionResult, by: DigestFunction): void {
  for (const { path, digest } of result.outputFiles) {
    expectInside(path);
    digestOf(digest, by, 'output_files.digest');
  }
  for (const { path, treeDigest, rootDirectoryDigest } of result.outputDirectories) {
    expectInside(path);
    digestOf(treeDigest ?? rootDirectoryDigest, by, 'output_directories.tree_digest');
  }
  for (const { path } of [...result.outputSymlinks, ...result.outputFileSymlinks, ...result.outputDirectorySymlinks]) {
    expectInside(path);
  }
  for (const digest of [result.stdoutDigest, result.stderrDigest]) {
    if (digest !== undefined) digestOf(digest, by, 'digest');
  }
}

function expectInside(path: string): void {
  if (!path.startsWith('/') && !path.includes('\0') && !path.split('/').includes('..')) return;
  const detail = `${JSON.stringify(path.slice(0, 200))} is not a path inside the working directory`;
  throw new Rejection('invalidRequest', detail, { field: 'action_result' });
}
