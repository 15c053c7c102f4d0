import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { expect } from 'vitest';
import {
  ContentAddressableStorage,
  Execution,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import {
  type DigestMessage,
  digestOf,
  responseIn,
  sh,
  uploadAction,
} from '../../conformance/remote-execution/client.ts';
import { GrpcClient } from '../../support/grpc-client.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';

const PAUSE_MS = 500;
/** The statuses after which Bazel tries again. With `FAILED_PRECONDITION` it uploads the missing inputs first. */
const RETRIED = [status.UNAVAILABLE, status.CANCELLED, status.FAILED_PRECONDITION];

/**
 * Runs actions one after another, as a long build does, while nodes are replaced. Each action goes to the next node.
 * @returns the function that ends the build, and checks that every output is right and can still be read
 */
export function buildContinuously(cluster: TestCluster): () => Promise<void> {
  const stopped = new AbortController();
  const outputs = new Map<string, DigestMessage>();
  const withClient = async <Result>(at: number, use: (client: GrpcClient) => Promise<Result>): Promise<Result> => {
    const { grpc } = await cluster.node(at % cluster.nodes.length).requireFile();
    const client = new GrpcClient(grpc ?? '', await cluster.adminToken());
    return await use(client).finally(() => client.close());
  };
  const execute = async (client: GrpcClient, source: string) => {
    const command = sh('cat source source >out', { outputPaths: ['out'] });
    const actionDigest = await uploadAction(client, { command, inputs: { source } });
    return await responseIn(client.service(Execution).execute({ actionDigest }));
  };
  const done = (async () => {
    for (let at = 0; !stopped.signal.aborted; at += 1) {
      await sleep(PAUSE_MS);
      const source = `source ${outputs.size}\n`;
      // A node that is being replaced has no address, or ends the connection.
      const response = await withClient(at, (client) => execute(client, source)).catch(() => null);
      if (response === null || RETRIED.includes(response.status?.code ?? status.OK)) continue;
      const digest = digestOf(Buffer.from(source + source));
      expect(response).toMatchObject({
        status: { code: status.OK },
        result: { exitCode: 0, outputFiles: [{ digest }] },
      });
      outputs.set(source + source, digest);
    }
  })();
  // The caller gets a failure when it ends the build.
  done.catch(() => undefined);
  return async () => {
    stopped.abort();
    await done;
    expect(outputs.size).toBeGreaterThan(0);
    const { responses } = await withClient(0, (client) =>
      client.service(ContentAddressableStorage).batchReadBlobs({ digests: [...outputs.values()] }),
    );
    expect(responses.map(({ data }) => Buffer.from(data).toString())).toEqual([...outputs.keys()]);
  };
}
