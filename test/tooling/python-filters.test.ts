import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { answerProblem, FakeApi } from '../support/command-line/fake-api.ts';
import { needs } from '../support/needs/needs.ts';
import { PYTHON } from '../support/needs/tools-folder.ts';
import { everyParameterOf } from '../support/query-parameters.ts';

const CLIENT = join(import.meta.dirname, '../../clients/python');

describe('the filters of the Python client', needs('pytest', 'pythonTools'), () => {
  it.each([
    ['/v1/jobs', 'jobs.all'],
    ['/v1/groups', 'groups.all'],
    ['/v1/events', 'events'],
  ])('all reach GET %s', async (path, method) => {
    const api = await FakeApi.start((_request, response) => answerProblem(response, 400, 'invalidRequest'));
    onTestFinished(() => api.close());
    const query = everyParameterOf(path);
    const program = `import quorate; next(quorate.Client("${api.url}").${method}(**${JSON.stringify(query)}))`;
    await expect(promisify(execFile)(PYTHON, ['-B', '-c', program], { cwd: CLIENT })).rejects.toThrow('ApiError');
    const sent = api.requests.map((request) => ({
      after: request.headers['last-event-id'],
      ...Object.fromEntries(request.query),
    }));
    expect(sent).toEqual([query]);
  });
});
