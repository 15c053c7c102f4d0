import { writeFile } from 'node:fs/promises';
import { anyUnpack } from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  Execution,
  ExecuteOperationMetadataSchema,
  type ExecuteOperationMetadata,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { ByteStream } from '../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import type { Operation } from '../../../layers/bazel/grpc/protocol/gen/google/longrunning/operations_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { sh, uploadAction } from './client.ts';

const cluster = useSharedCluster({ size: 3 });
let clients: readonly GrpcClient[] = [];

beforeAll(async () => {
  const token = await cluster().adminToken();
  const files = await Promise.all([0, 1, 2].map((at) => cluster().node(at).requireFile()));
  clients = files.map(({ grpc }) => new GrpcClient(grpc ?? '', token));
});
afterAll(() => {
  for (const client of clients) client.close();
});

function metadataIn(operation: Operation | undefined): ExecuteOperationMetadata {
  const metadata = operation?.metadata;
  const progress = metadata === undefined ? undefined : anyUnpack(metadata, ExecuteOperationMetadataSchema);
  if (progress === undefined) throw new Error('the operation has no metadata');
  return progress;
}

async function read(client: GrpcClient, resourceName: string, range: { readOffset?: bigint; readLimit?: bigint } = {}) {
  const stream = client.service(ByteStream).read({ resourceName, ...range });
  return Buffer.concat(await Array.fromAsync(stream, ({ data }) => data)).toString();
}

describe('the output of an action', () => {
  it('can be followed at any node and from any offset while the action runs, and read afterwards', async () => {
    const [first, ...others] = clients as readonly [GrpcClient, ...GrpcClient[]];
    // The action ends only after the test has seen its first line.
    const gate = `${cluster().folder}/gate`;
    const script = `echo one; echo why >&2; while [ ! -e ${gate} ]; do sleep 0.1; done; echo two`;
    const actionDigest = await uploadAction(first, { command: sh(script) });
    const operations = first.service(Execution).execute({ actionDigest })[Symbol.asyncIterator]();
    let progress = metadataIn((await operations.next()).value);
    while (progress.stdoutStreamName === '') progress = metadataIn((await operations.next()).value);
    const { stdoutStreamName, stderrStreamName } = progress;
    const followed = await Promise.all(
      others.map(async (client) => {
        const stream = client.service(ByteStream).read({ resourceName: stdoutStreamName })[Symbol.asyncIterator]();
        return { stream, early: Buffer.from((await stream.next()).value?.data ?? []).toString() };
      }),
    );
    expect(followed.map(({ early }) => early)).toEqual(['one\n', 'one\n']);
    const rest = read(first, stdoutStreamName, { readOffset: 2n });
    await writeFile(gate, '');
    for (const { stream } of followed) {
      expect(Buffer.from((await stream.next()).value?.data ?? []).toString()).toBe('two\n');
      expect((await stream.next()).done).toBe(true);
    }
    expect(await rest).toBe('e\ntwo\n');
    const last = await operations.next();
    expect(metadataIn(last.value).stdoutStreamName).toBe(stdoutStreamName);
    for (const client of clients) {
      expect(await read(client, stdoutStreamName, { readOffset: 1n, readLimit: 4n })).toBe('ne\nt');
      expect(await read(client, stderrStreamName)).toBe('why\n');
    }
  });

  it('of an unknown job is not found', async () => {
    const resourceName = 'operations/01890000-0000-7000-8000-000000000000/logstreams/stdout-1';
    expect(await codeOf(read(clients[0]!, resourceName))).toBe(status.NOT_FOUND);
  });
});
