import { once } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { handle } from '../../../../../node/server/http/requests/route.ts';
import { DENIED_GRACE_MS } from '../../../../../node/server/http/requests/serve.ts';
import { QuorumLost } from '../../../../../node/server/replica/quorum-contact.ts';
import { JOB_SCOPES, jobPrincipal, LOCAL } from '../../../../../src/access/auth.ts';
import { endpoint } from '../../../../../src/api/endpoints/endpoint.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { jobId } from '../../../../src/builders.ts';
import { linesOf, readReply, responseTo, serve } from '../serving.ts';

const HEADERS = { authorization: 'Bearer leaver' };

/** A server with routes that never end and ignore their signal, and a clock that the test advances. */
async function setUp() {
  const entered = Promise.withResolvers<AbortSignal>();
  const forever = new Promise<never>(() => {});
  const about = { scope: 'jobs:read', summary: 'Never end', responses: {} } as const;
  const body = { kind: 'stream', types: null, content: null } as const;
  async function* pieces(): AsyncGenerator<string, void> {
    yield 'first\n';
    await forever;
  }
  const layerRoutes = [
    handle(endpoint({ method: 'GET', path: '/download', ...about }), async () => {
      return { kind: 'stream', status: 200, headers: {}, pieces: pieces() };
    }),
    handle(endpoint({ method: 'PUT', path: '/upload', body, ...about }), async ({ signal }) => {
      entered.resolve(signal());
      return await forever;
    }),
  ];
  const served = await serve(undefined, { layerRoutes });
  const { core } = served;
  core.addToken('leaver', ['admin']);
  const refused = vi.spyOn(core.accessNotes, 'refused');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  async function revoke(waitMs = 0): Promise<void> {
    core.tokensByText.delete('leaver');
    await vi.advanceTimersByTimeAsync(LIMITS.tokenCheckMs + waitMs);
  }
  async function loseQuorum(): Promise<void> {
    core.quorum.loss = () => new QuorumLost(LIMITS.quorumLossMs);
    await vi.advanceTimersByTimeAsync(LIMITS.tokenCheckMs);
  }
  async function startUpload() {
    const call = served.open('PUT', '/upload', HEADERS);
    onTestFinished(() => void call.destroy());
    const answer = responseTo(call);
    call.write('a part');
    return { answer, signal: await entered.promise };
  }
  return { ...served, revoke, loseQuorum, refused, startUpload };
}

describe('a request whose token ends', () => {
  it('gets an error event in a stream of events, and one entry in the audit log', async () => {
    const { open, core, revoke, refused } = await setUp();
    vi.spyOn(core.events, 'follow').mockImplementation(async function* (_after, _filter, signal) {
      yield [];
      await once(signal, 'abort');
    });
    const response = await responseTo(open('GET', '/v1/events', HEADERS).end());
    await revoke();
    expect((await readReply(response)).text).toMatch(/^event: error\ndata: .*"code":"unauthenticated".*\n\n$/);
    expect(refused.mock.calls).toMatchObject([[{ action: 'followEvents', principal: { id: 'token:leaver' } }]]);
  });

  it('is cut off when a job loses the access to its project', async () => {
    const { open, core } = await setUp();
    const job = { principal: jobPrincipal({ id: jobId(1), attempt: 1 }), scopes: JOB_SCOPES };
    core.tokensByText.set('leaver', { ...job, access: { state: 'granted', submitter: LOCAL } });
    vi.spyOn(core.events, 'follow').mockImplementation(async function* (_after, _filter, signal) {
      yield [];
      await once(signal, 'abort');
    });
    const response = await responseTo(open('GET', '/v1/events', HEADERS).end());
    const read = readReply(response).catch((error: unknown) => error);
    core.tokensByText.set('leaver', { ...job, access: { state: 'ended' } });
    await vi.advanceTimersByTimeAsync(LIMITS.tokenCheckMs);
    expect(await read).toMatchObject({ code: 'ECONNRESET' });
  });

  it('gets the answers that are decided and then an error in a batch', async () => {
    const { open, revoke } = await setUp();
    const call = open('POST', '/v1/jobs/batch', { ...HEADERS, 'content-type': 'application/x-ndjson' });
    onTestFinished(() => void call.destroy());
    call.write('{"command":["true"]}\n');
    const lines = linesOf(await responseTo(call));
    expect((await lines.next()).value).toContain('"id"');
    await revoke();
    expect(await Array.fromAsync(lines)).toEqual([expect.stringContaining('"code":"unauthenticated"')]);
  });

  it('is refused although its handler does not answer', async () => {
    const { startUpload, revoke } = await setUp();
    const { answer, signal } = await startUpload();
    await revoke(DENIED_GRACE_MS);
    expect(signal.reason).toMatchObject({ code: 'unauthenticated' });
    expect((await readReply(await answer)).problem()).toMatchObject({ status: 401, code: 'unauthenticated' });
  });

  it('is cut off if its answer has begun, so that it does not look complete', async () => {
    const { open, revoke } = await setUp();
    const response = await responseTo(open('GET', '/download', HEADERS).end());
    const read = readReply(response).catch((error: unknown) => error);
    await revoke(DENIED_GRACE_MS);
    expect(await read).toMatchObject({ code: 'ECONNRESET' });
  });

  it('ends when the token has expired, but not while the node is too busy to check it', async () => {
    const { core, startUpload } = await setUp();
    const { answer, signal } = await startUpload();
    core.tokens.authenticate = () => Promise.reject(new Fault('overloaded', 'too many reads'));
    await vi.advanceTimersByTimeAsync(3 * LIMITS.tokenCheckMs);
    expect(signal.aborted).toBe(false);
    core.tokens.authenticate = () => Promise.reject(new Rejection('tokenExpired', 'the token has expired'));
    await vi.advanceTimersByTimeAsync(LIMITS.tokenCheckMs + DENIED_GRACE_MS);
    expect((await readReply(await answer)).problem().code).toBe('tokenExpired');
  });

  it('ends when the token no longer has the scope', async () => {
    const { core, startUpload } = await setUp();
    const { answer } = await startUpload();
    core.addToken('leaver', ['blobs:read']);
    await vi.advanceTimersByTimeAsync(LIMITS.tokenCheckMs + DENIED_GRACE_MS);
    expect((await readReply(await answer)).status).toBe(403);
  });
});

