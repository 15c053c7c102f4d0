import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../../node/cli/run-program.ts';
import { answerJson, JOB_ID, jobThatEnds, refusedUrl } from '../../../support/command-line/fake-api.ts';
import { fakeContext, FakeTerminal } from '../../../support/command-line/fake-terminal.ts';
import { useCommandLine } from '../use-command-line.ts';

const cli = useCommandLine();

async function onTerminal(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<string> {
  const context = fakeContext({ QUORATE_URL: cli.api.url, ...env }, new FakeTerminal({ columns: 1000 }));
  await runCommand({ ...context, stdin: Readable.from([Buffer.from('{"command":["true"]}\n')]) }, args);
  return context.terminal.written;
}

describe('the link to the console', () => {
  it.each([['submit'], ['run'], ['run', '--detach']])('is shown on a terminal by %s', async (...args) => {
    cli.api.handler = jobThatEnds({});
    expect(await onTerminal([...args, '--', 'true'])).toContain(`${cli.api.url}/ui/jobs/${JOB_ID}`);
  });

  it('leads to a new group', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { id: 'g1' }, 201);
    expect(await onTerminal(['group', 'create'])).toContain(`${cli.api.url}/ui/groups/g1`);
  });

  it('leads to the jobs of a batch', async () => {
    cli.api.handler = (_request, response) =>
      response.writeHead(200, { 'content-type': 'application/x-ndjson' }).end(`{"id":"${JOB_ID}"}\n`);
    expect(await onTerminal(['batch', '-'])).toContain(`${cli.api.url}/ui/jobs`);
  });

  it('names the node that has answered', async () => {
    cli.api.handler = jobThatEnds({});
    const env = { QUORATE_URL: `${await refusedUrl()},${cli.api.url}` };
    expect(await onTerminal(['submit', '--', 'true'], env)).toContain(`${cli.api.url}/ui/`);
  });

  it('is left out for scripts, with --json and inside a job', async () => {
    cli.api.handler = jobThatEnds({});
    expect(await cli.quorate(['submit', '--', 'true'])).toMatchObject({ stdout: `${JOB_ID}\n`, stderr: '' });
    expect(await onTerminal(['submit', '--json', '--', 'true'])).not.toContain('/ui/');
    expect(await onTerminal(['submit', '--', 'true'], { QUORATE_JOB_ID: JOB_ID })).toBe(`${JOB_ID}\n`);
  });
});
