import type { Connection } from '@libp2p/interface';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { prefixLength } from '../../../../node/platform/libp2p/framing.ts';
import { NETWORK_LIMITS } from '../../../../node/platform/libp2p/limits.ts';
import { clusterProtocols } from '../../../../node/platform/libp2p/protocols.ts';
import { encodeRpcFrame, RpcMetrics } from '../../../../node/platform/libp2p/rpc-channel.ts';
import { TrafficMeter } from '../../../../node/platform/libp2p/traffic.ts';
import { PeerSession } from '../../../../node/server/p2p/peer-session.ts';
import { CLUSTER_ID, QUIET } from './support.ts';

const { pingIntervalMs, missedPings, sessionReadyTimeoutMs } = NETWORK_LIMITS;

/** A session whose peer answers pings while `peer.answers` is true. */
async function setUp({ answers } = { answers: true }) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const peer = { answers, pings: 0, isDead: false };
  const newStream = async () => {
    const stream = new EventTarget();
    const pong = Object.assign(new Event('message'), { data: [encodeRpcFrame('pong', 0)].map(prefixLength) });
    const send = (): void => {
      peer.pings += 1;
      if (peer.answers) stream.dispatchEvent(pong);
    };
    return Object.assign(stream, { status: 'open', writeBufferLength: 0, send, abort() {} });
  };
  new PeerSession(
    {
      connection: { newStream, addEventListener() {}, remotePeer: 'peer' } as unknown as Connection,
      protocols: clusterProtocols(CLUSTER_ID),
      meter: new TrafficMeter(undefined),
      rpcMetrics: new RpcMetrics(undefined),
      logger: QUIET,
      random: () => 0,
      onReady() {},
      onForeign() {},
      onDead: () => (peer.isDead = true),
    },
    NETWORK_LIMITS,
  );
  await vi.advanceTimersByTimeAsync(pingIntervalMs / 2);
  peer.pings = 0;
  const pass = (intervals: number) => vi.advanceTimersByTimeAsync(intervals * pingIntervalMs);
  return { peer, pass };
}

describe('a session', () => {
  it('lasts while the peer answers, and ends after the pings that it may miss', async () => {
    const { peer, pass } = await setUp();
    await pass(20);
    peer.answers = false;
    await pass(missedPings);
    expect(peer).toMatchObject({ pings: 20 + missedPings, isDead: false });
    await pass(1);
    expect(peer.isDead).toBe(true);
  });

  it('waits for the first answer as long as its own limit allows', async () => {
    const { peer } = await setUp({ answers: false });
    await vi.advanceTimersByTimeAsync(sessionReadyTimeoutMs - pingIntervalMs / 2 - 1);
    expect(peer.isDead).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    expect(peer.isDead).toBe(true);
  });
});
