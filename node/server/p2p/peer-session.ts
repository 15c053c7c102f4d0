import type { Connection } from '@libp2p/interface';
import type { Logger } from 'pino';
import { asError } from '../../../src/base/errors.ts';
import { FrameStream } from '../../platform/libp2p/frame-stream.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { LongLivedStream } from './long-lived-stream.ts';
import type { ClusterProtocols, Channel } from '../../platform/libp2p/protocols.ts';
import { RpcCaller, type RpcMetrics } from '../../platform/libp2p/rpc-channel.ts';
import type { TrafficMeter } from '../../platform/libp2p/traffic.ts';
import { every, type Repeating } from '../../platform/every.ts';

export interface PeerSessionDependencies {
  readonly connection: Connection;
  readonly protocols: ClusterProtocols;
  readonly meter: TrafficMeter;
  readonly rpcMetrics: RpcMetrics;
  readonly logger: Logger;
  readonly random: () => number;
  /** Called once when the peer has responded on the control stream, so both sides consider each other members. */
  readonly onReady: () => void;
  /** Called with the body of each answer to a ping on the control stream. */
  readonly onPong?: (body: Uint8Array) => void;
  /** Called for every attempt at which the peer answers but does not know this cluster's control protocol. */
  readonly onForeign: () => void;
  /** Called once when the connection is no longer usable. */
  readonly onDead: (reason: Error) => void;
}

interface Caller {
  readonly stream: LongLivedStream;
  readonly rpc: RpcCaller;
}

/**
 * The outbound streams on one connection to a member, one each for Raft, control and dispatch, and the pings that
 * detect an unresponsive peer. The peer opens its own streams for what it sends.
 */
export class PeerSession {
  readonly connection: Connection;
  readonly openedAt = performance.now();
  readonly #dependencies: PeerSessionDependencies;
  readonly #limits: NetworkLimits;
  readonly #raft: LongLivedStream;
  readonly #callers: Readonly<Record<Channel, Caller>>;
  readonly #pings: Repeating;
  readonly #readyTimer: NodeJS.Timeout;
  #unanswered = 0;
  #ready = false;
  #ended = false;

  constructor(dependencies: PeerSessionDependencies, limits: NetworkLimits) {
    const { connection, protocols } = dependencies;
    this.connection = connection;
    this.#dependencies = dependencies;
    this.#limits = limits;
    // The peer never answers on a Raft stream. A frame on it is an error, which ends the stream.
    this.#raft = this.#longLived(protocols.raft, () => false, { onOpen: () => {}, onBreak: () => {} });
    this.#callers = { control: this.#caller('control'), dispatch: this.#caller('dispatch') };
    this.#pings = every(limits.pingIntervalMs, () => this.#ping());
    this.#readyTimer = setTimeout(
      () => this.#die(new Error('the peer did not answer on the control stream')),
      limits.sessionReadyTimeoutMs,
    );
    connection.addEventListener('close', () => this.#die(new Error('the connection closed')));
    this.#raft.start();
    this.#callers.control.stream.start();
    this.#callers.dispatch.stream.start();
  }

  get inflight(): number {
    return this.#callers.control.rpc.inflight + this.#callers.dispatch.rpc.inflight;
  }

  sendRaft(frame: Uint8Array): 'sent' | 'dropped' {
    return this.#raft.current?.send(frame) === 'sent' ? 'sent' : 'dropped';
  }

  request(channel: Channel, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#callers[channel].rpc.request(body, timeoutMs);
  }

  /** Ends the streams and leaves the connection open. */
  end(reason: Error): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#pings.stop();
    clearTimeout(this.#readyTimer);
    this.#raft.stop(reason);
    for (const { stream } of Object.values(this.#callers)) stream.stop(reason);
  }

  #caller(channel: Channel): Caller {
    const rpc: RpcCaller = new RpcCaller(
      {
        channel,
        stream: () => stream.current,
        metrics: this.#dependencies.rpcMetrics,
        onPong: (body) => this.#pong(channel, body),
      },
      this.#limits,
    );
    const stream: LongLivedStream = this.#longLived(
      this.#dependencies.protocols.channels[channel],
      (frame) => rpc.receive(frame),
      { onOpen: () => rpc.ping(), onBreak: (error) => rpc.failPending(error) },
    );
    return { stream, rpc };
  }

  #longLived(
    protocol: string,
    receive: (frame: Uint8Array) => boolean,
    on: { readonly onOpen: () => void; readonly onBreak: (error: Error) => void },
  ): LongLivedStream {
    const { connection, meter, logger, random } = this.#dependencies;
    const limits = this.#limits;
    const frames = protocol === this.#dependencies.protocols.raft ? raftBuffers(limits) : rpcBuffers(limits);
    return new LongLivedStream(
      {
        open: async (onClose, signal) => {
          const stream = await connection
            .newStream(protocol, { signal, maxOutboundStreams: limits.streamsPerProtocol })
            .catch((error: unknown) => this.#notOpened(protocol, asError(error)));
          const framed: FrameStream = new FrameStream(
            {
              stream,
              meter,
              onClose,
              onFrame: (frame) => receive(frame) || framed.abort(new Error('a malformed frame')),
            },
            frames,
          );
          return framed;
        },
        onOpen: on.onOpen,
        onBreak: (error) => {
          const peer = connection.remotePeer.toString();
          if (!this.#ended) logger.debug({ peer, protocol, reason: error.message }, 'a stream to a peer broke');
          on.onBreak(error);
        },
        onGiveUp: (error) => this.#die(error),
        random,
      },
      limits,
    );
  }

  #notOpened(protocol: string, error: Error): never {
    const isForeign = error.name === 'UnsupportedProtocolError';
    if (isForeign && protocol === this.#dependencies.protocols.channels.control) this.#dependencies.onForeign();
    throw error;
  }

  #ping(): void {
    // The control stream sends a ping when it opens. Until the answer, `sessionReadyTimeoutMs` is the limit.
    if (!this.#ready) return;
    // The limit is a number of pings, not a time. After a stall of this process only one ping is late, and the answers
    // that arrived during the stall are read before the next one.
    if (this.#unanswered >= this.#limits.missedPings) {
      this.#die(new Error('the peer does not answer'));
      return;
    }
    this.#unanswered += 1;
    this.#callers.control.rpc.ping();
  }

  #pong(channel: Channel, body: Uint8Array): void {
    this.#callers[channel].stream.resetBackoff();
    if (channel !== 'control' || this.#ended) return;
    this.#unanswered = 0;
    this.#dependencies.onPong?.(body);
    // The peer never answers on the Raft stream, so we reset its backoff here: a pong proves that the peer accepts this
    // node.
    if (this.#raft.current !== null) this.#raft.resetBackoff();
    if (this.#ready) return;
    this.#ready = true;
    clearTimeout(this.#readyTimer);
    this.#dependencies.onReady();
  }

  #die(reason: Error): void {
    if (this.#ended) return;
    this.end(reason);
    this.#dependencies.onDead(reason);
  }
}

/** Returns the frame and buffer size limits of a Raft stream. */
export function raftBuffers(limits: NetworkLimits) {
  return { maxFrameBytes: limits.raftFrameBytes, maxBufferedBytes: limits.raftBufferBytes };
}

/** Returns the frame and buffer size limits of a control or dispatch stream. */
export function rpcBuffers(limits: NetworkLimits) {
  return { maxFrameBytes: limits.rpcFrameBytes, maxBufferedBytes: limits.rpcBufferBytes };
}
