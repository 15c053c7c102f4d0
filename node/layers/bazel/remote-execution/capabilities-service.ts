import { DIGEST_VALUES } from '../translation/digests.ts';
import {
  type Capabilities,
  Compressor_Value as Compressor,
  DigestFunction_Value as DigestFunction,
  SymlinkAbsolutePathStrategy_Value as AbsoluteLinks,
} from '../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { LIMITS } from '../../../../src/base/limits.ts';
import { GRPC_LIMITS } from '../../grpc/limits.ts';
import type { Handlers } from '../../grpc/service.ts';
import { CHUNK } from './cas/fast-cdc.ts';

/** The capabilities of this cluster. */
export function capabilitiesService(): Handlers<typeof Capabilities.method> {
  const priorities = { priorities: [{ minPriority: -LIMITS.priorityMax, maxPriority: LIMITS.priorityMax }] };
  return {
    async getCapabilities() {
      return {
        cacheCapabilities: {
          digestFunctions: [...DIGEST_VALUES],
          actionCacheUpdateCapabilities: { updateEnabled: true },
          maxBatchTotalSizeBytes: BigInt(GRPC_LIMITS.batchBytes),
          symlinkAbsolutePathStrategy: AbsoluteLinks.ALLOWED,
          supportedCompressors: [Compressor.ZSTD],
          supportedBatchUpdateCompressors: [Compressor.ZSTD],
          splitBlobSupport: true,
          spliceBlobSupport: true,
          fastCdc2020Params: { avgChunkSizeBytes: BigInt(CHUNK.average) },
          maxCasBlobSizeBytes: BigInt(GRPC_LIMITS.blobBytes),
        },
        executionCapabilities: {
          digestFunction: DigestFunction.SHA256,
          digestFunctions: [...DIGEST_VALUES],
          execEnabled: true,
          executionPriorityCapabilities: priorities,
        },
        lowApiVersion: { major: 2, minor: 0 },
        highApiVersion: { major: 2, minor: 11 },
      };
    },
  };
}
