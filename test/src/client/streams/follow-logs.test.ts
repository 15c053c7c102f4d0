import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type ClientOptions, QuorateClient } from '../../../../src/client/client.ts';
import { ApiError, OutcomeUnknownError, ProtocolError } from '../../../../src/client/http/client-error.ts';
import type { LogOptions } from '../../../../src/client/streams/follow-logs.ts';
import {
  answerJson,
  answerProblem,
  attemptView,
  END_EVENT,
  FakeApi,
  type FakeHandler,
  JOB_ID,
  jobView,
  logEvent,
} from '../../../support/command-line/fake-api.ts';

const open: FakeApi[] = [];

afterEach(async () => {
  await Promise.all(open.splice(0).map((api) => api.close()));
});

/** Answers questions for the job by themselves; `logs` answers those for its output. */
async function nodeWith(logs: FakeHandler, job = jobView()): Promise<FakeApi> {
  const api = await FakeApi.start((request, response) =>
    request.path.endsWith('/logs') ? logs(request, response) : answerJson(response, job),
  );
  open.push(api);
  return api;
}

async function read(
  api: FakeApi,
  options: LogOptions = { follow: true },
  clientOptions: Partial<ClientOptions> = {},
): Promise<Record<string, string>> {
  const client = new QuorateClient({ urls: [api.url], unreachableMs: 0, ...clientOptions });
  const written = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] };
  for await (const { stream, data } of client.jobs.logs(JOB_ID, options)) written[stream].push(data);
  return {
    stdout: Buffer.concat(written.stdout).toString('latin1'),
    stderr: Buffer.concat(written.stderr).toString('latin1'),
  };
}

