import { type Duplex, duplexPair } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { encodeFrame } from '../../../../node/runner/protocol/frames.ts';
import { answerDispatch } from '../../../../node/server/answer-peers.ts';
import type { Foundation } from '../../../../node/server/foundation.ts';
import type { Services } from '../../../../node/server/services.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import type { WorkerSession } from '../../../../node/server/workers/gateway.ts';
import { WorkerAttempts } from '../../../../node/server/workers/worker-attempts.ts';
import { EXEC } from '../../../../node/worker/exec/exec-here.ts';
import { processChannel } from '../../../../node/worker/exec/process-channel.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { jobId } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const WORKER = 'w-1' as NodeId;
const KEY = { job: jobId(1), attempt: 1 };
const REQUEST = { ...KEY, by: 'ann', command: ['sh'], terminal: { columns: 80, rows: 24, type: 'xterm' } };
const EXITED = { kind: 'exited', exitCode: 3, signal: null };
const NEVER = new AbortController().signal;

/** The member `b` has the session. The leader names these members, one for each question. */
function setUp(located: (string | null)[], searchMs = 60_000) {
  const opened: { readonly request: unknown; readonly process: Duplex }[] = [];
  const connection = {
    call: async () => ({ reason: 'its inputs' }),
    open(_kind: unknown, request: unknown) {
      const [client, process] = duplexPair();
      opened.push({ request, process: process.resume().on('error', (error) => client.destroy(error)) });
      return client;
    },
  };
  const network: Pick<PeerNetwork, 'request' | 'connect' | 'connected'> = {
    connected: () => [],
    async request(to, _kind, body) {
      return await answerDispatch(testMember() as Foundation, { workerAttempts: members[to] } as Services, to, body);
    },
    async connect(to, body) {
      const [client, server] = duplexPair();
      server.on('close', () => client.destroy());
      members[to]?.answerExec(body, server);
      return client;
    },
  };
  const locator = { locate: async () => (located.shift() ?? null) as NodeId | null };
  const member = (self: string) =>
    new WorkerAttempts(testMember({ self: self as NodeId, network }), locator, { searchMs });
  const a = member('a');
  const b = member('b');
  const c = member('c');
  const members: Record<string, WorkerAttempts> = { a, b, c };
  b.connectSessions({ sessionOf: () => ({ connection, version: '0.3.0' }) as unknown as WorkerSession });
  return { a, b, opened };
}

describe('a command in a job on a worker', () => {
  it('reaches the session after the leader has named a previous member', async () => {
    const { a, opened } = setUp(['c', 'b']);
    const channel = processChannel(await a.openExec(WORKER, REQUEST, NEVER), 'worker');
    opened[0]?.process.end(encodeFrame(EXITED));
    expect(await Array.fromAsync(channel.messages())).toEqual([EXITED]);
    expect(opened.map(({ request }) => request)).toEqual([REQUEST]);
  });

  it('fails when the session is cut', async () => {
    const { a, opened } = setUp(['b']);
    const channel = processChannel(await a.openExec(WORKER, REQUEST, NEVER), 'worker');
    opened[0]?.process.destroy(new Error('cut'));
    await expect(Array.fromAsync(channel.messages())).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  it('is not resumable on an old worker, which would start it again', async () => {
    const { a, opened } = setUp(['b']);
    const stream = await a.openExec(WORKER, { ...REQUEST, resumable: { project: 'p' } }, NEVER);
    await expect(processChannel(stream, 'worker').messages().next()).rejects.toMatchObject({ code: 'needsUpgrade' });
    expect(opened).toEqual([]);
  });

  it('is no connection to a port on an old worker', async () => {
    const { a, opened } = setUp(['b']);
    const stream = await a.openExec(WORKER, { ...KEY, by: 'ann', port: 80 }, NEVER);
    await expect(processChannel(stream, 'worker').messages().next()).rejects.toMatchObject({ code: 'needsUpgrade' });
    expect(opened).toEqual([]);
  });

  it('is refused while no member has the session', async () => {
    await expect(setUp([], 0).a.openExec(WORKER, REQUEST, NEVER)).rejects.toMatchObject({ code: 'runnerUnavailable' });
  });

  it('is not confused with one for the runner of the member', () => {
    expect(setUp([]).b.answerExec(EXEC.encode({ kind: 'exec', ...REQUEST }), duplexPair()[0])).toBe(false);
  });
});

it('any member reports what an attempt on a worker waits for', async () => {
  const { a, b } = setUp(['b', 'c']);
  const reasons = [await b.waitOf(WORKER, KEY), await a.waitOf(WORKER, KEY), await a.waitOf(WORKER, KEY)];
  expect(reasons).toEqual(['its inputs', 'its inputs', null]);
});
