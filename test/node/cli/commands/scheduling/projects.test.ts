import { describe, expect, it } from 'vitest';
import type { ProjectView } from '../../../../../src/api/views/views.ts';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const PROJECT: ProjectView = {
  name: 'team-a',
  weight: 2,
  limits: { queued: 10_000, running: 50, cpu: 64, memory: null, storage: 2 ** 40, logs: null, requests: 20 },
  queued: 5,
  running: 50,
  used: { cpu: 50, memory: 0, gpu: 0, disk: 0, custom: {} },
  stored: { files: 2 ** 30, logs: 2 ** 20 },
  share: 0.25,
  index: 9,
};

describe('quorate project', () => {
  it('lists them with their usage', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { items: [PROJECT], nextCursor: null });
    const { stdout } = await cli.quorate(['project', 'list']);
    expect(stdout).toMatch(
      /team-a +2 +5 +50 +25\.0% +1GiB +50 jobs, 64 CPUs at once; 10000 queued; 1TiB of files; 20 requests\/s/,
    );
  });

  it.each<[string, string, object | undefined]>([
    ['show team-a', 'GET', undefined],
    ['delete team-a', 'DELETE', undefined],
    [
      'set team-a --max-queued 10000 --max-running 50 --max-cpu 64 --max-memory 256GiB --weight 2',
      'PUT',
      { weight: 2, limits: { queued: 10_000, running: 50, cpu: 64, memory: '256GiB' } },
    ],
    ['set team-a --image-ttl 30d', 'PUT', { imageTtl: '30d' }],
    ['set team-a --image-ttl none', 'PUT', { imageTtl: null }],
    ['set team-a --max-queued none', 'PUT', { limits: { queued: null } }],
    [
      'set team-a --max-storage 1TiB --max-logs none --max-requests 20',
      'PUT',
      { limits: { storage: '1TiB', logs: null, requests: 20 } },
    ],
  ])('%s', async (words, method, body) => {
    cli.api.handler = (_request, response) => answerJson(response, PROJECT);
    const { stdout } = await cli.quorate(['project', ...words.split(' ')]);
    expect(stdout).toMatch(/jobs +5 queued, 50 running, 25\.0% of the cluster/);
    expect(cli.api.requests[0]).toMatchObject({
      method,
      path: '/v1/projects/team-a',
      body: body === undefined ? '' : JSON.stringify(body),
    });
  });

  it.each([
    [{ defaultProject: 'team-a' }, 'team-a'],
    [{}, 'default'],
  ])('shows the project of the token without a name: %j', async (own, name) => {
    cli.api.handler = ({ path }, response) =>
      answerJson(response, path === '/v1/tokens/can-i' ? { allowed: true, ...own } : PROJECT);
    expect((await cli.quorate(['project', 'show'])).code).toBe(0);
    expect(cli.api.requests.at(-1)?.path).toBe(`/v1/projects/${name}`);
  });

  it('shows where the TTL of images is set', async () => {
    const imageExpiry = { ttlMs: 30 * 24 * 60 * 60 * 1000, project: 'team-a' };
    cli.api.handler = (_request, response) => answerJson(response, { ...PROJECT, name: 'team-a/web', imageExpiry });
    const { stdout } = await cli.quorate(['project', 'show', 'team-a/web']);
    expect(stdout).toMatch(/images +deleted after 30d without a push or pull \(set for team-a\)/);
  });

  it('rejects set without a setting', async () => {
    const { code, stderr } = await cli.quorate(['project', 'set', 'team-a']);
    expect(code).toBe(2);
    expect(stderr).toMatch(/no setting was given/);
  });
});
