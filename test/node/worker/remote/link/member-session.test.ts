import { createServer } from 'node:http';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { Connection } from '../../../../../node/worker/protocol/connection.ts';
import * as core from '../../../../../node/worker/protocol/core.ts';
import { SessionHandlers } from '../../../../../node/worker/protocol/handlers.ts';
import { remoteLease } from '../../../../../node/worker/remote/connect-worker.ts';
import { MemberAddresses } from '../../../../../node/worker/remote/link/member-addresses.ts';
import { MemberSession } from '../../../../../node/worker/remote/link/member-session.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { Incarnation, NodeId } from '../../../../../src/base/ids.ts';
import { listen } from '../listen.ts';

const INCARNATION = 'one' as Incarnation;

async function fakeMember(member: string, renewal: 'renewed' | 'unreachable' | 'silent' = 'renewed') {
  const handlers = new SessionHandlers<null>();
  const connections: Connection[] = [];
  /** For the next attempts: the status of a proxy's page, or no answer to `hello`, or its refusal. */
  const troubles: (number | 'silent' | Rejection)[] = [];
  const welcome = { protocol: 1, member: member as NodeId, leaseMs: 10_000, now: 0 };
  handlers.onCall(core.hello, () => {
    const trouble = troubles.shift();
    if (trouble instanceof Rejection) throw trouble;
    return trouble === 'silent' ? new Promise<never>(() => {}) : welcome;
  });
  handlers.onCall(core.renew, () => (renewal === 'silent' ? new Promise<never>(() => {}) : renewal));
  const server = createServer();
  const verifyClient = (_: unknown, done: (isAccepted: boolean, status?: number) => void) =>
    typeof troubles[0] === 'number' ? done(false, Number(troubles.shift())) : done(true);
  new WebSocketServer({ server, verifyClient }).on('connection', (socket) => {
    connections.push(new Connection({ socket, handlers, peer: null }, { side: 'member' }));
  });
  return { ...(await listen(server)), connections, troubles };
}

function refusing(status: number, body: string) {
  return listen(createServer((_, response) => response.writeHead(status).end(body)));
}

function sessionTo(members: readonly { readonly url: string }[], unreachableMs = 60_000): MemberSession {
  const addresses = new MemberAddresses(() => 0, { urls: members.map(({ url }) => url), env: {} });
  const logger = pino({ level: 'silent' });
  const session = new MemberSession({ addresses, logger, index: () => 0 }, { token: 'qw_test', unreachableMs });
  onTestFinished(() => session.close());
  return session;
}

describe('the session of a worker', () => {
  it('skips an address that fails', async () => {
    const session = sessionTo([await refusing(502, 'Bad Gateway'), await fakeMember('b')]);
    expect(await session.start()).toMatchObject({ member: 'b' });
  });

  it.each(['unreachable', 'silent'] as const)('leaves a member whose renewals are %s', async (renewal) => {
    const session = sessionTo([await fakeMember('a', renewal), await fakeMember('b')]);
    await session.start();
    const lease = remoteLease(session);
    const failed = [lease.renew(INCARNATION, 10_000), lease.renew(INCARNATION, 10_000)];
    expect(await lease.renew(INCARNATION, 10_000)).toBe('renewed');
    expect(await Promise.all(failed)).toEqual(['unreachable', 'unreachable']);
  });

  it('stays with a member that renews the lease', async () => {
    const member = await fakeMember('a');
    const session = sessionTo([member]);
    await session.start();
    const lease = remoteLease(session);
    for (let n = 0; n < 4; n++) expect(await lease.renew(INCARNATION, 10_000)).toBe('renewed');
    expect(member.connections).toHaveLength(1);
  });

  it('ends when a member refuses its credential, but not when a proxy answers with 401', async () => {
    const member = await refusing(401, JSON.stringify({ code: 'unauthenticated', detail: 'revoked' }));
    await expect(sessionTo([member]).start()).rejects.toMatchObject({ code: 'unauthenticated', message: 'revoked' });
    const proxy = await refusing(401, '<html>');
    await expect(sessionTo([proxy], 0).start()).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it.each([
    [400, JSON.stringify({ code: 'invalidRequest', detail: 'no upgrade' }), /must pass on WebSockets/],
    [403, '<html>', /answered with 403/],
  ])('names a proxy that leads to %i', async (status, body, message) => {
    await expect(sessionTo([await refusing(status, body)], 0).start()).rejects.toThrow(message);
  });

  it('begins after a proxy has refused it for a while', async () => {
    const member = await fakeMember('a');
    member.troubles.push(404, 403, 404);
    expect(await sessionTo([member]).start()).toMatchObject({ member: 'a' });
  });

  it('does not spend its lease on a member that never answers hello', async () => {
    const member = await fakeMember('a');
    const session = sessionTo([member]);
    await session.start();
    member.troubles.push('silent');
    session.current?.close(new Rejection('wrongState', 'cut'));
    await expect(session.connection()).resolves.toBeDefined();
  });

  it('ends when a member refuses it as a copy', async () => {
    const refusal = JSON.stringify({ code: 'conflict', detail: 'this data folder is a copy' });
    await expect(sessionTo([await refusing(409, refusal)]).start()).rejects.toMatchObject({ code: 'conflict' });
  });

  it('connects again if a member that is catching up refuses its greeting for an earlier place', async () => {
    const member = await fakeMember('a');
    member.troubles.push(new Rejection('conflict', 'a copy has replaced this worker'));
    expect(await sessionTo([member]).start()).toMatchObject({ member: 'a' });
  });

  it('ends when another process keeps replacing it', async () => {
    const member = await fakeMember('a');
    const session = sessionTo([member]);
    await session.start();
    for (let replaced = 0; replaced < 3; replaced++) {
      const connection = await session.connection();
      member.connections.at(-1)?.close(new Rejection('conflict', 'replaced'));
      await connection.closed;
    }
    expect(await session.ended).toMatchObject({ code: 'conflict' });
    expect(member.connections).toHaveLength(3);
  });
});
