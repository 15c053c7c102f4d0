import { create } from '@bufbuild/protobuf';
import type { DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { nullIfBucketFails } from '../../../../../node/platform/object-storage/await-bucket.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';
import {
  type ActionResult,
  ActionResultSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest } from '../../translation/digests.ts';
import type { CasStore } from '../cas/cas-store.ts';

export interface WantedContents {
  readonly inlineStdout: boolean;
  readonly inlineStderr: boolean;
  /** The paths of the output files to inline, as they are written in the result. */
  readonly inlineOutputFiles: readonly string[];
  readonly by: DigestFunction;
}

/** Adds the contents that the client requested to the result, as far as they fit into one message. */
export async function withContents(
  store: CasStore,
  result: ActionResult,
  { inlineStdout, inlineStderr, inlineOutputFiles, by }: WantedContents,
): Promise<ActionResult> {
  const wanted = new Set(inlineOutputFiles);
  if (wanted.size === 0 && !inlineStdout && !inlineStderr) return result;
  const inlined = create(ActionResultSchema, result);
  let room = GRPC_LIMITS.batchBytes / 2;
  const read = async (message: ActionResult['stdoutDigest']): Promise<Uint8Array | null> => {
    if (message === undefined) return null;
    const digest = readDigest(message, by, 'digest');
    if (digest.size > room) return null;
    room -= digest.size;
    // If the bucket fails, the contents are not inlined, and the client reads them from their blob.
    return await store.readWhole(digest).catch(nullIfBucketFails);
  };
  if (inlineStdout) inlined.stdoutRaw = (await read(inlined.stdoutDigest)) ?? inlined.stdoutRaw;
  if (inlineStderr) inlined.stderrRaw = (await read(inlined.stderrDigest)) ?? inlined.stderrRaw;
  inlined.outputFiles = await Promise.all(
    inlined.outputFiles.map(async (file) => {
      const contents = wanted.has(file.path) ? await read(file.digest) : null;
      return contents === null ? file : { ...file, contents };
    }),
  );
  return inlined;
}
