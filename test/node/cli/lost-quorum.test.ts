import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runCommand } from '../../../node/cli/run-program.ts';
import type { StopSignal } from '../../../node/cli/terminal/command-context.ts';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { PROGRAM } from '../../../node/program.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import {
  answerJson,
  answerProblem,
  END_EVENT,
  type FakeHandler,
  JOB_ID,
  jobView,
  refusedUrl,
} from '../../support/command-line/fake-api.ts';
import { useCommandLine } from './use-command-line.ts';

const cli = useCommandLine();
const HOUR_MS = 3_600_000;

const refuse: FakeHandler = (_, response) =>
  answerProblem(response, 503, 'noLeader', { limit: { name: 'quorumLossMs', value: 5000 } });
const running: FakeHandler = (_, response) => answerJson(response, jobView({ state: 'running' }));
const succeeded: FakeHandler = ({ path }, response) =>
  path.endsWith('/logs') ? response.end(END_EVENT) : answerJson(response, jobView());

/** Each response takes an hour. The last one is repeated. */
function respond(...handlers: FakeHandler[]): void {
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  cli.api.handler = (request, response) => {
    if (request.path.endsWith('/explain')) return answerProblem(response, 404, 'notFound');
    now += HOUR_MS;
    return (handlers.length > 1 ? handlers.shift() : handlers[0])!(request, response);
  };
}

it.each([
  [[], /^quorate: .*quorum.*\n$/],
  [['--json'], /^$/],
])('run %j outlasts the outage, while another member is down', async (flags, notice) => {
  respond(running, refuse, refuse, refuse, succeeded);
  const result = await cli.quorate(['run', '--url', `${cli.api.url},${await refusedUrl()}`, ...flags, '--', 'x']);
  expect(result).toMatchObject({ code: 0, stderr: expect.stringMatching(notice) });
});

it('run fails once and names its job', async () => {
  respond(running, (_, response) => answerProblem(response, 503, 'noLeader'));
  const { code, stderr } = await cli.quorate(['run', '--', 'x']);
  expect(code).toBe(3);
  expect(stderr.match(/^quorate:/gm)?.length).toBe(1);
  expect(stderr).toContain(`job ${JOB_ID} may still be running`);
});

it('run ends after one signal if it cannot cancel its job', async () => {
  let signal: ((name: StopSignal) => void) | undefined;
  respond(
    running,
    (request, response) => {
      signal?.('SIGTERM');
      return refuse(request, response);
    },
    refuse,
  );
  const errors = new PassThrough();
  const context = {
    env: { QUORATE_URL: cli.api.url, QUORATE_TOKEN: 'qt_test' },
    stdin: Readable.from([]),
    stdout: new ProgramOutput(new PassThrough()),
    stderr: new ProgramOutput(errors),
    onSignal(listener: (name: StopSignal) => void) {
      signal = listener;
      return () => undefined;
    },
    onExit: () => () => undefined,
    program: PROGRAM,
  };
  expect(await runCommand(context, ['run', '--', 'x'])).toBe(143);
  expect(await text(errors.end())).toContain(`could not cancel job ${JOB_ID}`);
});

it('an open stream continues, and that of a new client fails', async () => {
  const first = () => new QuorateClient({ urls: [cli.api.url] }).events.follow().next();
  respond(
    (_, response) => response.end(),
    refuse,
    refuse,
    refuse,
    (_, response) => response.end('event: gap\ndata: {}\n\n'),
    refuse,
  );
  expect((await first()).value).toMatchObject({ kind: 'gap' });
  await expect(first()).rejects.toMatchObject({ code: 'noLeader' });
});

it('a wait fails when no member answers any more', async () => {
  respond(refuse, (_, response) => response.destroy());
  await expect(new QuorateClient({ urls: [cli.api.url] }).jobs.wait(JOB_ID)).rejects.toThrow(/no node is reachable/);
});

it('a wait ends at its timeout with the last known state, but never with a stale result', async () => {
  const wait = () => new QuorateClient({ urls: [cli.api.url] }).jobs.wait(JOB_ID, { timeoutMs: HOUR_MS + 7 });
  respond(refuse, refuse, running, refuse, refuse, succeeded);
  expect((await wait()).state).toBe('running');
  expect(cli.api.requests.map(({ query }) => String(query))).toEqual([
    'timeout=30000ms',
    'timeout=7ms',
    'consistency=stale',
  ]);
  await expect(wait()).rejects.toMatchObject({ code: 'noLeader' });
});

it('blob stat names the cause, which a response to HEAD lacks', async () => {
  respond((_, response) => answerProblem(response, 503, 'blobUnavailable'));
  expect((await cli.quorate(['blob', 'stat', 'a'.repeat(64)])).stderr).toContain('fake blobUnavailable');
});
