import { MessageChannel } from 'node:worker_threads';
import { Rejection } from '../../../src/base/errors.ts';
import { formatAddress, type Address } from '../../platform/net/address.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import { isOnLoopback } from '../../platform/net/loopback.ts';
import { ThreadConnection } from '../../platform/threads/thread-calls.ts';
import type { GrpcEdgeDependencies, GrpcOptions } from '../../server/layer-port.ts';
import { answerCoreCalls } from './answer-core-calls.ts';
import type { EdgeCalls } from './core-calls.ts';

/**
 * Starts the gRPC server in the blob thread and answers its calls to the node.
 * @returns the bound address
 * @throws Rejection `forbidden` for an address beyond loopback without authentication; as `listenError`
 */
export async function openGrpcEdge(
  { core, blobs, logger, reportCertificate }: GrpcEdgeDependencies,
  { auth, ...options }: GrpcOptions,
): Promise<Address> {
  const { listen, tls } = options;
  const loopback = await isOnLoopback(listen.host).catch((error: unknown) => {
    throw listenError('gRPC', formatAddress(listen), error);
  });
  if (auth === 'loopbackOpen' && !loopback) {
    const detail = `without authentication gRPC is available only on loopback, not on ${formatAddress(listen)}`;
    throw new Rejection('forbidden', detail);
  }
  if (!loopback && tls === null) {
    const address = formatAddress(listen);
    logger.warn(
      { address },
      'gRPC is not encrypted, so others on the network can read tokens: set --grpc-tls-cert and --grpc-tls-key',
    );
  }
  const channel = new MessageChannel();
  new ThreadConnection(channel.port1).serve<EdgeCalls>({
    ...answerCoreCalls(core),
    reportCertificate: async (problem, expiresAt) => reportCertificate(problem, expiresAt),
  });
  // The port closes with the other thread, so it must not keep the process running.
  channel.port1.unref();
  const { port } = await blobs.serveGrpc(options, channel.port2);
  return { host: listen.host, port };
}
