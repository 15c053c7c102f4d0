import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  answerJson,
  answerProblem,
  attemptView,
  END_EVENT,
  type FakeHandler,
  JOB_ID,
  jobView,
  logEvent,
} from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const GROUP = '019a0000-0000-7000-9000-000000000001';
const SECOND = JOB_ID.replace(/1$/, '2');
const WAITING = JOB_ID.replace(/1$/, '3');
const attempts = [attemptView({ outputs: { rootDigest: 'sha256:x', entries: 1, bytes: 3 } })];
const JOBS = [
  jobView({ id: WAITING, state: 'queued', attempts: [] }),
  jobView({ id: SECOND, attempts, spec: { command: ['true'], name: 'second' } }),
  jobView({ id: JOB_ID, attempts }),
];

const answer: FakeHandler = ({ path, query }, response) => {
  const [, , , id = '', what] = path.split('/');
  if (path.startsWith('/v1/groups/')) return answerJson(response, { id });
  if (id === '') return answerJson(response, { items: query.get('group') === GROUP ? JOBS : [], nextCursor: null });
  if (what === 'logs') return response.end(logEvent('stdout', `log of ${id}\n`) + END_EVENT);
  if (path.endsWith('/outputs/app')) return response.end(id);
  if (what !== 'outputs')
    return answerJson(
      response,
      JOBS.find((job) => job.id === id),
    );
  if ((query.get('path') ?? 'app') !== 'app') return answerProblem(response, 404, 'notFound');
  const items = [
    { path: 'app', kind: 'file', size: 3, executable: false },
    { path: 'other', kind: 'file', size: 3, executable: false },
  ];
  return answerJson(response, { rootDigest: 'sha256:x', entries: 1, bytes: 3, items, nextCursor: null });
};

beforeEach(() => {
  cli.api.handler = answer;
});

describe('quorate logs --group', () => {
  it('shows the output of each job that has run, oldest first', async () => {
    const { code, stdout } = await cli.quorate(['logs', '--group', GROUP]);
    expect(stdout).toBe(`==> ${JOB_ID} <==\nlog of ${JOB_ID}\n==> ${SECOND} second <==\nlog of ${SECOND}\n`);
    expect(code).toBe(0);
  });

  it('names the job in each line with --json', async () => {
    const { stdout } = await cli.quorate(['logs', '--json', '--group', GROUP]);
    const lines = stdout.trim().split('\n');
    expect(lines.map((line) => (JSON.parse(line) as { job: string }).job)).toEqual([JOB_ID, SECOND]);
  });
});

describe('quorate logs --follow --group', () => {
  const event = (id: string, change: object) => `id: ${id}\nevent: event\ndata: ${JSON.stringify(change)}\n\n`;
  const at = '2026-01-01T00:00:00.000Z';

  it('continues with jobs that start later, until the group is finished', async () => {
    cli.api.handler = (request, response) => {
      if (request.path === `/v1/groups/${GROUP}`) return answerJson(response, { id: GROUP, state: 'open', index: 7 });
      if (request.path === `/v1/jobs/${WAITING}`) return answerJson(response, jobView({ id: WAITING }));
      if (request.path !== '/v1/events') return answer(request, response);
      const queued = { id: WAITING, state: 'queued', name: 'late', attempt: 0 };
      response.write(event('8.0', { kind: 'job', subject: WAITING, at, job: queued }));
      response.write(
        event('9.0', { kind: 'job', subject: WAITING, at, job: { ...queued, state: 'running', attempt: 1 } }),
      );
      return response.end(event('10.0', { kind: 'group', subject: GROUP, at, group: { state: 'finished' } }));
    };
    const { code, stdout, stderr } = await cli.quorate(['logs', '--follow', '--group', GROUP]);
    expect(code).toBe(0);
    expect(stderr).toBe('');
    const sections = stdout.split(/^(?===> )/m).toSorted();
    expect(sections).toEqual([
      `==> ${JOB_ID} <==\nlog of ${JOB_ID}\n`,
      `==> ${SECOND} second <==\nlog of ${SECOND}\n`,
      `==> ${WAITING} late <==\nlog of ${WAITING}\n`,
    ]);
    const follows = cli.api.requests.filter(({ path }) => path.endsWith('/logs'));
    expect(follows.map(({ query }) => query.get('follow'))).toEqual(['true', 'true', 'true']);
  });
});