describe('the log of a job', () => {
  it('yields the bytes of each stream as they were written', async () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, value) => value);
    const api = await nodeWith((_request, response) => {
      response.write(': alive\n\n' + logEvent('stdout', bytes) + logEvent('stderr', 'err'));
      response.end(logEvent('stdout', 'out') + END_EVENT);
    });
    expect(await read(api)).toEqual({ stdout: Buffer.from(bytes).toString('latin1') + 'out', stderr: 'err' });
  });

  it('accepts text from a node that does not send bytes', async () => {
    const api = await nodeWith((_request, response) => {
      response.end(`event: log\ndata: {"stream":"stdout","at":"x","data":"\u00e9"}\n\n${END_EVENT}`);
    });
    expect(await read(api)).toEqual({ stdout: Buffer.from('é').toString('latin1'), stderr: '' });
  });

  it('is requested with the options of the caller', async () => {
    const api = await nodeWith((_request, response) => response.end(END_EVENT));
    await read(api, { stream: 'stderr', tail: 5, attempt: 2 });
    const [asked] = api.requests;
    expect(Object.fromEntries(asked?.query ?? [])).toEqual({ stream: 'stderr', tail: '5', attempt: '2' });
  });

  it('reports truncated output', async () => {
    const api = await nodeWith((_request, response) => {
      response.end(`${logEvent('stdout', 'abc')}event: truncated\ndata: {"stream":"stdout","at":"x"}\n\n${END_EVENT}`);
    });
    const client = new QuorateClient({ urls: [api.url], unreachableMs: 0 });
    const chunks = await Array.fromAsync(client.jobs.logs(JOB_ID, {}));
    expect(chunks.map(({ data, truncated }) => [data.length, truncated])).toEqual([
      [3, undefined],
      [0, true],
    ]);
  });

  it('resumes after the last event if the server sends ids, also with tail', async () => {
    const api = await nodeWith(({ headers }, response) => {
      if (headers['last-event-id'] === undefined) response.end(`id: 1.700.0\n${logEvent('stdout', 'abc')}`);
      else response.end(logEvent('stdout', `def after ${String(headers['last-event-id'])}`) + END_EVENT);
    });
    expect(await read(api, { follow: true, tail: 5 })).toEqual({ stdout: 'abcdef after 1.700.0', stderr: '' });
  });

  it('repeats and loses no byte when the connection keeps breaking', async () => {
    const whole = logEvent('stdout', 'abcdef') + logEvent('stderr', 'XYZ') + logEvent('stdout', 'ghi');
    const shown = [
      logEvent('stdout', 'abc'),
      logEvent('stdout', 'abcdef') + logEvent('stderr', 'XY'),
      whole + END_EVENT,
    ];
    let connection = 0;
    const api = await nodeWith((_request, response) => {
      const part = shown[connection] ?? '';
      connection += 1;
      response.write(part, () => (connection < shown.length ? response.destroy() : response.end()));
    });
    expect(await read(api)).toEqual({ stdout: 'abcdefghi', stderr: 'XYZ' });
    expect(connection).toBe(3);
  });

  it('reconnects when the stream ends without an end event', async () => {
    let connection = 0;
    const api = await nodeWith((_request, response) => {
      connection += 1;
      response.end(connection === 1 ? logEvent('stdout', 'a') : logEvent('stdout', 'ab') + END_EVENT);
    });
    expect(await read(api)).toEqual({ stdout: 'ab', stderr: '' });
  });

  it('reconnects after a temporary error event, and throws a permanent one', async () => {
    const problem = (status: number, code: string) =>
      `event: error\ndata: ${JSON.stringify({ type: 'x', title: 'x', status, code, detail: 'a detail' })}\n\n`;
    let connection = 0;
    const api = await nodeWith((_request, response) => {
      connection += 1;
      response.end(connection === 1 ? problem(503, 'stopping') : problem(404, 'logUnavailable'));
    });
    const error = await read(api).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(ApiError);
    expect(error).toMatchObject({ code: 'logUnavailable' });
    expect(connection).toBe(2);
  });

  it('reconnects when a connection stalls', async () => {
    let connection = 0;
    const api = await nodeWith((_request, response) => {
      connection += 1;
      if (connection === 1) response.write(logEvent('stdout', 'a'));
      else response.end(logEvent('stdout', 'ab') + END_EVENT);
    });
    expect(await read(api, { follow: true }, { silentMs: 50 })).toEqual({ stdout: 'ab', stderr: '' });
  });

  it('follows a quiet job through any number of cuts', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    let cuts = 0;
    const quiet = () => new ReadableStream({ start: (body) => void setTimeout(() => body.close(), 5_000) });
    const fetch = async () => new Response((cuts += 1) < 50 ? quiet() : logEvent('stdout', 'a') + END_EVENT);
    const { jobs } = new QuorateClient({ urls: ['http://node'], fetch });
    const chunks = Array.fromAsync(jobs.logs('id', { follow: true, attempt: 1 }));
    await Promise.all([expect(chunks).resolves.toHaveLength(1), vi.runAllTimersAsync()]);
  });

  it('fails instead of guessing the position when the connection breaks after a tail without ids', async () => {
    const api = await nodeWith((_request, response) => {
      response.write(logEvent('stdout', 'a'), () => response.destroy());
    });
    await expect(read(api, { follow: true, tail: 1 })).rejects.toThrow(OutcomeUnknownError);
  });

  it('follows a job through its retries, each attempt from its start', async () => {
    const tried = { 1: 'first\n', 2: 'second\n' } as Record<string, string>;
    let ended = 0;
    const api = await FakeApi.start((request, response) => {
      const attempts = [attemptView(), attemptView({ attempt: 2 })].slice(0, Math.min(2, ended + 1));
      if (!request.path.endsWith('/logs')) {
        answerJson(response, jobView({ state: ended < 2 ? 'queued' : 'succeeded', attempts }));
        return;
      }
      ended += 1;
      response.end(logEvent('stdout', tried[request.query.get('attempt') ?? ''] ?? 'wrong') + END_EVENT);
    });
    open.push(api);
    expect(await read(api)).toEqual({ stdout: 'first\nsecond\n', stderr: '' });
  });

  it('continues with the next attempt when the log of one is lost with its machine', async () => {
    const attempts = [attemptView({ state: 'lost' })];
    const api = await FakeApi.start((request, response) => {
      if (!request.path.endsWith('/logs')) {
        answerJson(response, jobView({ state: attempts.length === 1 ? 'queued' : 'succeeded', attempts }));
      } else if (request.query.get('attempt') === '1') answerProblem(response, 404, 'logUnavailable');
      else {
        attempts.push(attemptView({ attempt: 2 }));
        response.end(logEvent('stdout', 'second') + END_EVENT);
      }
    });
    open.push(api);
    expect(await read(api)).toEqual({ stdout: 'second', stderr: '' });
    await expect(read(api, { follow: true, attempt: 1 })).rejects.toMatchObject({ code: 'logUnavailable' });
  });

  it('reports a lost log when no attempt followed', async () => {
    let state: 'running' | 'lost' = 'running';
    const api = await FakeApi.start((request, response) => {
      if (!request.path.endsWith('/logs')) answerJson(response, jobView({ state, attempts: [attemptView()] }));
      else if (request.query.get('attempt') === '1') answerProblem(response, 404, 'logUnavailable');
      else {
        state = 'lost';
        response.end(END_EVENT);
      }
    });
    open.push(api);
    await expect(read(api)).rejects.toMatchObject({ code: 'logUnavailable' });
  });

  it('ends when a job that was not final ends without a further attempt', async () => {
    let asked = 0;
    const api = await FakeApi.start((request, response) => {
      if (!request.path.endsWith('/logs'))
        answerJson(response, jobView({ state: 'queued', attempts: [attemptView()] }));
      else if ((asked += 1) === 1) response.end(logEvent('stdout', 'only') + END_EVENT);
      else answerProblem(response, 404, 'notFound');
    });
    open.push(api);
    expect(await read(api)).toEqual({ stdout: 'only', stderr: '' });
  });

  it('closes the connection when the reader stops', async () => {
    const left = Promise.withResolvers<void>();
    const api = await nodeWith((_request, response) => {
      response.on('close', () => left.resolve());
      response.write(logEvent('stdout', 'a'));
    });
    const client = new QuorateClient({ urls: [api.url] });
    for await (const chunk of client.jobs.logs(JOB_ID, { follow: true })) {
      expect(chunk.attempt).toBe(1);
      break;
    }
    await left.promise;
  });

  it('is refused when an event is malformed', async () => {
    const api = await nodeWith((_request, response) => response.end('event: log\ndata: {"stream":"other"}\n\n'));
    await expect(read(api)).rejects.toThrow(ProtocolError);
  });
});
