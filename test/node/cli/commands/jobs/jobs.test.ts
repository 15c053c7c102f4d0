import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../../../node/cli/run-program.ts';
import {
  answerJson,
  answerProblem,
  attemptView,
  END_EVENT,
  JOB_ID,
  jobThatEnds,
  jobView,
  logEvent,
} from '../../../../support/command-line/fake-api.ts';
import { fakeContext, FakeTerminal } from '../../../../support/command-line/fake-terminal.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const OTHER_ID = JOB_ID.replace(/1$/, '2');

describe('quorate jobs, status, wait', () => {
  it('lists jobs in a table that no name can break', async () => {
    const spec = { command: ['sh', '-c', 'echo "hi"'], name: 'evil\u001b[2J\nname' };
    cli.api.handler = (_request, response) => answerJson(response, { items: [jobView({ spec })], nextCursor: null });
    const { code, stdout } = await cli.quorate(['jobs', '--state', 'failed', '--label', 'a=b']);
    expect(code).toBe(0);
    expect(stdout.split('\n')).toHaveLength(3);
    expect(stdout).not.toContain('\u001b');
    expect(stdout).toContain(JOB_ID);
    expect(Object.fromEntries(cli.api.requests[0]?.query ?? [])).toMatchObject({ state: 'failed', label: 'a=b' });
  });

  it('lists no more than the limit, and notes that there are more', async () => {
    const items = ['a', 'b', 'c'].map((id) => jobView({ id }));
    cli.api.handler = (_request, response) => answerJson(response, { items, nextCursor: null });
    const result = await cli.quorate(['jobs', '--limit', '2']);
    expect(result.stdout.trim().split('\n')).toHaveLength(3);
    expect(result.stderr).toContain('--all');
    expect((await cli.quorate(['jobs', '--all', '--json'])).stdout.trim().split('\n')).toHaveLength(3);
  });

  it('shows a job with its attempts and why it waits', async () => {
    const usage = {
      cpuUserMs: 1500,
      cpuSystemMs: 0,
      maxRssBytes: 2 ** 20,
      memoryPeakBytes: 3 * 2 ** 20,
      readBytes: 2048,
    };
    const waitsFor = { why: 'backoff', until: '2030-01-01T00:00:00.000Z' } as const;
    const attempts = [attemptView({ state: 'failed', exitCode: 7, usage, reason: 'no space' })];
    cli.api.handler = (_request, response) => answerJson(response, jobView({ state: 'waiting', waitsFor, attempts }));
    const { stdout } = await cli.quorate(['status', JOB_ID]);
    for (const part of [JOB_ID, 'until 2030-01-01', '1.5s', '3MiB', '2KiB', 'runner-1', 'no space'])
      expect(stdout).toContain(part);
  });

  it('shows the group, the inputs and the outputs of a job', async () => {
    const spec = {
      command: ['true'],
      inputs: { rootDigest: 'sha256:abc', outputsOf: [{ job: JOB_ID, at: 'lib' }] },
      outputs: ['*.xml'],
      caches: [{ key: 'a:b', path: 'deps' }],
    };
    cli.api.handler = (_request, response) => answerJson(response, jobView({ group: 'g1', spec, attempts: [] }));
    const { stdout } = await cli.quorate(['status', JOB_ID]);
    expect(stdout).toMatch(/^group +g1$/m);
    expect(stdout).toMatch(new RegExp(`^inputs +sha256:abc, outputs of ${JOB_ID} in lib$`, 'm'));
    expect(stdout).toMatch(/^outputs +\*\.xml$/m);
    expect(stdout).toMatch(/^caches +deps \(a:b\)$/m);
    const outputs = { rootDigest: 'sha256:x', entries: 1, bytes: 2048 };
    cli.api.handler = (_request, response) =>
      answerJson(response, jobView({ spec, attempts: [attemptView({ outputs })] }));
    expect((await cli.quorate(['status', JOB_ID])).stdout).toContain(`1 entry, 2KiB (quorate get ${JOB_ID})`);
  });

  it('fits a terminal of 80 columns', async () => {
    const attempts = [attemptView({ runner: `12D3KooW${'x'.repeat(44)}`, exitCode: 1, reason: 'no space is left' })];
    const job = jobView({ state: 'failed', exitCode: 1, attempts, spec: { command: ['make', 'x'.repeat(90)] } });
    cli.api.handler = ({ path }, response) =>
      answerJson(response, path === '/v1/jobs' ? { items: [job], nextCursor: null } : job);
    const context = fakeContext({ QUORATE_URL: cli.api.url }, new FakeTerminal({ columns: 80 }));
    // The terminal throws at what is written beyond its edge.
    expect(await runCommand(context, ['jobs'])).toBe(0);
    expect(context.terminal.lines[1]).toMatch(new RegExp(`^${JOB_ID.slice(-8)}  failed`));
  });

  it('filters by a state as a terminal shows it', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { items: [], nextCursor: null });
    await cli.quorate(['jobs', '--state', 'timed out']);
    expect(cli.api.requests.at(-1)?.query.get('state')).toBe('timedOut');
  });

  it('filters by several states and by time', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { items: [], nextCursor: null });
    await cli.quorate(['jobs', '--state', 'queued', '--state', 'running', '--since', '2030-01-31 09:00 +0100']);
    expect(cli.api.requests.at(-1)?.query.getAll('state')).toEqual(['queued', 'running']);
    expect(cli.api.requests.at(-1)?.query.get('since')).toBe('2030-01-31T08:00:00.000Z');
  });

  it('prints the job itself with --json', async () => {
    cli.api.handler = (_request, response) => answerJson(response, jobView());
    expect(JSON.parse((await cli.quorate(['status', '--json', JOB_ID])).stdout)).toEqual(jobView());
  });

  it('waits for each job and exits with 1 when one did not succeed', async () => {
    cli.api.handler = ({ path }, response) => {
      const id = path.split('/')[3] ?? '';
      answerJson(
        response,
        jobView({ id, state: id === OTHER_ID ? 'failed' : 'succeeded', exitCode: id === OTHER_ID ? 2 : 0 }),
      );
    };
    expect(await cli.quorate(['wait', JOB_ID])).toEqual({ code: 0, stdout: `${JOB_ID} succeeded\n`, stderr: '' });
    const result = await cli.quorate(['wait', OTHER_ID, JOB_ID]);
    expect(result).toEqual({
      code: 1,
      stdout: `${OTHER_ID} failed with exit code 2\n${JOB_ID} succeeded\n`,
      stderr: '',
    });
  });

  it('exits with 1 when the wait times out', async () => {
    cli.api.handler = (_request, response) => answerJson(response, jobView({ state: 'running' }));
    const result = await cli.quorate(['wait', '--timeout', '1ms', JOB_ID]);
    expect(result.code).toBe(1);
    expect(result.stderr).toContain('still running');
    expect((await cli.quorate(['wait', '--timeout', 'soon', JOB_ID])).code).toBe(2);
  });
});

