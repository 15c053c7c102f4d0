import { create, toBinary } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { expect, it, vi } from 'vitest';
import type { FollowedJob } from '../../../../../../node/server/service/jobs/job-service.ts';
import type { JobView } from '../../../../../../src/api/views/views.ts';
import { formatName } from '../../../../../../src/content/cas/digest.ts';
import { Fault, Rejection } from '../../../../../../src/base/errors.ts';
import type { JobId } from '../../../../../../src/base/ids.ts';
import type { ResultCache } from '../../../../../../layers/bazel/grpc/remote-execution/action-cache/result-cache.ts';
import { CacheSections } from '../../../../../../layers/bazel/grpc/remote-execution/action-cache/cache-sections.ts';
import {
  Executions,
  type ExecutionsDependencies,
} from '../../../../../../layers/bazel/grpc/remote-execution/execution/executions.ts';
import { toDigestMessage } from '../../../../../../layers/bazel/grpc/translation/digests.ts';
import {
  ActionSchema,
  CommandSchema,
  DirectorySchema,
} from '../../../../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { AuthenticatedCall } from '../../../../../../node/server/grpc/call.ts';
import { responseIn } from '../../../../../conformance/remote-execution/client.ts';
import { MemoryStore } from '../memory-store.ts';
import { digestOf } from '../../../../../support/digest-of.ts';

const START = '2026-01-01T00:00:00.000Z';
const ACTION = digestOf(Buffer.from('action'));

/** The response for an action whose job has succeeded. */
async function responseWith(
  more: Partial<FollowedJob>,
  put: ResultCache['putExecuted'],
  first: Partial<FollowedJob> = {},
) {
  const store = new MemoryStore();
  const command = store.add(toBinary(CommandSchema, create(CommandSchema, { arguments: ['true'] })));
  const inputRoot = store.add(toBinary(DirectorySchema, create(DirectorySchema)));
  const messages = { commandDigest: toDigestMessage(command), inputRootDigest: toDigestMessage(inputRoot) };
  const digest = store.add(toBinary(ActionSchema, create(ActionSchema, messages)));
  const labels = { action: `${formatName(digest)}/${digest.size}` };
  const attempts = [
    {
      attempt: 1,
      state: 'succeeded',
      assignedAt: START,
      startedAt: START,
      endedAt: START,
      exitCode: 0,
      outputs: null,
    },
  ];
  const job = {
    id: 'job',
    index: 1,
    submittedBy: 'token:developer',
    state: 'succeeded',
    finalAt: START,
    exitCode: 0,
    spec: { labels },
    attempts,
    ...more,
  };
  const core = {
    job: async () => ({ ...job, ...first }),
    changedJob: async () => job,
    output: async () => ({ stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) }),
  };
  const sections = new CacheSections({ clusterHas: async () => true, requiresVerifiedRefs: async () => false });
  const dependencies = {
    core,
    store,
    cache: { putExecuted: put },
    sections,
    logger: { warn: () => {} },
  } as unknown as ExecutionsDependencies;
  return await responseIn(new Executions(dependencies).wait(job.id as JobId, {} as AuthenticatedCall) as never);
}

it('caches no result of a job that only claims to be an action', async () => {
  const cached = async (more: Partial<FollowedJob>) => {
    const stored: string[] = [];
    const { status: end } = await responseWith(more, async ({ instance }) => void stored.push(instance));
    expect(end?.code).toBe(status.OK);
    return stored;
  };
  expect(await cached({ isShared: true })).toEqual(['']);
  expect(await cached({})).toEqual([]);
});

it('lets no client that follows an operation replace a result, because its node may have been away', async () => {
  const put = vi.fn<ResultCache['putExecuted']>(async () => {});
  await responseWith({ isShared: true }, put, { state: 'running', finalAt: null });
  expect(put.mock.calls[0]?.[3]).toMatchObject({ arrival: 'reconnected' });
});

it('returns a result that is too large for the cache', async () => {
  const response = await responseWith({ isShared: true }, () => Promise.reject(new Rejection('tooLarge', 'too large')));
  expect(response).toMatchObject({ status: { code: status.OK }, result: { exitCode: 0 } });
});

const PULL_FAILURE = 'its image: the registry does not answer';

/** Waits for an action whose image cannot be pulled, and returns its status and the jobs whose waiters are released. */
async function waitWithoutImage(acquire: () => Promise<void>) {
  const job = {
    id: 'job',
    state: 'waiting',
    finalAt: null,
    spec: { command: [], image: 'registry.example/app', labels: { action: `${formatName(ACTION)}/${ACTION.size}` } },
    attempts: [{ attempt: 2, state: 'lost', startedAt: null, reason: PULL_FAILURE }],
    waitsFor: { why: 'backoff', until: '' },
  } as unknown as JobView;
  const released: string[] = [];
  const dependencies = {
    core: { job: async () => job },
    waiters: { acquire, releaseLater: (_: unknown, id: string) => void released.push(id) },
  } as unknown as ExecutionsDependencies;
  const call = { signal: new AbortController().signal } as AuthenticatedCall;
  const { status: end } = await responseIn(new Executions(dependencies).wait(job.id as JobId, call) as never);
  return { end, released };
}

it('reports that the image of an action cannot be pulled, although the job tries again', async () => {
  const { end, released } = await waitWithoutImage(async () => {});
  expect(end).toMatchObject({ code: status.UNAVAILABLE, message: PULL_FAILURE });
  expect(released).toEqual(['job']);
});

it('releases no waiter for a client that did not get one', async () => {
  const { released } = await waitWithoutImage(() => Promise.reject(new Fault('noLeader', 'there is no leader')));
  expect(released).toEqual([]);
});
