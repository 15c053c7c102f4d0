import { describe, expect, it } from 'vitest';
import { awaitedByField } from '../../../node/client/waiting-job.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { jobId } from '../../src/builders.ts';

const INSIDE = { QUORATE_JOB_ID: jobId(1) };

function answering(status: number, body: object): QuorateClient {
  const type = status === 200 ? 'application/json' : 'application/problem+json';
  const fetch = () =>
    Promise.resolve(new Response(JSON.stringify(body), { status, headers: { 'content-type': type } }));
  return new QuorateClient({ urls: ['http://node.invalid'], fetch });
}

describe('awaitedByField', () => {
  it('names the job that the program runs in', async () => {
    const client = answering(200, { state: 'running', lendsTo: 0 });
    expect(await awaitedByField(client, INSIDE)).toEqual({ awaitedBy: jobId(1) });
    expect(await awaitedByField(client, {})).toEqual({});
  });

  it('names none if the cluster does not lend, or does not know the job', async () => {
    expect(await awaitedByField(answering(200, { state: 'running' }), INSIDE)).toEqual({});
    const problem = { type: 'about:blank', title: 'Not Found', status: 404, code: 'notFound', detail: 'no such job' };
    expect(await awaitedByField(answering(404, problem), INSIDE)).toEqual({});
  });
});
