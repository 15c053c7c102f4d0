import { describe, expect, it } from 'vitest';
import type { InvocationView } from '../../../../layers/bazel/api/invocation-view.ts';
import { answerJson, attemptView, jobView } from '../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../../node/cli/use-command-line.ts';

const cli = useCommandLine();
const at = (second: number) => `2026-01-01T00:00:${String(second).padStart(2, '0')}.000Z`;

const BUILD: InvocationView = {
  id: 'b-1',
  project: 'default',
  owner: 'token:ci',
  job: null,
  state: 'succeeded',
  command: 'test //...',
  user: 'ada',
  tool: 'bazel 4.2.3',
  startedAt: at(0),
  changedAt: at(0),
  finishedAt: at(50),
  durationMs: 50_000,
  exitCode: 0,
  actions: 9,
  cacheHits: 4,
  events: { count: 30, bytes: 2048, blobs: [] },
};

/** Returns a job that waited one second for a runner and one for its files before it ran. */
function ran(id: string, from: number, seconds: number) {
  const times = { assignedAt: at(from - 1), startedAt: at(from), endedAt: at(from + seconds) };
  const spec = { command: ['true'], name: `Genrule //:${id}` };
  return jobView({ id, spec, submittedAt: at(from - 2), attempts: [attemptView(times)] });
}

describe('quorate build list', () => {
  it('lists them with their durations', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { items: [BUILD], nextCursor: null });
    const { stdout } = await cli.quorate(['builds']);
    expect(stdout).toMatch(/b-1 +succeeded +\S+ +50s +9 +4 +ada +test \/\/\.\.\./);
  });

  it('shows the timeline of one: what ran when, where, for how long, and what it waited for', async () => {
    const jobs = [ran('late', 30, 10), ran('short', 20, 1), ran('early', 10, 5)];
    cli.api.handler = ({ path }, response) =>
      answerJson(
        response,
        path.endsWith('/b-1') ? BUILD : { items: path === '/v1/jobs' ? jobs : [BUILD], nextCursor: null },
      );
    const { stdout } = await cli.quorate(['builds', 'b-1', '--limit', '2']);
    expect(cli.api.requests.at(-1)?.query.get('label')).toBe('invocation=b-1');
    expect(stdout).toContain('3 jobs on 1 machine, 16s of work');
    const rows = stdout.split('\n').filter((line) => line.includes('Genrule'));
    expect(rows).toEqual([
      expect.stringMatching(/^10s +1s +1s +5s +runner-1 +succeeded +early +Genrule \/\/:early$/),
      expect.stringMatching(/^30s +1s +1s +10s +runner-1 +succeeded +late +/),
    ]);
    const printed = JSON.parse((await cli.quorate(['build', 'show', 'b-1', '--json'])).stdout);
    expect(printed).toMatchObject({
      id: 'b-1',
      timeline: { jobs: 3, ranMs: 16_000, longest: [{ job: 'early' }, {}, {}] },
    });
  });
});