describe('quorate logs, cancel, retry', () => {
  it('prints a single stream to standard output, so that it can be piped', async () => {
    cli.api.handler = jobThatEnds({}, logEvent('stderr', 'err') + END_EVENT);
    expect(await cli.quorate(['logs', '--stderr', '--tail', '3', JOB_ID])).toEqual({
      code: 0,
      stdout: 'err',
      stderr: '',
    });
    const asked = cli.api.requests.find(({ path }) => path.endsWith('/logs'));
    expect(Object.fromEntries(asked?.query ?? [])).toEqual({ stream: 'stderr', tail: '3', attempt: '1' });
    expect((await cli.quorate(['logs', '--stderr', '--stdout', JOB_ID])).code).toBe(2);
  });

  it('cancels each job that it can', async () => {
    cli.api.handler = ({ path, query }, response) => {
      const id = path.split('/')[3] ?? '';
      if (id === OTHER_ID) return answerProblem(response, 409, 'alreadyFinal');
      expect(query.get('mode')).toBe('queued');
      return answerJson(response, jobView({ id, state: 'cancelled' }));
    };
    const result = await cli.quorate(['cancel', '--queued', OTHER_ID, JOB_ID]);
    expect(result).toMatchObject({ code: 4, stdout: `${JOB_ID} cancelled\n` });
    expect(result.stderr).toContain('(alreadyFinal)');
  });

  it('cancels by label', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { cancelled: 2 });
    expect(await cli.quorate(['cancel', '--label', 'a=b', '--queued'])).toMatchObject({ stdout: '2 jobs cancelled\n' });
    expect(JSON.parse(cli.api.requests[0]?.body ?? '')).toEqual({ labels: { a: 'b' }, mode: 'queued' });
  });

  it.each([[[]], [['--label', '']], [['--project', 'a']], [['--project', 'a', JOB_ID]], [['--label', 'a=b', JOB_ID]]])(
    'cancels nothing with the arguments %j',
    async (given) => {
      expect((await cli.quorate(['cancel', ...given])).code).toBe(2);
      expect(cli.api.requests).toEqual([]);
    },
  );

  it('gives a job another attempt', async () => {
    cli.api.handler = (_request, response) => answerJson(response, jobView({ state: 'queued' }));
    expect(await cli.quorate(['retry', JOB_ID])).toEqual({ code: 0, stdout: `${JOB_ID} queued\n`, stderr: '' });
    expect(cli.api.requests[0]).toMatchObject({ method: 'POST', path: `/v1/jobs/${JOB_ID}/retry` });
  });
});
