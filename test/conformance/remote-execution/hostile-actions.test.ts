import { randomUUID } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  ActionSchema,
  CommandSchema,
  DirectorySchema,
  Execution,
} from '../../../node/layers/bazel/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { Operations } from '../../../node/layers/bazel/protocol/gen/google/longrunning/operations_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { bytesOf, digestOf, responseIn, sh, upload, uploadAction } from './client.ts';

const cluster = useCluster({ size: 1, flags: ['--cpu', '2'] });
let client: GrpcClient;

beforeAll(async () => {
  client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', await cluster().adminToken());
});
afterAll(() => client.close());

const execute = (actionDigest: ReturnType<typeof digestOf>) => client.service(Execution).execute({ actionDigest });

it.each([
  { outputPaths: ['../../escaped'] },
  { outputPaths: ['/etc/passwd'] },
  { outputFiles: ['a/../../escaped'] },
  { workingDirectory: '../..' },
  { workingDirectory: '/etc' },
])('an action with %j is refused', async (more) => {
  const actionDigest = await uploadAction(client, { command: sh('true', more) });
  expect(await codeOf(Array.fromAsync(execute(actionDigest)))).toBe(status.INVALID_ARGUMENT);
});

it.each(['../escaped', '..', '/etc/passwd', 'a/b', ''])('an input named %j is refused', async (name) => {
  const bytes = Buffer.from('escaped');
  const root = bytesOf(DirectorySchema, { files: [{ name, digest: digestOf(bytes) }] });
  const command = bytesOf(CommandSchema, sh(`true # ${randomUUID()}`));
  const action = bytesOf(ActionSchema, { commandDigest: digestOf(command), inputRootDigest: digestOf(root) });
  await upload(client, bytes, root, command, action);
  const { status: end, result } = await responseIn(execute(digestOf(action)));
  expect([end?.code, result]).toEqual([status.INVALID_ARGUMENT, undefined]);
});

it('invalid actions and unknown operations are refused', async () => {
  const [noAction] = await upload(client, Buffer.from('\xff\xff'));
  expect(await codeOf(Array.fromAsync(execute(noAction!)))).toBe(status.INVALID_ARGUMENT);
  const name = 'operations/../../v1/jobs';
  expect(await codeOf(Array.fromAsync(client.service(Execution).waitExecution({ name })))).toBe(status.NOT_FOUND);
  expect(await codeOf(client.service(Operations).cancelOperation({ name }))).toBe(status.NOT_FOUND);
});
