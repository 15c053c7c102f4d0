import { workerData } from 'node:worker_threads';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { errorMessage, Fault, Rejection, type RejectionCode } from '../../../../src/base/errors.ts';
import { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError, isClientError } from '../../../../src/client/http/client-error.ts';
import type { Fetch } from '../../../../src/client/http/transport.ts';
import { createLightFetch } from '../../../../node/client/light-fetch.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { connectToParent } from '../../../../node/platform/threads/thread-calls.ts';
import type { PipelineAccess, NodeCalls, ThreadCalls, ThreadData } from './calls.ts';
import { decide, interrupt } from './decide.ts';
import { Drive } from './drive.ts';
import { readJobDefinition } from './job-definition.ts';
import { JobLists } from './job-lists.ts';

// The entry file of the pipeline thread. It is a client of its node's HTTP API, and has no other access to the cluster.

/** The limit for all pipelines together, so that their requests do not pile up in the thread that runs consensus. */
const MAX_CONCURRENT_REQUESTS = 64;

/** How long superseding waits for a project's limit on requests. Beginning again would use up that limit each time. */
const INTERRUPT_BUSY_MS = 60_000;

const { url, env } = workerData as ThreadData;
const parent = connectToParent<NodeCalls>();
const node = parent.remote;
const drives = new Map<number, Drive>();
const lists = new JobLists();
const requests = new Semaphore(MAX_CONCURRENT_REQUESTS);
const send = createLightFetch({});
const limited: Fetch = (address, init) => requests.run(() => send(address, init));

parent.serve<ThreadCalls>({
  ping: async () => undefined,
  async drive(access, driving, signal) {
    const drive = new Drive({ node, client: clientFor(access), env }, { ...driving, id: access.pipeline, signal });
    drives.set(driving.number, drive);
    return await drive
      .run()
      .catch(rethrow)
      .finally(() => drives.delete(driving.number));
  },
  changed: async (task, job, index) => drives.get(task)?.changed(job, index),
  listJobs: (access, page) => lists.page(clientFor(access), access.pipeline, page).catch(rethrow),
  jobDefinition: (access, job) => readJobDefinition(clientFor(access), access.pipeline, job).catch(rethrow),
  decide: (access, action, at) => decide(clientFor(access), access.pipeline, action, at).catch(rethrow),
  interrupt: (access) => interrupt(clientFor(access, INTERRUPT_BUSY_MS), access.pipeline).catch(rethrow),
});

/**
 * Returns a client that by default repeats no refused request, so that a project over its quota is noticed at once.
 */
function clientFor({ token }: PipelineAccess, busyMs = 0): QuorateClient {
  return new QuorateClient({ urls: [url], token, fetch: limited, busyMs, unreachableMs: 0, onWarning() {} });
}

/** Rethrows an error as a rejection or a fault, because only these keep their kind on the way to the main thread. */
function rethrow(error: unknown): never {
  if (error instanceof UsageError) throw new Rejection('notFound', error.message);
  if (error instanceof ApiError && error.status < 500) throw new Rejection(error.code as RejectionCode, error.message);
  if (isClientError(error)) throw new Fault('overloaded', errorMessage(error));
  if (error instanceof Rejection || error instanceof Fault) throw error;
  // Any other error is blamed on the pipeline's record, which a client wrote and nobody has validated.
  throw new Rejection('invalidRequest', `the record of the pipeline cannot be evaluated: ${String(error)}`);
}
