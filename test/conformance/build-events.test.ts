import { randomUUID } from 'node:crypto';
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { QuorateClient } from '../../src/client/index.ts';
import { BuildEventSchema as BazelEventSchema } from '../../layers/bazel/grpc/protocol/gen/build_event_stream/build_event_stream_pb.js';
import {
  PublishBuildEvent,
  type PublishBuildToolEventStreamRequestSchema,
} from '../../layers/bazel/grpc/protocol/gen/google/devtools/build/v1/publish_build_event_pb.js';
import type { BuildEventSchema } from '../../layers/bazel/grpc/protocol/gen/google/devtools/build/v1/build_events_pb.js';
import { codeOf, GrpcClient } from '../support/grpc-client.ts';
import { useSharedCluster } from '../support/nodes/use-cluster.ts';

const cluster = useSharedCluster({ size: 1 });
let grpc: GrpcClient;
let http: QuorateClient;
let token = '';

beforeAll(async () => {
  const file = await cluster().node(0).requireFile();
  token = await cluster().adminToken();
  grpc = new GrpcClient(file.grpc ?? '', token);
  http = new QuorateClient({ urls: [file.http], token });
});
afterAll(() => grpc.close());

type Request = MessageInitShape<typeof PublishBuildToolEventStreamRequestSchema>;
type Event = NonNullable<MessageInitShape<typeof BuildEventSchema>['event']>;

/** The field `unstructured_command_line`, which the generated code does not know. */
const COMMAND_LINE = new BinaryWriter()
  .tag(12, WireType.LengthDelimited)
  .fork()
  .tag(1, WireType.LengthDelimited)
  .string('--client_env=PASSWORD=hunter2')
  .join()
  .finish();

/** Events that each report a command, the last of which ends the stream when it is wanted. */
async function* events(
  invocationId: string,
  from: number,
  until: number,
  last: 'finished' | 'cut' = 'cut',
): AsyncGenerator<Request, void> {
  for (let n = from; n <= until; n += 1) {
    const payload = { case: 'started', value: { command: `run ${n} ${token}` } } as const;
    const value = Buffer.concat([toBinary(BazelEventSchema, create(BazelEventSchema, { payload })), COMMAND_LINE]);
    const command: Event = { case: 'bazelEvent', value: { typeUrl: 'type/build_event_stream.BuildEvent', value } };
    const isLast = n === until && last === 'finished';
    const event = { event: isLast ? ({ case: 'componentStreamFinished', value: {} } satisfies Event) : command };
    yield { orderedBuildEvent: { streamId: { invocationId }, sequenceNumber: BigInt(n), event } };
  }
}

const publish = async (requests: ReturnType<typeof events>) => {
  const answers = grpc.service(PublishBuildEvent).publishBuildToolEventStream(requests);
  return await Array.fromAsync(answers, ({ sequenceNumber }) => Number(sequenceNumber));
};

describe('the events of a build', () => {
  it('are acknowledged in order, and stored once if they are sent again', async () => {
    const id = randomUUID();
    expect(await publish(events(id, 1, 5))).toEqual([1, 2, 3, 4, 5]);
    expect(await publish(events(id, 3, 9, 'finished'))).toEqual([3, 4, 5, 6, 7, 8, 9]);
    const built = await http.invocations.get(id);
    expect(built.events.count).toBe(9);
    const text = Buffer.concat(await Array.fromAsync(await http.invocations.events(id))).toString();
    expect([...text.matchAll(/run (\d)/g)].map(([, n]) => Number(n))).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    // Events contain the flags of the build, and with them its token and the environment of the client.
    expect(text).not.toContain(token);
    expect(text).not.toContain('hunter2');
    expect((await http.invocations.list({ limit: 1 })).items).toEqual([built]);
  });

  it('are kept apart from those with the same id in another project', async () => {
    const id = randomUUID();
    async function* inProject(projectId: string, until: number): ReturnType<typeof events> {
      for await (const request of events(id, 1, until)) yield { ...request, projectId };
    }
    await publish(inProject('team-a', 3));
    await publish(inProject('team-b', 2));
    const countIn = async (project: string) => (await http.invocations.get(id, { project })).events.count;
    expect(await countIn('team-a')).toBe(3);
    expect(await countIn('team-b')).toBe(2);
    await expect(http.invocations.get(id)).rejects.toMatchObject({ code: 'conflict' });
  });

  it('are refused if there is a gap', async () => {
    const id = randomUUID();
    await publish(events(id, 1, 2));
    expect(await codeOf(publish(events(id, 4, 5)))).toBe(status.FAILED_PRECONDITION);
    expect((await http.invocations.get(id)).events.count).toBe(2);
  });
});
