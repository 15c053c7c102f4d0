import { randomUUID } from 'node:crypto';
import { fromBinary, type MessageInitShape } from '@bufbuild/protobuf';
import type { Logger } from 'pino';
import type { Identity } from '../../../../../src/access/auth.ts';
import type { CacheSection } from '../../../../../src/access/cache-section.ts';
import { isFinalView, type JobView } from '../../../../../src/api/views/views.ts';
import { SharedTasks } from '../../../../../src/async/shared-tasks.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import { ranOutOfMemory } from '../../../../../src/jobs/more-memory.ts';
import type { Digest } from '../../../../../src/content/cas/digest.ts';
import { isFinalState, type JobState } from '../../../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import type { FollowedJob } from '../../../../../node/server/index.ts';
import {
  type AuthenticatedCall,
  CallStatus,
  type CoreCalls,
  type SharedJob,
  status,
} from '../../../../../node/server/grpc/index.ts';
import type { CachePartition, CacheSections } from '../action-cache/cache-sections.ts';
import {
  type ExecuteRequest,
  type ExecuteResponse,
  type ExecutionStage_Value as Stage,
  type RequestMetadata,
  RequestMetadataSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { OperationSchema } from '../../protocol/gen/google/longrunning/operations_pb.js';
import { hasEstimates, secondSpecOfAction, specOfAction } from '../../translation/action-spec.ts';
import { readDigest, readDigestFunction } from '../../translation/digests.ts';
import { withContents } from '../action-cache/inline-contents.ts';
import type { ClientArrival, ResultCache } from '../action-cache/result-cache.ts';
import type { CasStore } from '../cas/cas-store.ts';
import { MissingInputs } from '../cas/missing-inputs.ts';
import { patientStore } from '../cas/patient-store.ts';
import { buildResponse, whyCannotStart } from './execute-response.ts';
import type { Waiters } from './waiters.ts';
import { actionOfJob, cachedResponse, endedOperation, failedResponse, operationOfJob, stageOf } from './operation.ts';
import { resolveArguments, type KnownAction, readAction } from './read-action.ts';

export interface ExecutionsDependencies {
  readonly core: CoreCalls;
  readonly store: CasStore;
  readonly cache: ResultCache;
  readonly sections: CacheSections;
  readonly waiters: Waiters;
  readonly logger: Pick<Logger, 'warn'>;
  readonly cacheProperties: readonly string[];
}

type Operations = AsyncGenerator<MessageInitShape<typeof OperationSchema>, void>;

interface Followed extends SharedJob {
  readonly digest: Digest;
  /** The action of the job, or null if it has not been read yet. */
  readonly action: KnownAction | null;
  /**
   * Whether the client counts as one of the `Waiters` of the job. They are only counted, so a client that released one
   * without being one would remove another client.
   */
  readonly isWaiter: boolean;
  readonly arrival: ClientArrival;
}

type Asked = Pick<Followed, 'action' | 'arrival'>;

/** A client that follows an operation this soon after its end has probably waited for it, and lost its connection. */
const RECONNECT_MS = 15 * 60_000;
const METADATA_HEADER = 'build.bazel.remote.execution.v2.requestmetadata-bin';

/** Runs actions as jobs. Concurrent requests for the same action share one job, which is followed until it is final. */
export class Executions {
  readonly #dependencies: ExecutionsDependencies;
  /** Responses of final jobs that are being built, shared by all clients that wait on this node. */
  readonly #responses = new SharedTasks<ExecuteResponse>();

  constructor(dependencies: ExecutionsDependencies) {
    this.#dependencies = dependencies;
  }

  async *execute(request: ExecuteRequest, call: AuthenticatedCall): Operations {
    const { instanceName, skipCacheLookup } = request;
    const digest = readDigest(request.actionDigest, readDigestFunction(request.digestFunction), 'action_digest');
    const section = await this.#dependencies.sections.ofCaller(call.identity, instanceName);
    const place = { instance: instanceName, section };
    const known = skipCacheLookup ? null : await this.#dependencies.cache.get(place, digest, 'again');
    if (known !== null) {
      const result = await withContents(this.#dependencies.store, known, { ...request, by: digest.function });
      return yield endedOperation(digest, cachedResponse(result));
    }
    let action: KnownAction;
    try {
      action = await readAction(patientStore(this.#dependencies.store, call.signal), digest);
    } catch (error) {
      if (!(error instanceof MissingInputs)) throw error;
      return yield endedOperation(digest, failedResponse(error));
    }
    const { id, job } = await this.#submit(request, action, place, call);
    const arrival = skipCacheLookup ? 'replacing' : 'waiting';
    yield* this.#follow({ id, job, digest, action, isWaiter: true, arrival }, call);
  }

  /**
   * Follows an existing operation, whichever node it was started on.
   * @throws Rejection `notFound`
   */
  async *wait(id: JobId, call: AuthenticatedCall): Operations {
    const job = await this.#dependencies.core.job(id);
    const digest = actionOfJob(job);
    const isWaiter = !isFinalView(job) && (await this.#tryToAddWaiter(call.identity, id));
    const arrival = arrivalOfFollower(job);
    yield* this.#follow({ id, job: isFinalView(job) ? null : job, digest, action: null, isWaiter, arrival }, call);
  }

  /**
   * Returns the current state of an operation.
   * @throws Rejection `notFound`
   */
  async get(id: JobId, reader: Identity): Promise<MessageInitShape<typeof OperationSchema>> {
    const { core } = this.#dependencies;
    const job = await core.job(id);
    // A final job never changes, so `changedJob` returns at once and needs no real signal.
    const followed = isFinalView(job) ? await core.changedJob(id, null, new AbortController().signal) : null;
    const asked = { action: null, arrival: arrivalOfFollower(job) };
    const response = followed && (await this.#respond(followed, asked, reader));
    return operationOfJob(job, actionOfJob(job), response);
  }

  async #tryToAddWaiter(identity: Identity, id: JobId): Promise<boolean> {
    try {
      await this.#dependencies.waiters.acquire(identity, id);
      return true;
    } catch {
      // The client can follow the job even if it is refused as a waiter, because the job has just ended or is not
      // shared. If the waiter was added despite the error, the job merely runs to its end.
      return false;
    }
  }

  async #submit(
    request: ExecuteRequest,
    action: KnownAction,
    place: CachePartition,
    { identity, metadata, signal }: AuthenticatedCall,
  ): Promise<SharedJob> {
    const store = patientStore(this.#dependencies.store, signal);
    const actionRequest = {
      ...action,
      args: await resolveArguments(store, action.command, action.inputRoot),
      actionDigest: action.digest,
      instance: request.instanceName,
      priority: request.executionPolicy?.priority ?? 0,
      metadata: readRequestMetadata(metadata.get(METADATA_HEADER)[0]),
    };
    const { core, cacheProperties } = this.#dependencies;
    const usesEstimates = hasEstimates(action) && (await core.usesDeclaredSizes(request.instanceName || DEFAULT_NAME));
    const options = { cacheProperties, usesEstimates };
    const spec = specOfAction(actionRequest, options);
    // Actions that must not be cached, or whose cached result must not be used, do not share a job.
    const isUnshared = action.action.doNotCache || request.skipCacheLookup;
    const key = isUnshared ? randomUUID() : await this.#shareKey(place, action.digest);
    try {
      return await core.share(identity, spec, key, signal);
    } catch (error) {
      const isInfeasible = error instanceof Rejection && error.code === 'infeasible';
      const second = isInfeasible ? secondSpecOfAction(actionRequest, options) : null;
      if (second === null) throw error;
      return await core.share(identity, second, key, signal);
    }
  }

  async #shareKey(place: CachePartition, action: Digest): Promise<string> {
    return await this.#dependencies.cache.shareKey(place, action).catch((error: unknown) => {
      // While this node cannot learn of discards, an action gets a job of its own.
      if (error instanceof Fault) return randomUUID();
      throw error;
    });
  }

  async *#follow(
    { id, job: first, digest, action, isWaiter, arrival }: Followed,
    { identity, signal }: AuthenticatedCall,
  ): Operations {
    let state: JobState | null = null;
    let reported: Stage | null = null;
    try {
      for (let next = first; ; next = null) {
        const job: FollowedJob = next ?? (await this.#dependencies.core.changedJob(id, state, signal));
        ({ state } = job);
        if (isFinalView(job)) {
          const response = await this.#respond(job, { action, arrival }, identity);
          return yield operationOfJob(job, digest, response);
        }
        const failure = whyCannotStart(job);
        if (failure !== null) {
          // The failure is reported under a new operation name, because the operation of the job has not ended.
          return yield endedOperation(digest, failedResponse(new CallStatus(status.UNAVAILABLE, failure)));
        }
        if (reported === stageOf(state)) continue;
        reported = stageOf(state);
        yield operationOfJob(job, digest, null);
      }
    } finally {
      if (isWaiter && (state === null || !isFinalState(state))) this.#dependencies.waiters.releaseLater(identity, id);
    }
  }

  async #respond(job: FollowedJob, asked: Asked, reader: Identity): Promise<ExecuteResponse> {
    const section = await this.#dependencies.sections.ofExecution(job, reader);
    return await this.#responses.run(`${job.id} ${job.index} ${section} ${asked.arrival}`, () =>
      this.#makeResponse(job, asked, section),
    );
  }

  async #makeResponse(
    job: FollowedJob,
    { action: known, arrival }: Asked,
    section: CacheSection,
  ): Promise<ExecuteResponse> {
    const { store, cache, logger } = this.#dependencies;
    try {
      const action = known ?? (await readAction(store, actionOfJob(job)));
      const response = await buildResponse(this.#dependencies, action, job);
      const { result, message } = response;
      // A success comes with a message only when its output was truncated. A killed subprocess can truncate files.
      const isComplete = job.state === 'succeeded' && message === '' && !ranOutOfMemory(job);
      // Anyone can submit a job with the labels of an action, and have it do something else. So only the results of
      // jobs that were submitted through `share` are cached.
      const isGenuine = job.isShared === true;
      if (result !== undefined && isComplete && isGenuine && !action.action.doNotCache) {
        const place = { instance: job.spec.project ?? '', section };
        // The client gets its result even if it is too large for the cache.
        const ended = { index: job.index, readAt: job.readAt ?? job.index, arrival };
        await cache.putExecuted(place, action.digest, result, ended).catch((err: unknown) => {
          logger.warn({ err, job: job.id }, 'the result of an action could not be cached');
        });
      }
      return response;
    } catch (error) {
      logger.warn({ err: error, job: job.id }, 'the result of an action could not be read or stored');
      return failedResponse(error);
    }
  }
}

function arrivalOfFollower(job: JobView): ClientArrival {
  const endedMsAgo = Date.now() - Date.parse(job.finalAt ?? '');
  return !isFinalView(job) || endedMsAgo < RECONNECT_MS ? 'reconnected' : 'late';
}

/** Decodes the metadata of a request. Returns null if the client sent none or it is invalid. */
function readRequestMetadata(header: string | Buffer | undefined): RequestMetadata | null {
  if (header === undefined || typeof header === 'string') return null;
  try {
    return fromBinary(RequestMetadataSchema, header);
  } catch {
    // The metadata only names and labels the job, so the action runs without it.
    return null;
  }
}
