import { afterEach, describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../../src/client/client.ts';
import {
  answerJson,
  attemptView,
  END_EVENT,
  FakeApi,
  type FakeHandler,
  jobThatEnds,
  jobView,
  logEvent,
} from '../../../support/command-line/fake-api.ts';

const open: FakeApi[] = [];

afterEach(async () => {
  await Promise.all(open.splice(0).map((api) => api.close()));
});

async function fake(handler: FakeHandler): Promise<{ readonly api: FakeApi; readonly client: QuorateClient }> {
  const api = await FakeApi.start(handler);
  open.push(api);
  return { api, client: new QuorateClient({ urls: [api.url], unreachableMs: 0 }) };
}

const pathsOf = (api: FakeApi) => api.requests.map(({ method, path }) => `${method} ${path.split('/').at(-1)}`);

describe('running a job', () => {
  it('returns both output streams, whatever the outcome', async () => {
    const output = logEvent('stdout', 'one\n') + logEvent('stderr', 'oh\n') + logEvent('stdout', 'two\n') + END_EVENT;
    const { api, client } = await fake(jobThatEnds({ state: 'failed', exitCode: 3 }, output));
    const { job, stdout, stderr } = await client.jobs.run({ command: ['x'] });
    expect(job.state).toBe('failed');
    expect(job.exitCode).toBe(3);
    expect(stdout).toBe('one\ntwo\n');
    expect(stderr).toBe('oh\n');
    expect(pathsOf(api)).not.toContain('POST cancel');
  });

  it('returns only the output of the last attempt', async () => {
    const retried = jobView({ attempts: [attemptView({ state: 'failed' }), attemptView({ attempt: 2 })] });
    const { client } = await fake(({ method, path, query }, response) => {
      if (method === 'POST') answerJson(response, jobView({ state: 'queued', attempts: [] }), 201);
      else if (path.endsWith('/logs')) response.end(logEvent('stdout', `attempt ${query.get('attempt')}`) + END_EVENT);
      else answerJson(response, pathIsFirst() ? jobView({ state: 'queued', attempts: [] }) : retried);
    });
    let asked = 0;
    const pathIsFirst = () => (asked += 1) === 1;
    expect((await client.jobs.run({ command: ['x'] })).stdout).toBe('attempt 2');
  });

  it('cancels it when its output exceeds the limit or the caller aborts', async () => {
    const { api, client } = await fake(jobThatEnds({}, logEvent('stdout', 'too much') + END_EVENT));
    await expect(client.jobs.run({ command: ['x'] }, { maxOutputBytes: 7 })).rejects.toThrow(RangeError);
    expect(pathsOf(api).at(-1)).toBe('POST cancel');

    const abort = new AbortController();
    const silent = await fake((request, response) => {
      if (request.path.endsWith('/logs')) abort.abort(new Error('enough'));
      else return jobThatEnds({})(request, response);
    });
    await expect(silent.client.jobs.run({ command: ['x'] }, { signal: abort.signal })).rejects.toThrow('enough');
    expect(pathsOf(silent.api).at(-1)).toBe('POST cancel');
  });
});
