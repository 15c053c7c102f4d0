import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CHECK_EVERY_MS } from '../../../../src/api/wording/wait-notices.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import {
  answerJson,
  END_EVENT,
  JOB_ID,
  jobThatEnds,
  jobView,
  queuedExplanation,
} from '../../../support/command-line/fake-api.ts';
import { useFakeCommandLine } from '../../../support/command-line/use-fake-command-line.ts';

const cli = useFakeCommandLine();

function start(args: readonly string[]) {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  return startHere(args, { QUORATE_URL: cli.api.url, QUORATE_TOKEN: 'qt_test' });
}

/** Runs a command whose job has no machine, and is cancelled once the command has reported that. */
async function waitInVain(args: readonly string[]) {
  const cancelled = Promise.withResolvers<void>();
  let job = jobView({ state: 'queued', attempts: [] });
  cli.api.handler = async ({ method, path }, response) => {
    if (/\/(wait|logs|events)$/.test(path)) await cancelled.promise;
    if (path.endsWith('/explain')) return answerJson(response, queuedExplanation());
    if (path.endsWith('/logs')) return response.end(END_EVENT);
    if (path.endsWith('/batch')) return response.end(`${JSON.stringify({ id: JOB_ID })}\n`);
    if (method === 'GET' && path === '/v1/jobs') return answerJson(response, { items: [job], nextCursor: null });
    const group = { id: JOB_ID, state: 'open', index: 1, counts: { queued: 1, running: 0 } };
    return answerJson(response, path.startsWith('/v1/groups') ? group : job);
  };
  const command = start(args);
  const later = (): string => {
    vi.advanceTimersByTime(CHECK_EVERY_MS);
    return command.written.stderr;
  };
  await expect.poll(later).toContain('cannot start');
  const written = { ...command.written };
  job = jobView({ state: 'cancelled', attempts: [] });
  command.interrupt();
  cancelled.resolve();
  await command.ended;
  return written;
}

it.each([
  'run -- true',
  'run -i -- true',
  'wait -q ID',
  'logs -f ID',
  'logs -f --group ID',
  'group wait -q ID',
  'batch -q --wait FILE',
])('says without a terminal why its job cannot start: %s', async (line) => {
  const file = join(cli.folder, 'jobs');
  await writeFile(file, '{"command":["true"]}\n');
  const { stdout, stderr } = await waitInVain(
    line.split(' ').map((word) => ({ ID: JOB_ID, FILE: file })[word] ?? word),
  );
  expect(stderr).toMatch(
    /^quorate: job \S+ cannot start: the cluster has no runners\n( {2}.*\n)* {2}next: add a machine.*\n$/,
  );
  expect(stdout).not.toContain('cannot start');
});

it.each([
  'run --json -- true',
  'wait --json ID',
  'group wait --json ID',
  'wait --json ID --timeout 1h',
  'group wait --json ID --timeout 1h',
])('reports neither progress nor the reason of a wait with --json: %s', async (line) => {
  const group = { id: JOB_ID, state: 'open', index: 1, counts: { queued: 1, running: 0 } };
  const isWait = (path = ''): boolean => path.endsWith('/wait');
  const cancelled = Promise.withResolvers<void>();
  let job = jobView({ state: 'queued', attempts: [] });
  cli.api.handler = async ({ path }, response) => {
    if (path.endsWith('/cancel')) cancelled.resolve();
    if (isWait(path)) await cancelled.promise;
    answerJson(response, path.startsWith('/v1/groups') ? group : job);
  };
  const command = start(line.replace('ID', JOB_ID).split(' '));
  await expect.poll(() => isWait(cli.api.requests.at(-1)?.path)).toBe(true);
  const timers = vi.getTimerCount();
  job = jobView({ state: 'cancelled', attempts: [] });
  command.interrupt();
  const { stderr } = await command.ended;

  expect(timers).toBe(0);
  expect(stderr).toMatch(/^(\{.*"code":"interrupted".*\}\n)?$/);
});

it('sends no request and leaves no timer for a short job', async () => {
  cli.api.handler = jobThatEnds({});
  expect(await start(['run', '--', 'true']).ended).toMatchObject({ code: 0, stderr: '' });
  expect(cli.api.requests.filter(({ path }) => path.endsWith('/explain'))).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});
