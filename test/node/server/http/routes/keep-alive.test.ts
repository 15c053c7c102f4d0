import { once } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { keepAliveRoutes } from '../../../../../node/server/http/routes/keep-alive.ts';
import { QuorumLost } from '../../../../../node/server/replica/quorum-contact.ts';
import { LOCAL } from '../../../../../src/access/auth.ts';
import type { GroupLeaseView, GroupView } from '../../../../../src/api/views/group-view.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { groupId } from '../../../../src/builders.ts';
import { linesOf, responseTo, serve } from '../serving.ts';

const PATH = `/v1/groups/${groupId(1)}/keep-alive`;
const HEADERS = { authorization: 'Bearer owner' };
const EXPIRED = new Rejection('leaseExpired', 'the lease has expired');

const withLease = (lease: GroupLeaseView) => ({ lease }) as GroupView;

/** A server whose renewals succeed, with a clock that the test advances. */
async function setUp(durationMs = 20_000) {
  const served = await serve();
  const { core } = served;
  core.addToken('owner', ['admin']);
  const renew = vi.fn(async () => withLease({ durationMs, state: 'held' }));
  core.groups.renew = renew;
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  async function connect() {
    const call = served.open('POST', PATH, HEADERS).end();
    onTestFinished(() => void call.destroy());
    return await responseTo(call);
  }
  /** Advances the clock, and returns how often the lease was renewed meanwhile. */
  async function renewalsIn(ms: number): Promise<number> {
    renew.mockClear();
    await vi.advanceTimersByTimeAsync(ms);
    return renew.mock.calls.length;
  }
  return { ...served, renew, connect, renewalsIn };
}

describe('a keep-alive request', () => {
  it('writes a line after each of four renewals per lease, and ends when the lease is released', async () => {
    const { connect, renew, renewalsIn } = await setUp();
    const response = await connect();
    expect(response.headers['content-type']).toBe('application/x-ndjson');
    expect(await renewalsIn(20_000)).toBe(4);
    renew.mockResolvedValue(withLease({ durationMs: 20_000, state: 'released' }));
    expect(await renewalsIn(20_000)).toBe(1);
    expect(await Array.fromAsync(linesOf(response))).toEqual(Array(5).fill('{"durationMs":20000,"state":"held"}'));
  });

  it('renews a long lease often enough for proxies', async () => {
    const { connect, renewalsIn } = await setUp(LIMITS.groupLeaseMaxMs);
    await connect();
    expect(await renewalsIn(3 * LIMITS.groupKeepAliveMs)).toBe(3);
  });

  it('ends when the lease has expired', async () => {
    const { connect, renew, renewalsIn } = await setUp();
    const response = await connect();
    renew.mockRejectedValue(EXPIRED);
    expect(await renewalsIn(20_000)).toBe(1);
    expect(await Array.fromAsync(linesOf(response))).toHaveLength(1);
  });

  it('fails like a renewal before its first line', async () => {
    const { ask, core, renew } = await setUp();
    renew.mockRejectedValue(EXPIRED);
    expect((await ask('POST', PATH)).problem()).toMatchObject({ status: 409, code: 'leaseExpired' });
    core.quorum.loss = () => new QuorumLost(LIMITS.quorumLossMs);
    expect((await ask('POST', PATH)).problem()).toMatchObject({ status: 503, code: 'noLeader' });
  });

  it('outlasts a time without a quorum', async () => {
    const { connect, core, renew, renewalsIn } = await setUp();
    await connect();
    core.quorum.loss = () => new QuorumLost(LIMITS.quorumLossMs);
    await renew.withImplementation(
      () => Promise.reject(new Fault('noLeader', 'no leader is known')),
      () => vi.advanceTimersByTimeAsync(60_000),
    );
    core.quorum.loss = () => null;
    expect(await renewalsIn(20_000)).toBe(4);
  });

  it('stops renewing when the client is gone', async () => {
    const { connect, registry, renewalsIn } = await setUp();
    (await connect()).destroy();
    while (/requests_in_flight [1-9]/.test(await registry.metrics())) await new Promise(setImmediate);
    expect(await renewalsIn(60_000)).toBe(0);
  });

  it('ends with its token', async () => {
    const { connect, core, renewalsIn } = await setUp(60_000);
    const broken = once((await connect()).resume(), 'error');
    core.tokensByText.delete('owner');
    expect(await renewalsIn(60_000)).toBe(0);
    await broken;
  });

  it('ends with its node', async () => {
    const { connect, server } = await setUp();
    const broken = once((await connect()).resume(), 'error');
    await server.close();
    expect(await broken).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  it('keeps renewing for a client that does not read, and drops its lines', async () => {
    const { core, renew, renewalsIn } = await setUp();
    const ended = new AbortController();
    onTestFinished(() => ended.abort());
    const input = { params: { id: groupId(1) }, identity: { principal: LOCAL }, signal: () => ended.signal };
    const answer = await keepAliveRoutes(core)[0]?.handle(input as never);
    if (answer?.kind !== 'stream') expect.unreachable();
    const lines = answer.pieces[Symbol.asyncIterator]();
    await lines.next();
    expect(await renewalsIn(200_000)).toBe(40);
    renew.mockRejectedValue(EXPIRED);
    await renewalsIn(20_000);
    expect(await lines.next()).toMatchObject({ done: true });
  });
});