describe('a member that has lost the quorum', () => {
  it('ends a stream with a temporary error, which is not in the audit log', async () => {
    const { open, core, loseQuorum, refused } = await setUp();
    core.feed = async function* (_after, _filter, signal) {
      yield [];
      await once(signal, 'abort');
    };
    const response = await responseTo(open('GET', '/v1/events', HEADERS).end());
    await loseQuorum();
    expect((await readReply(response)).text).toMatch(/^event: error\ndata: .*"status":503,"code":"noLeader"/);
    expect(refused).not.toHaveBeenCalled();
  });

  it('ends a wait with that error, and not with an old state', async () => {
    const { ask, core, loseQuorum } = await setUp();
    const job = core.addJob();
    const entered = Promise.withResolvers<void>();
    core.jobs.wait = async (_id, _ms, signal) => {
      entered.resolve();
      await once(signal, 'abort');
      return job;
    };
    const answer = ask('GET', `/v1/jobs/${job.id}/wait`);
    await entered.promise;
    await loseQuorum();
    expect((await answer).status).toBe(503);
  });

  it('promises only of a new request that it has had no effect', async () => {
    const { ask, startUpload, loseQuorum } = await setUp();
    const { answer } = await startUpload();
    await loseQuorum();
    await vi.advanceTimersByTimeAsync(DENIED_GRACE_MS);
    const interrupted = (await readReply(await answer)).problem();
    expect(interrupted.code).toBe('timedOut');
    expect(interrupted.limit).toBeUndefined();
    const refused = (await ask('DELETE', '/v1/tokens/self')).problem();
    expect(refused).toMatchObject({ code: 'noLeader', limit: { name: 'quorumLossMs' } });
  });

  it('serves only what a diagnosis needs, and stale reads', async () => {
    const { ask, loseQuorum } = await setUp();
    await loseQuorum();
    const expected = {
      '/healthz': 200,
      '/metrics': 200,
      '/v1/tokens/self': 200,
      '/v1/cluster?consistency=stale': 200,
      '/v1/jobs?consistency=stale': 200,
      '/v1/events?consistency=stale': 400,
      '/v1/events': 503,
      '/v1/jobs': 503,
      '/download': 503,
      '/readyz': 503,
    };
    for (const [path, status] of Object.entries(expected)) {
      expect((await ask('GET', path)).status, `for ${path}`).toEqual(status);
    }
  });

  it('makes its console leave, and attracts no other', async () => {
    const { ask, loseQuorum } = await setUp();
    await loseQuorum();
    const { text, headers } = await ask('GET', '/v1/session');
    expect(JSON.parse(text)).toMatchObject({ session: { quorumLost: true } });
    expect(headers['cross-origin-resource-policy']).toBe('same-origin');
  });
});
