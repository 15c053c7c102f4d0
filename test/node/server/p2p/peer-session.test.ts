import type { Connection } from '@libp2p/interface';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { prefixLength } from '../../../../node/platform/libp2p/framing.ts';
import { NETWORK_LIMITS } from '../../../../node/platform/libp2p/limits.ts';
import { clusterProtocols } from '../../../../node/platform/libp2p/protocols.ts';
import { encodeRpcFrame, RpcMetrics } from '../../../../node/platform/libp2p/rpc-channel.ts';
import { TrafficMeter } from '../../../../node/platform/libp2p/traffic.ts';
import { PeerSession } from '../../../../node/server/p2p/peer-session.ts';
import { CLUSTER_ID, QUIET } from './support.ts';

const { pingIntervalMs, missedPings, sparedPings, sessionReadyTimeoutMs } = NETWORK_LIMITS;
/** The frames that arrive in an interval of pings. */
const FRAMES = { busy: 10, pinging: 1, silent: 0 };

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
  const session = new PeerSession(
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
  const pass = async (intervals: number, traffic: keyof typeof FRAMES): Promise<void> => {
    for (let i = 0; i < intervals; i += 1) {
      for (let frame = 0; frame < FRAMES[traffic]; frame += 1) session.heard();
      await vi.advanceTimersByTimeAsync(pingIntervalMs);
    }
  };
  return { peer, pass };
}

describe('a session', () => {
  it.each(['busy', 'silent'] as const)('ends as soon after the last sign of a peer that was %s', async (traffic) => {
    const { peer, pass } = await setUp();
    await pass(2, traffic);
    peer.answers = false;
    // The last frame arrived before the last interval, and the last answer after it.
    await pass(traffic === 'busy' ? missedPings - 1 : missedPings, 'silent');
    expect(peer.isDead).toBe(false);
    await pass(1, 'silent');
    expect(peer.isDead).toBe(true);
  });

  it('gives a peer that only sent its own pings all of the pings that it may miss', async () => {
    const { peer, pass } = await setUp();
    await pass(2, 'pinging');
    peer.answers = false;
    await pass(missedPings, 'silent');
    expect(peer).toMatchObject({ pings: missedPings, isDead: false });
    await pass(1, 'silent');
    expect(peer.isDead).toBe(true);
  });

  it('waits for the first answer as long as its own limit allows', async () => {
    const { peer } = await setUp({ answers: false });
    await vi.advanceTimersByTimeAsync(sessionReadyTimeoutMs - pingIntervalMs / 2 - 1);
    expect(peer.isDead).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    expect(peer.isDead).toBe(true);
  });

  it('ends when the peer sends but never answers', async () => {
    const { peer, pass } = await setUp();
    peer.answers = false;
    await pass(sparedPings + missedPings + 1, 'busy');
    expect(peer.isDead).toBe(true);
  });
});

describe('costs', () => {
  it.each(['busy', 'pinging'] as const)('of pings are a tenth while the peer is %s', async (traffic) => {
    const { peer, pass } = await setUp();
    await pass(20, traffic);
    expect(peer).toMatchObject({ pings: 2, isDead: false });
    await pass(20, 'silent');
    expect(peer).toMatchObject({ pings: 22, isDead: false });
  });
});
