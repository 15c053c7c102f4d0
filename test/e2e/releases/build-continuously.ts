import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { expect, onTestFinished } from 'vitest';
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
import { waitUntil } from '../../support/wait-until.ts';

const PAUSE_MS = 500;
/** The statuses after which Bazel tries again. With `FAILED_PRECONDITION` it uploads the missing inputs first. */
const RETRIED = [status.UNAVAILABLE, status.CANCELLED, status.FAILED_PRECONDITION];

/** Runs actions one after another, as a long build does, while nodes are replaced. Each action goes to the next node. */
export function buildContinuously(cluster: TestCluster) {
  const stopped = new AbortController();
  onTestFinished(() => stopped.abort());
  const answering = new Set<number>();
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
      answering.add(at % cluster.nodes.length);
    }
  })();
  // The caller gets a failure when it ends the build.
  done.catch(() => undefined);
  return {
    /** Waits until every node has executed a further action. */
    async progress(): Promise<void> {
      answering.clear();
      const hasAll = () => (answering.size === cluster.nodes.length ? true : null);
      await Promise.race([done, waitUntil('an action to succeed at each node', hasAll)]);
    },
    /** Ends the build, and checks that every output is right and can still be read. */
    async end(): Promise<void> {
      stopped.abort();
      await done;
      const { responses } = await withClient(0, (client) =>
        client.service(ContentAddressableStorage).batchReadBlobs({ digests: [...outputs.values()] }),
      );
      expect(responses.map(({ data }) => Buffer.from(data).toString())).toEqual([...outputs.keys()]);
    },
  };
}
