import { create, toBinary } from '@bufbuild/protobuf';
import { Level } from 'level';
import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  ActionCache,
  ActionSchema,
  CommandSchema,
  ContentAddressableStorage,
  DirectorySchema,
  Execution,
} from '../../../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { ByteStream } from '../../../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import { CacheSections } from '../../../../../layers/bazel/grpc/remote-execution/action-cache/cache-sections.ts';
import { remoteExecutionServices } from '../../../../../layers/bazel/grpc/remote-execution/services.ts';
import { toDigestMessage } from '../../../../../layers/bazel/grpc/translation/digests.ts';
import { NO_RETENTION } from '../../../../../node/blobs/index.ts';
import type { CoreCalls } from '../../../../../node/server/grpc/index.ts';
import { LOCAL } from '../../../../../src/access/auth.ts';
import { formatName } from '../../../../../src/content/cas/digest.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { responseIn } from '../../../../conformance/remote-execution/client.ts';
import { startQuietMembers } from '../../../../node/blobs/cluster/start-members.ts';
import { digestOf } from '../../../../support/digest-of.ts';

const TIME = '2026-01-01T00:00:00.000Z';
/** Members repeat this request at intervals, whatever the number of actions. */
const PERIODIC = 'readMissedMark';

const messageOf = (bytes: Uint8Array) => toDigestMessage(digestOf(bytes));
const folderWith = (name: string, bytes: Uint8Array) =>
  toBinary(DirectorySchema, create(DirectorySchema, { files: [{ name, digest: messageOf(bytes) }] }));

/** Three real blob stores. The client uses the first, and the job's files go through the second. */
async function startCluster() {
  const { a, b, sent } = await startQuietMembers(LATEST_LEVEL);
  const coreCalls: string[] = [];
  const core = {
    async share(_identity: unknown, spec: JobSpec) {
      coreCalls.push('share');
      const output = Buffer.from(`output of ${spec.inputs?.rootDigest}`);
      const root = folderWith('out', output);
      const blobs = [output, root].map((bytes) => ({ name: digestOf(bytes), bytes }));
      await b.store.putMany(blobs, { keepUntil: NO_RETENTION, project: 'default', acknowledge: 'written' });
      const outputs = { rootDigest: formatName(digestOf(root)) };
      const attempt = { attempt: 1, assignedAt: TIME, startedAt: TIME, endedAt: TIME, exitCode: 0, outputs };
      const ended = { state: 'succeeded', exitCode: 0, attempts: [attempt], isShared: true, isSilent: true };
      return { id: 'job', job: { id: 'job', index: 1, submittedBy: 'local', submittedAt: TIME, spec, ...ended } };
    },
  };
  const services = remoteExecutionServices({
    blobs: a.store,
    results: a.results,
    core: core as unknown as CoreCalls,
    sections: new CacheSections({ clusterHas: async () => true, requiresVerifiedRefs: async () => false }),
    logger: pino({ level: 'silent' }),
    cacheProperties: [],
  });
  const call = { identity: { principal: LOCAL, scopes: ['admin'] }, metadata: { get: () => [] } };
  const invoke = (method: { parent: unknown; localName: string }, request: unknown) => {
    const handler = services.find(({ service }) => service === method.parent)?.handlers[method.localName];
    return (handler as (...args: unknown[]) => never)(request, { ...call, signal: new AbortController().signal });
  };
  const unary = (
    method: Parameters<typeof invoke>[0] & { input: Parameters<typeof create>[0] },
    request: Record<string, unknown>,
  ) => invoke(method, create(method.input, request));

  /** Makes the calls of Bazel for an action with one source file. */
  async function build(source: string): Promise<void> {
    const file = Buffer.from(source);
    const root = folderWith('source', file);
    const command = toBinary(
      CommandSchema,
      create(CommandSchema, { arguments: ['/cc', source], outputPaths: ['out'] }),
    );
    const named = { commandDigest: messageOf(command), inputRootDigest: messageOf(root) };
    const action = toBinary(ActionSchema, create(ActionSchema, named));
    const actionDigest = messageOf(action);
    const hit = await Promise.resolve(unary(ActionCache.method.getActionResult, { actionDigest })).catch(() => null);
    if (hit !== null) return;
    const blobs = [file, root, command, action];
    await Promise.resolve(
      unary(ContentAddressableStorage.method.findMissingBlobs, { blobDigests: blobs.map(messageOf) }),
    );
    await Promise.all(
      blobs.map((data) => {
        const resourceName = `uploads/1/blobs/${digestOf(data).hash}/${data.length}`;
        const request = create(ByteStream.method.write.input, { resourceName, data, finishWrite: true });
        return Promise.resolve(invoke(ByteStream.method.write, ReadableStream.from([request])));
      }),
    );
    const { result } = await responseIn(unary(Execution.method.execute, { actionDigest }));
    expect(result?.outputFiles.map(({ path }) => path)).toEqual(['out']);
  }

  // The first action opens the databases of results.
  await build('first');
  const batch = vi.spyOn(Level.prototype, 'batch');
  onTestFinished(() => batch.mockRestore());

  async function costsOf(source: string) {
    sent.length = 0;
    coreCalls.length = 0;
    batch.mockClear();
    await build(source);
    const kinds = Object.groupBy(sent, (kind) => kind);
    const counts = Object.entries(kinds).map(([kind, all = []]) => [kind, all.length] as const);
    const calls = batch.mock.calls as unknown as readonly [unknown, { readonly sync?: boolean }?][];
    return {
      requests: Object.fromEntries(counts.filter(([kind]) => kind !== PERIODIC)),
      coreCalls: [...coreCalls],
      // Results are gathered and written on a timer, so only the writes of the blob index are counted.
      indexWrites: batch.mock.contexts.filter((database) => (database as Level).location.endsWith('index')).length,
      syncs: calls.filter(([, options]) => options?.sync === true).length,
    };
  }
  return { costsOf };
}

it('an action costs the blob stores of three members twelve requests, six writes and no sync', async () => {
  const { costsOf } = await startCluster();
  expect(await costsOf('second')).toEqual({
    requests: { readResult: 4, have: 2, giveMany: 4, giveResult: 2 },
    coreCalls: ['share'],
    indexWrites: 6,
    syncs: 0,
  });
});

it('a cache hit costs no request, no write and no call of the main thread', async () => {
  const { costsOf } = await startCluster();
  expect(await costsOf('first')).toEqual({ requests: {}, coreCalls: [], indexWrites: 0, syncs: 0 });
});
