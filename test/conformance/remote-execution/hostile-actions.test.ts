import { randomUUID } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ActionCache,
  ActionSchema,
  CommandSchema,
  DirectorySchema,
  Execution,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { Operations } from '../../../layers/bazel/grpc/protocol/gen/google/longrunning/operations_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { bytesOf, digestOf, responseIn, sh, upload, uploadAction } from './client.ts';
import { needs } from '../../support/needs/needs.ts';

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
  expect(end?.code).toEqual(status.INVALID_ARGUMENT);
  expect(result).toBeUndefined();
});

it('invalid actions and unknown operations are refused', async () => {
  const [noAction] = await upload(client, Buffer.from('\xff\xff'));
  expect(await codeOf(Array.fromAsync(execute(noAction!)))).toBe(status.INVALID_ARGUMENT);
  const name = 'operations/../../v1/jobs';
  expect(await codeOf(Array.fromAsync(client.service(Execution).waitExecution({ name })))).toBe(status.NOT_FOUND);
  expect(await codeOf(client.service(Operations).cancelOperation({ name }))).toBe(status.NOT_FOUND);
});

describe('an isolated action', needs('containers'), () => {
  const platform = (name: string, value: string) => ({ platform: { properties: [{ name, value }] } });
  beforeAll(() => cluster().untilOffered('image', 'sandbox'));

  it('whose image does not exist is an error, which is not cached', async () => {
    const command = sh('true', platform('container-image', 'docker://localhost/none'));
    const actionDigest = await uploadAction(client, { command });
    const { status: end } = await responseIn(client.service(Execution).execute({ actionDigest }));
    expect(end).toMatchObject({
      code: status.FAILED_PRECONDITION,
      message: 'its image: there is no image localhost/none on this machine',
    });
    expect(await codeOf(client.service(ActionCache).getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
  });

  it('in a sandbox finds its inputs, the folders of its outputs and nothing else', async () => {
    const command = sh('ls -A', { ...platform('isolation', 'sandbox'), outputPaths: ['out/a'] });
    const actionDigest = await uploadAction(client, { command, inputs: { name: 'content' } });
    const { result } = await responseIn(client.service(Execution).execute({ actionDigest }));
    expect(Buffer.from(result?.stdoutRaw ?? []).toString()).toBe('name\nout\n');
  });
});
