import type { Logger } from 'pino';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { ClientBlobs, ProjectResults } from '../../../../node/blobs/index.ts';
import {
  type CoreCalls,
  GRPC_LIMITS,
  type GrpcHandlers,
  registration,
  type ServiceRegistration,
  type RequestSubject,
} from '../../../../node/server/grpc/index.ts';
import type { CacheSections } from './action-cache/cache-sections.ts';
import {
  ActionCache,
  Capabilities,
  Compressor_Value as Compressor,
  ContentAddressableStorage,
  DigestFunction_Value as DigestFunction,
  Execution,
  SymlinkAbsolutePathStrategy_Value as AbsoluteLinks,
} from '../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { ByteStream } from '../protocol/gen/google/bytestream/bytestream_pb.js';
import { Operations } from '../protocol/gen/google/longrunning/operations_pb.js';
import { DIGEST_VALUES } from '../translation/digests.ts';
import { readInstanceName, parseLogStream } from '../translation/resource-name.ts';
import { actionCacheService } from './action-cache/action-cache-service.ts';
import { ResultCache } from './action-cache/result-cache.ts';
import { blobsService } from './cas/blobs-service.ts';
import { byteStreamService, LogStreams } from './cas/byte-stream-service.ts';
import { type CasStore, casStore } from './cas/cas-store.ts';
import { CDC_CHUNK_BYTES } from './cas/split-and-splice.ts';
import { Executions } from './execution/executions.ts';
import { Waiters } from './execution/waiters.ts';
import { jobOfOperation } from './execution/operation.ts';

export interface RemoteExecutionDependencies {
  readonly blobs: Pick<ClientBlobs, 'put' | 'putMany' | 'open' | 'missing' | 'resultBlobs' | 'folders'>;
  readonly results: Pick<ProjectResults, 'get' | 'put' | 'lastDiscard' | 'keyOf'>;
  readonly core: CoreCalls;
  readonly sections: CacheSections;
  readonly logger: Logger;
  readonly cacheProperties: readonly string[];
}

/** Returns the services of Bazel's Remote Execution API: https://github.com/bazelbuild/remote-apis */
export function remoteExecutionServices({
  blobs,
  results,
  core,
  sections,
  logger,
  cacheProperties,
}: RemoteExecutionDependencies): readonly ServiceRegistration[] {
  const store = casStore(blobs);
  const storeOf = (project: string): CasStore => ({
    ...store,
    missing: (digests) => blobs.resultBlobs.missing(digests, project),
  });
  const cache = new ResultCache({ storeOf, results });
  const waiters = new Waiters({ core, logger, graceMs: GRPC_LIMITS.leftMs });
  const executions = new Executions({ core, store, cache, sections, waiters, logger, cacheProperties });
  return [
    registration({
      service: Capabilities,
      scopes: { getCapabilities: 'blobs:read' },
      projects: { getCapabilities: 'instanceName' },
      handlers: capabilitiesService(),
    }),
    registration({
      service: ContentAddressableStorage,
      scopes: {
        findMissingBlobs: 'blobs:read',
        batchUpdateBlobs: 'blobs:write',
        batchReadBlobs: 'blobs:read',
        getTree: 'blobs:read',
        splitBlob: 'blobs:read',
        spliceBlob: 'blobs:write',
      },
      projects: {
        findMissingBlobs: 'instanceName',
        batchUpdateBlobs: 'instanceName',
        batchReadBlobs: 'instanceName',
        getTree: 'instanceName',
        splitBlob: 'instanceName',
        spliceBlob: 'instanceName',
      },
      handlers: blobsService(store),
    }),
    registration({
      service: ByteStream,
      scopes: { read: 'blobs:read', write: 'blobs:write', queryWriteStatus: 'blobs:write' },
      projects: { read: subjectOfResource, write: subjectOfResource, queryWriteStatus: subjectOfResource },
      handlers: byteStreamService(store, new LogStreams(core)),
    }),
    registration({
      service: ActionCache,
      scopes: { getActionResult: 'blobs:read', updateActionResult: 'blobs:write' },
      projects: { getActionResult: 'instanceName', updateActionResult: 'instanceName' },
      handlers: actionCacheService(cache, sections, store),
    }),
    registration({
      service: Execution,
      scopes: { execute: 'jobs:write', waitExecution: 'jobs:write' },
      projects: { execute: 'instanceName', waitExecution: subjectOfOperation },
      handlers: {
        execute: (request, call) => executions.execute(request, call),
        waitExecution: ({ name }, call) => executions.wait(jobOfOperation(name), call),
      },
    }),
    registration({
      service: Operations,
      scopes: { getOperation: 'jobs:read', cancelOperation: 'jobs:write', listOperations: 'jobs:read' },
      projects: { getOperation: subjectOfOperation, cancelOperation: subjectOfOperation },
      handlers: operationsService(executions, core),
    }),
  ];
}

function subjectOfOperation({ name }: { readonly name: string }): RequestSubject {
  return { kind: 'job', id: jobOfOperation(name) };
}

/**
 * Returns the instance or job that a ByteStream request concerns, or null if it names no resource. Only the first
 * message of an upload has to name one.
 */
function subjectOfResource({ resourceName }: { readonly resourceName: string }): RequestSubject | null {
  if (resourceName === '') return null;
  const log = parseLogStream(resourceName);
  return log === null ? { kind: 'instance', name: readInstanceName(resourceName) } : { kind: 'job', id: log.job };
}

/** Returns the handler that reports which parts of the API this cluster supports. */
export function capabilitiesService(): GrpcHandlers<typeof Capabilities.method> {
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
          fastCdc2020Params: { avgChunkSizeBytes: BigInt(CDC_CHUNK_BYTES.average) },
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

/**
 * Returns the handlers of the service Operations. An operation is a job, but jobs that are not actions are not found.
 */
function operationsService(executions: Executions, core: CoreCalls): GrpcHandlers<typeof Operations.method> {
  return {
    getOperation: async ({ name }, { identity }) => await executions.get(jobOfOperation(name), identity),
    async cancelOperation({ name }, { identity }) {
      const id = jobOfOperation(name);
      await executions.get(id, identity);
      await core.cancelJob(identity, id);
      return {};
    },
    async listOperations() {
      throw new Rejection('notSupported', 'list jobs with `quorate job list`, or GET /v1/jobs');
    },
  };
}
