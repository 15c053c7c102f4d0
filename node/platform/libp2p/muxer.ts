import { yamux } from '@libp2p/yamux';
import type { NetworkLimits } from './limits.ts';

/** Carries the streams between two members over one connection. */
export function muxer(limits: NetworkLimits): ReturnType<typeof yamux> {
  return yamux({
    maxInboundStreams: limits.streamsPerConnection,
    maxOutboundStreams: limits.streamsPerConnection,
    // Limits streams that arrive before this side can accept them. With the default of 10, the connection is aborted.
    maxEarlyStreams: limits.streamsPerConnection,
    streamOptions: {
      // A paused stream may still receive a full window. If that exceeded the read buffer, the stream would be reset.
      maxStreamWindowSize: limits.streamWindowBytes,
      maxReadBufferLength: limits.readBufferBytes,
    },
  });
}
