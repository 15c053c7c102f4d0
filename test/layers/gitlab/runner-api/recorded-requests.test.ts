import { describe, expect, it } from 'vitest';
import { cancel } from '../../../src/builders.ts';
import type { Reply } from '../../../node/server/http/serving.ts';
import { type Exchange, recorded } from './recorded.ts';
import { type GivenJob, RUNNER_TOKEN, serveRunners } from './serve-runners.ts';

type Served = Awaited<ReturnType<typeof serveRunners>>;

/** Sends a recorded request as the runner would that got its token and its job from this cluster. */
async function resend({ ask }: Served, { request }: Exchange, job: GivenJob | null): Promise<Reply> {
  const renamed = (text: string): string =>
    text
      .replaceAll('RUNNER-TOKEN', RUNNER_TOKEN)
      .replaceAll('registration-token', RUNNER_TOKEN)
      .replaceAll(/JOB-TOKEN-\d+/g, job?.token ?? '')
      .replace(/\/jobs\/\d+/, `/jobs/${job?.id}`);
  const { method, path, body } = request;
  const headers = JSON.parse(renamed(JSON.stringify(request.headers))) as Record<string, string>;
  const text = body === null || typeof body === 'string' ? (body ?? undefined) : renamed(JSON.stringify(body));
  delete headers['content-length'];
  const length = text === undefined ? {} : { 'content-length': String(Buffer.byteLength(text)) };
  return await ask(method, renamed(path), {
    headers: { ...headers, ...length },
    ...(text !== undefined && { body: text }),
  });
}

function textOf({ request: { body } }: Exchange): string {
  return typeof body === 'string' ? body : '';
}

describe('a recorded runner', () => {
  it.each(['register', 'register-legacy', 'verify', 'unregister', 'idle'])('is answered as in %s', async (scenario) => {
    const served = await serveRunners();
    const exchanges = recorded('runners-19.4', scenario);
    expect(exchanges.length).toBeGreaterThan(0);
    for (const exchange of exchanges) {
      const answer = await resend(served, exchange, null);
      expect(answer.status, `for ${scenario}`).toEqual(exchange.response.status);
      if (answer.status === 200 || answer.status === 201) {
        expect(answer.json()).toMatchObject({ id: expect.any(Number) as number, token: RUNNER_TOKEN });
      }
      if (scenario === 'idle') expect(answer.headers).toHaveProperty('x-gitlab-last-update');
    }
  });

  it.each([
    ['jobs-19.4', 'script', 'succeeded', 'a=1 b=two\n'],
    ['jobs-17.5', 'script', 'succeeded', 'a=1 b=two\n'],
    ['jobs-19.4', 'exit-code', 'failed', 'exit 42'],
    ['jobs-17.5', 'exit-code', 'failed', 'exit 42'],
    ['jobs-19.4', 'timeout', 'timedOut', 'Terminated\n'],
    ['jobs-19.4', 'cancel-gracefully', 'cancelled', 'Terminated\n'],
    ['jobs-19.4', 'server-errors', 'succeeded', 'two\n'],
  ])('runs a job of the cluster as in %s %s', async (file, scenario, state, output) => {
    const served = await serveRunners();
    const n = served.submit();
    let job: GivenJob | null = null;
    for (const exchange of recorded(file, scenario)) {
      // The runner repeated these. Its files are not in the recording.
      if (exchange.response.status >= 429 || exchange.request.path.includes('/artifacts')) continue;
      const answer = await resend(served, exchange, job);
      expect(answer.status).toBe(exchange.response.status);
      if (answer.status === 201) job = answer.json<GivenJob>();
      const { Range: range } = exchange.response.headers;
      if (range !== undefined) expect(answer.headers['range']).toBe(range);
      const { 'Job-Status': status } = exchange.response.headers;
      if (status !== undefined) expect(answer.headers['job-status']).toBe(status);
      if (scenario === 'cancel-gracefully' && exchange.request.method === 'PUT') served.core.replica.local(cancel(n));
    }
    expect(served.core.replica.job(n)).toMatchObject({
      state,
      past: [{ exitCode: scenario === 'exit-code' ? 42 : state === 'succeeded' ? 0 : null }],
    });
    expect(served.log(n)).toContain(output);
    expect(served.log(n)).not.toMatch(/section_|^\d{4}-\d\d-\d\dT/m);
  });

  it('continues at another node, which asks for the whole log', async () => {
    const served = await serveRunners();
    const n = served.submit();
    const [request, running, first, second, , end] = recorded('jobs-19.4', 'log-lost') as [
      Exchange,
      Exchange,
      Exchange,
      Exchange,
      Exchange,
      Exchange,
    ];
    const job = (await resend(served, request, null)).json<GivenJob>();
    await resend(served, running, job);
    expect((await resend(served, first, job)).status).toBe(202);
    await served.restart();
    expect((await resend(served, end, job)).status).toBe(412);
    const refused = await resend(served, second, job);
    expect(refused.status).toBe(416);
    expect(refused.headers['range']).toBe('0-0');
    expect((await served.send(job, 0, textOf(first) + textOf(second))).status).toBe(202);
    expect((await resend(served, end, job)).status).toBe(200);
    expect((await resend(served, end, job)).status).toBe(200);
    expect(served.core.replica.job(n).state).toBe('succeeded');
  });
});