describe('quorate get --group', () => {
  const withJobs = (...items: unknown[]): void => {
    cli.api.handler = (request, response) =>
      request.path === '/v1/jobs' ? answerJson(response, { items, nextCursor: null }) : answer(request, response);
  };
  const get = (...words: string[]) => cli.quorate(['get', '--group', GROUP, ...words]);

  beforeEach(() => withJobs(JOBS[1], JOBS[2]));

  it('lists the outputs of each job', async () => {
    const { stdout } = await cli.quorate(['get', '--group', GROUP]);
    expect(stdout.split('\n').slice(1, 3)).toEqual([`${JOB_ID}  3B    app`, `${JOB_ID}  3B    other`]);
  });

  it('writes the outputs of each job into a folder of its own', async () => {
    const output = join(cli.folder, 'all');
    expect(await cli.quorate(['get', '--group', GROUP, '-o', output])).toEqual({
      code: 0,
      stdout: '',
      stderr: '',
    });
    for (const id of [JOB_ID, SECOND]) expect(await readFile(join(output, id, 'app'), 'utf8')).toBe(id);
  });

  it('prints one file of each job that has it', async () => {
    const printed = await cli.quorate(['get', '--group', GROUP, 'app']);
    expect(printed).toEqual({ code: 0, stdout: JOB_ID + SECOND, stderr: '' });
  });

  it('writes one file of each job into a folder of its own', async () => {
    const output = join(cli.folder, 'app-of-each');
    expect((await cli.quorate(['get', '--group', GROUP, 'app', '-o', output])).code).toBe(0);
    expect((await readdir(output, { recursive: true })).toSorted()).toEqual(
      [JOB_ID, SECOND].flatMap((id) => [id, join(id, 'app')]),
    );
  });

  it('reports jobs whose outputs were not kept, and still gets those of the others', async () => {
    const lost = jobView({ id: SECOND, state: 'lost', attempts: [attemptView({ state: 'lost' })] });
    withJobs(lost, JOBS[2]);
    const stderr = `quorate: attempt 1 of job ${SECOND} has no stored outputs: lost (gone)\n`;
    expect(await get()).toEqual({ code: 4, stdout: expect.stringContaining(JOB_ID), stderr });
    expect(await get('app')).toEqual({ code: 4, stdout: JOB_ID, stderr });
    expect(await get('-o', join(cli.folder, 'rest'))).toEqual({ code: 4, stdout: '', stderr });
    expect(await readdir(join(cli.folder, 'rest'))).toEqual([JOB_ID]);
  });

  it.each(['/outputs', '/outputs/other'])('continues after a job that was evicted: %s', async (evicted) => {
    cli.api.handler = (request, response) => {
      if (request.path === '/v1/jobs') return answerJson(response, { items: JOBS.slice(1), nextCursor: null });
      if (request.path === `/v1/jobs/${JOB_ID}${evicted}`) return answerProblem(response, 410, 'gone');
      return answer(request, response);
    };
    const reported = { code: 4, stderr: expect.stringMatching(`^quorate: job ${JOB_ID}: .*gone`) };
    const output = join(cli.folder, 'rest');
    expect(await get('-o', output)).toMatchObject(reported);
    expect(await readdir(output)).toEqual([SECOND]);
    if (evicted !== '/outputs') return;
    expect(await get()).toMatchObject({ ...reported, stdout: expect.stringContaining(SECOND) });
    expect(await get('app')).toMatchObject({ ...reported, stdout: SECOND });
  });

  it('lists the outputs of an unfinished group, but does not download them as if they were complete', async () => {
    withJobs(...JOBS);
    const note = '1 job has not ended, so outputs may be missing';
    expect(await get()).toMatchObject({ code: 0, stderr: `${note}\n` });
    expect(await get('app')).toEqual({ code: 4, stdout: JOB_ID + SECOND, stderr: `quorate: ${note} (wrongState)\n` });
    withJobs(JOBS[0]);
    expect(await get('--json', '-o', join(cli.folder, 'none'))).toMatchObject({
      code: 4,
      stderr: expect.stringContaining(note),
    });
    expect(await readdir(cli.folder)).not.toContain('none');
  });

  it('reports a file that no job has', async () => {
    const { code, stderr } = await cli.quorate(['get', '--group', GROUP, 'nothing']);
    expect(code).toBe(4);
    expect(stderr).toEqual(expect.stringContaining('has the output file nothing (notFound)'));
  });
});

it.each(['logs', 'get'])('quorate %s needs either a job or a group', async (command) => {
  expect((await cli.quorate([command])).code).toBe(2);
  expect((await cli.quorate([command, JOB_ID, '--group', GROUP])).code).toBe(2);
  expect(cli.api.requests).toEqual([]);
});
