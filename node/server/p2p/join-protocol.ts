import type { Connection, Stream } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Logger } from 'pino';
import { asError, Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { parseAsMultiaddr } from '../../platform/libp2p/addresses.ts';
import { FrameStream } from '../../platform/libp2p/frame-stream.ts';
import type { Gate } from '../../platform/libp2p/gate.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { RpcCaller, type RpcMetrics, RpcResponder } from '../../platform/libp2p/rpc-channel.ts';
import type { TrafficMeter } from '../../platform/libp2p/traffic.ts';
import { dial, KEY_MISMATCH } from './dial.ts';

export type JoinHandler = (from: NodeId, body: Uint8Array) => Promise<Uint8Array>;

interface JoinParts {
  readonly host: ClusterHost;
  readonly gate: Gate;
  readonly protocol: string;
  readonly meter: TrafficMeter;
  readonly rpcMetrics: RpcMetrics;
  readonly logger: Logger;
}

/** Handles, on a member, the requests of nodes that are not members, with a limit on concurrent requests. */
export class JoinResponder {
  readonly #dependencies: JoinParts;
  readonly #limits: NetworkLimits;
  #handler: JoinHandler | null = null;
  #inflight = 0;

  constructor(dependencies: JoinParts, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  handle(handler: JoinHandler): void {
    this.#handler ??= handler;
  }

  accept(stream: Stream, connection: Connection): void {
    const from = connection.remotePeer.toString() as NodeId;
    const { meter, logger } = this.#dependencies;
    const responder: RpcResponder = new RpcResponder(
      {
        stream: () => framed,
        handle: (body) => this.#answer(from, body),
        onBug: (error) => logger.error({ from, err: error }, 'a bug in the handler of a join request'),
      },
      this.#limits,
    );
    const framed: FrameStream = new FrameStream(
      {
        stream,
        meter,
        onFrame: (frame) => responder.receive(frame) || framed.abort(new Error('a malformed frame')),
        onClose: () => {},
      },
      joinBuffers(this.#limits),
    );
  }

  async #answer(from: NodeId, body: Uint8Array): Promise<Uint8Array> {
    const handler = this.#handler;
    if (handler === null) throw new Fault('stopping', 'this member is still starting');
    if (this.#inflight >= this.#limits.joinsInflight)
      throw new Fault('overloaded', 'too many nodes are joining at once');
    this.#inflight += 1;
    try {
      return await handler(from, body);
    } finally {
      this.#inflight -= 1;
    }
  }
}

/**
 * Sends the join request of a new node to one address after another. A Rejection ends the attempt, because the other
 * members would respond the same.
 * @throws Rejection as the member answered, or `invalidRequest` for an address; Fault as a member answered, or else
 *   `peerUnreachable` with the error of each address
 */
export async function requestJoin(
  parts: JoinParts,
  addresses: readonly string[],
  body: Uint8Array,
  limits: NetworkLimits,
): Promise<Uint8Array> {
  const targets = addresses.map((text) => ({ text, address: parseAsMultiaddr(text) }));
  const reasons: string[] = [];
  let answered: Fault | null = null;
  for (const { text, address } of targets) {
    try {
      return await parts.gate.whileJoining(() => requestAt(parts, address, body, limits));
    } catch (error) {
      if (error instanceof Rejection) throw error;
      if (error instanceof Fault && error.code !== 'peerUnreachable') answered = error;
      reasons.push(`${text}: ${asError(error).message}`);
    }
  }
  if (answered !== null) throw answered;
  if (reasons.length === 0) throw new Fault('peerUnreachable', 'there is no address to connect to');
  if (reasons.some((reason) => reason.endsWith(KEY_MISMATCH)))
    reasons.push('a rotation of the key ends all join tokens');
  throw new Fault('peerUnreachable', `no member was reached. ${reasons.join('; ')}`);
}

async function requestAt(parts: JoinParts, address: Multiaddr, body: Uint8Array, limits: NetworkLimits) {
  const connection = await dial(parts.host, [address], AbortSignal.timeout(limits.dialTimeoutMs));
  parts.gate.admit(connection);
  const caller = await openCaller(parts, connection, limits);
  try {
    return await caller.rpc.request(body, limits.joinTimeoutMs);
  } finally {
    void caller.framed.close(AbortSignal.timeout(limits.closeTimeoutMs));
  }
}

async function openCaller(parts: JoinParts, connection: Connection, limits: NetworkLimits) {
  const { protocol, meter, rpcMetrics } = parts;
  const stream = await connection
    .newStream(protocol, { signal: AbortSignal.timeout(limits.streamOpenTimeoutMs) })
    .catch((error: unknown) => {
      if (asError(error).name === 'UnsupportedProtocolError') {
        throw new Rejection(
          'wrongCluster',
          'the node at this address belongs to another cluster or uses another protocol version',
        );
      }
      throw new Fault('peerUnreachable', 'the member closed the connection', { cause: error });
    });
  const rpc: RpcCaller = new RpcCaller(
    { channel: 'control', stream: () => framed, metrics: rpcMetrics, onPong: () => {} },
    limits,
  );
  const framed: FrameStream = new FrameStream(
    {
      stream,
      meter,
      onFrame: (frame) => rpc.receive(frame) || framed.abort(new Error('a malformed frame')),
      onClose: (error) => rpc.failPending(error ?? new Error('the member closed the stream')),
    },
    joinBuffers(limits),
  );
  return { rpc, framed };
}

function joinBuffers(limits: NetworkLimits) {
  return { maxFrameBytes: limits.joinFrameBytes, maxBufferedBytes: limits.joinFrameBytes * 2 };
}
