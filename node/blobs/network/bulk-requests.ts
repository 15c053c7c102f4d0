import type { Stream } from '@libp2p/interface';
import type { Logger } from 'pino';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { FrameStream } from '../../platform/libp2p/frame-stream.ts';
import type { NetworkLimits } from '../../platform/libp2p/limits.ts';
import { RpcCaller, RpcMetrics, RpcResponder } from '../../platform/libp2p/rpc-channel.ts';
import type { TrafficMeter } from '../../platform/libp2p/traffic.ts';

/** Answers a request. The request and the answer must each fit into one frame. */
export type RequestHandler = (from: NodeId, body: Uint8Array) => Promise<Uint8Array>;

export interface BulkRequestsDependencies {
  /** Opens a new stream to a member. */
  readonly open: (to: NodeId) => Promise<Stream>;
  readonly handler: RequestHandler;
  readonly meter: TrafficMeter;
  readonly logger: Logger;
}

/**
 * Short requests between members. All requests to one member share a stream, which is opened on first use and kept: a
 * stream for each would cost several times as much as the transfer of a small blob.
 */
export class BulkRequests {
  readonly #dependencies: BulkRequestsDependencies;
  readonly #limits: NetworkLimits;
  readonly #callers = new Map<NodeId, Promise<RpcCaller>>();
  readonly #metrics = new RpcMetrics(undefined);

  constructor(dependencies: BulkRequestsDependencies, limits: NetworkLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** @throws Fault `peerUnreachable`, `overloaded`, `timedOut`; Rejection `tooLarge`; the errors of the handler */
  async request(to: NodeId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const caller = await this.#callerOf(to);
    return await caller.request(body, timeoutMs);
  }

  /** Answers the requests on a stream that another member has opened. */
  accept(stream: Stream, from: NodeId): void {
    const { handler, logger } = this.#dependencies;
    const responder: RpcResponder = new RpcResponder(
      {
        stream: () => framed,
        handle: (body) => handler(from, body),
        onBug: (error) => logger.error({ from, err: error }, 'a blob request of another member failed unexpectedly'),
      },
      this.#limits,
    );
    const framed = this.#frames(stream, (frame) => responder.receive(frame));
  }

  #callerOf(to: NodeId): Promise<RpcCaller> {
    const known = this.#callers.get(to);
    if (known !== undefined) return known;
    const opening = this.#open(to, () => {
      if (this.#callers.get(to) === opening) this.#callers.delete(to);
    });
    this.#callers.set(to, opening);
    return opening;
  }

  async #open(to: NodeId, onGone: () => void): Promise<RpcCaller> {
    const stream = await this.#dependencies.open(to).catch((error: unknown) => {
      onGone();
      throw error instanceof Fault ? error : new Fault('peerUnreachable', 'no stream to the member', { cause: error });
    });
    const caller: RpcCaller = new RpcCaller(
      { channel: 'dispatch', stream: () => framed, metrics: this.#metrics, onPong: () => {} },
      this.#limits,
    );
    const framed = this.#frames(
      stream,
      (frame) => caller.receive(frame),
      (error) => {
        onGone();
        caller.failPending(error ?? new Error('the member closed the stream'));
      },
    );
    return caller;
  }

  #frames(
    stream: Stream,
    receive: (frame: Uint8Array) => boolean,
    onClose: (error: Error | null) => void = () => {},
  ): FrameStream {
    const { rpcFrameBytes: maxFrameBytes, rpcBufferBytes: maxBufferedBytes } = this.#limits;
    const framed: FrameStream = new FrameStream(
      {
        stream,
        meter: this.#dependencies.meter,
        onFrame: (frame) => receive(frame) || framed.abort(new Error('a malformed frame')),
        onClose,
      },
      { maxFrameBytes, maxBufferedBytes },
    );
    return framed;
  }
}
