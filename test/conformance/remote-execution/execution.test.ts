import { randomUUID } from 'node:crypto';
import { anyUnpack } from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ActionCache,
  ContentAddressableStorage,
  Execution,
  TreeSchema,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { Operations } from '../../../layers/bazel/grpc/protocol/gen/google/longrunning/operations_pb.js';
import { jobView } from '../../../src/api/views/job-view.ts';
import { PreconditionFailureSchema } from '../../../layers/bazel/grpc/protocol/gen/google/rpc/error_details_pb.js';
import { fromBinary } from '@bufbuild/protobuf';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { digestOf, responseIn, sh, uploadAction } from './client.ts';

const cluster = useCluster({ size: 1, flags: ['--cpu', '4'] });
let client: GrpcClient;

beforeAll(async () => {
  client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', await cluster().adminToken());
});
afterAll(() => client.close());

const execution = () => client.service(Execution);
const text = (bytes: Uint8Array | undefined) => Buffer.from(bytes ?? []).toString();

describe('an action', () => {
  it('gets its inputs, stores its outputs, and is not run again', async () => {
    const script =
      'cat name; echo warning >&2; cp name out/a; mkdir -p dir/deep; echo x >dir/deep/x; ln -s a out/link; date +%N >out/t';
    const actionDigest = await uploadAction(client, {
      command: sh(script, { outputPaths: ['out/a', 'dir', 'out/link', 'out/t', 'none'] }),
      inputs: { name: 'content' },
    });
    const response = await responseIn(execution().execute({ actionDigest }));
    expect(response.status?.code).toBe(status.OK);
    const { result } = response;
    expect(result).toMatchObject({ exitCode: 0, outputSymlinks: [{ path: 'out/link', target: 'a' }] });
    expect(text(result?.stdoutRaw)).toBe('content');
    expect(text(result?.stderrRaw)).toBe('warning\n');
    expect(result?.outputFiles.map(({ path }) => path)).toEqual(['out/a', 'out/t']);
    const treeDigest = result?.outputDirectories[0]?.treeDigest;
    const { responses } = await client.service(ContentAddressableStorage).batchReadBlobs({ digests: [treeDigest!] });
    const tree = fromBinary(TreeSchema, responses[0]!.data);
    expect(tree.root?.directories[0]?.name).toBe('deep');
    expect(tree.children[0]?.files[0]?.name).toBe('x');
    const again = await responseIn(execution().execute({ actionDigest }));
    expect(again.cachedResult).toBe(true);
    expect(again.result?.outputFiles[1]?.digest).toEqual(result?.outputFiles[1]?.digest);
    expect(await client.service(ActionCache).getActionResult({ actionDigest })).toMatchObject({ exitCode: 0 });
  });

  it('that fails is a result, which is not cached', async () => {
    const actionDigest = await uploadAction(client, { command: sh('echo why >&2; exit 3') });
    const { result, status: end } = await responseIn(execution().execute({ actionDigest }));
    expect(end?.code).toEqual(status.OK);
    expect(result?.exitCode).toBe(3);
    expect(text(result?.stderrRaw)).toBe('why\n');
    expect(await codeOf(client.service(ActionCache).getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
  });

  it('whose outputs cannot be stored is an error, which is not cached', async () => {
    const command = sh('echo 1 >a; mkdir dir; mkfifo dir/pipe', { outputPaths: ['a', 'dir'] });
    const actionDigest = await uploadAction(client, { command });
    const response = await responseIn(execution().execute({ actionDigest }));
    expect(response.result).toBeUndefined();
    expect(response.status).toMatchObject({
      code: status.FAILED_PRECONDITION,
      message: expect.stringContaining('dir/pipe is a pipe'),
    });
    expect(await codeOf(client.service(ActionCache).getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
  });

  it('may name a program of its inputs without a slash', async () => {
    const command = { arguments: ['tool', 'it'] };
    const actionDigest = await uploadAction(client, { command, inputs: { tool: '#!/bin/sh\necho "runs $1"' } });
    const { result } = await responseIn(execution().execute({ actionDigest }));
    expect(result?.exitCode).toBe(0);
    expect(text(result?.stdoutRaw)).toBe('runs it\n');
  });

  it('that exceeds its timeout is reported as timed out', async () => {
    const action = { timeout: { seconds: 0n, nanos: 200_000_000 } };
    const actionDigest = await uploadAction(client, { command: sh('sleep 60'), action });
    const { status: end } = await responseIn(execution().execute({ actionDigest }));
    expect(end?.code).toBe(status.DEADLINE_EXCEEDED);
  });

  it('may exceed the limits of job specs, and its job still has the documented form', async () => {
    const outputPaths = Array.from({ length: 300 }, (_, n) => `out/${n}/[id].js`);
    const words = Array.from({ length: 5000 }, (_, n) => `${n}`.padEnd(60, 'x'));
    const command = {
      arguments: ['/bin/sh', '-c', 'echo $# $V1999; for d in out/*; do : >"$d/[id].js"; done', 'sh', ...words],
      environmentVariables: Array.from({ length: 2000 }, (_, n) => ({ name: `V${n}`, value: `${n}` })),
      outputPaths,
    };
    const actionDigest = await uploadAction(client, { command, action: { timeout: { seconds: 0n, nanos: 0 } } });
    const { result } = await responseIn(execution().execute({ actionDigest }));
    expect(text(result?.stdoutRaw)).toBe('5000 1999\n');
    expect(result?.outputFiles.map(({ path }) => path)).toEqual(outputPaths);
    const label = `action=sha256:${actionDigest.hash}/${actionDigest.sizeBytes}`;
    const { items } = await cluster()
      .node(0)
      .api.jobs(`label=${encodeURIComponent(label)}`);
    expect(jobView.parse(items[0]).spec.outputs).toEqual(outputPaths);
  });

  it('that is cancelled ends with CANCELLED', async () => {
    const actionDigest = await uploadAction(client, { command: sh('sleep 600') });
    const operations = execution().execute({ actionDigest })[Symbol.asyncIterator]();
    const name = (await operations.next()).value?.name ?? '';
    await client.service(Operations).cancelOperation({ name });
    const { status: end } = await responseIn({ [Symbol.asyncIterator]: () => operations });
    expect(end?.code).toBe(status.CANCELLED);
  });

  it.each(['file', 'command', 'action'] as const)('without its %s reports which blob is missing', async (without) => {
    const plan = { command: sh(`cat name # ${without}`), inputs: { name: `for ${without}` } };
    const actionDigest = await uploadAction(client, { ...plan, without });
    const { status: end } = await responseIn(execution().execute({ actionDigest }));
    expect(end?.code).toBe(status.FAILED_PRECONDITION);
    const failure = anyUnpack(end!.details[0]!, PreconditionFailureSchema);
    expect(failure?.violations).toMatchObject([
      { type: 'MISSING', subject: expect.stringMatching(/^blobs\/[0-9a-f]{64}\/\d+$/) },
    ]);
    await uploadAction(client, plan);
    expect((await responseIn(execution().execute({ actionDigest }))).result?.exitCode).toBe(0);
  });

  it('reports the input that it lacked, although that has been uploaded since', async () => {
    const plan = { command: sh('cat name'), inputs: { name: 'comes late' } };
    const actionDigest = await uploadAction(client, { ...plan, without: 'file' });
    const name = (await Array.fromAsync(execution().execute({ actionDigest }))).at(-1)?.name ?? '';
    await uploadAction(client, plan);
    const { status: end } = await responseIn(execution().waitExecution({ name }));
    expect(end).toMatchObject({ code: status.FAILED_PRECONDITION, details: [expect.anything()] });
    expect(anyUnpack(end!.details[0]!, PreconditionFailureSchema)?.violations).toMatchObject([
      { type: 'MISSING', subject: `blobs/${digestOf(Buffer.from('comes late')).hash}/10` },
    ]);
  });
});

describe('concurrent identical actions', () => {
  it('run once, and continue while one client still waits', async () => {
    const mark = randomUUID();
    const actionDigest = await uploadAction(client, { command: sh(`echo ${mark}; sleep 2; date +%N`) });
    const left = new AbortController();
    const first = responseIn(execution().execute({ actionDigest }, { signal: left.signal }));
    const others = [1, 2].map(() => responseIn(execution().execute({ actionDigest })));
    left.abort();
    await expect(first).rejects.toMatchObject({ code: status.CANCELLED });
    const [second, third] = await Promise.all(others);
    expect(text(second?.result?.stdoutRaw)).toBe(text(third?.result?.stdoutRaw));
  });

  it('are cancelled when no client waits, unless one reconnects in time', async () => {
    const actionDigest = await uploadAction(client, { command: sh(`echo ${randomUUID()}; sleep 20`) });
    const left = new AbortController();
    const operations = execution().execute({ actionDigest }, { signal: left.signal })[Symbol.asyncIterator]();
    const name = (await operations.next()).value?.name ?? '';
    const waiting = execution().waitExecution({ name }, { signal: left.signal })[Symbol.asyncIterator]();
    expect((await waiting.next()).value?.name).toBe(name);
    left.abort();
    await operations.next().catch(() => {});
    const id = name.replace('operations/', '');
    const { api } = cluster().node(0);
    const state = await waitUntil('the action to end', async () => {
      const job = await api.job(id);
      return job.finalAt === null ? null : job.state;
    });
    expect(state).toBe('cancelled');
  });
});
