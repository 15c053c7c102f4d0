import { describe, expect, it, onTestFinished } from 'vitest';
import { QuorateClient } from '../../../../src/client/client.ts';
import { answerProblem, FakeApi, type FakeHandler } from '../../../support/command-line/fake-api.ts';

const SPEC = { command: ['true'] };

const acceptAll: FakeHandler = ({ body }, response) => response.end(body.replaceAll(/^.+$/gm, '{"id":"a"}'));

async function clientOf(handler: FakeHandler) {
  const api = await FakeApi.start(handler);
  onTestFinished(() => api.close());
  const warning = Promise.withResolvers<string>();
  const client = new QuorateClient({ urls: [api.url], onWarning: warning.resolve });
  return { client, api, warning: warning.promise };
}

describe('a batch that nothing iterates', () => {
  it('is submitted when an await of its array returns, and keeps its answers', async () => {
    const { client, api } = await clientOf(acceptAll);
    const answers = await client.jobs.submitAll([SPEC, SPEC]);
    expect(api.requests.flatMap(({ body }) => body.trim().split('\n'))).toHaveLength(2);
    expect(await Array.fromAsync(answers)).toEqual([{ id: 'a' }, { id: 'a' }]);
  });

  it('rejects an await with its error', async () => {
    const { client } = await clientOf((_request, response) => answerProblem(response, 403, 'forbidden'));
    await expect(Promise.resolve(client.jobs.submitAll([SPEC]))).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('warns of its error, and still throws it in a later loop', async () => {
    const { client, warning } = await clientOf((_request, response) => answerProblem(response, 403, 'forbidden'));
    const answers = client.jobs.submitAll([SPEC]);
    expect(await warning).toMatch(/^nothing reads the results of a batch: .*forbidden/);
    await expect(answers.next()).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('warns of a refused job', async () => {
    const { client, warning } = await clientOf((_request, response) => response.end('{"error":{"detail":"no"}}\n'));
    void client.jobs.submitAll([SPEC]);
    expect(await warning).toBe('nothing reads the results of a batch: a job was refused: no');
  });

  it('can be ended while its source is silent', async () => {
    const { client } = await clientOf(acceptAll);
    const asked = Promise.withResolvers<void>();
    const next = () => {
      asked.resolve();
      return new Promise<never>(() => undefined);
    };
    const answers = client.jobs.submitLines({ [Symbol.asyncIterator]: () => ({ next }) });
    await asked.promise;
    expect(await answers.return()).toEqual({ done: true, value: undefined });
  });
});
