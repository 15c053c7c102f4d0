import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { readSecretValue } from '../../../../../node/cli/flags/read-value.ts';
import { ProgramOutput } from '../../../../../node/cli/terminal/program-output.ts';
import { PROGRAM } from '../../../../../node/program.ts';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const SECRET = { name: 'TOKEN', project: 'web', state: 'set', createdAt: 'then', changedAt: 'now' };

describe('quorate secret', () => {
  it('reads the value from standard input, and accepts none as an argument', async () => {
    cli.api.handler = (_request, response) => answerJson(response, SECRET, 201);
    const set = (stdin: string) => cli.quorate(['secret', 'set', 'TOKEN', '--project', 'web'], stdin);
    expect(await set('correct horse\n')).toMatchObject({
      code: 0,
      stdout: 'TOKEN set for jobs of project web\n',
      stderr: '',
    });
    await set('-----BEGIN\nKEY-----\n');
    await set('\uFEFFcorrect horse\r\n');
    expect(cli.api.requests.map(({ body }) => JSON.parse(body))).toEqual([
      { name: 'TOKEN', project: 'web', value: 'correct horse' },
      { name: 'TOKEN', project: 'web', value: '-----BEGIN\nKEY-----\n' },
      { name: 'TOKEN', project: 'web', value: 'correct horse' },
    ]);
    expect((await cli.quorate(['secret', 'set', 'TOKEN', 'correct horse'])).code).toBe(2);
  });

  it('prompts at a terminal without echoing the input', async () => {
    const shown = new PassThrough();
    const stdin = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => undefined });
    const never = () => () => undefined;
    const stderr = new ProgramOutput(shown);
    const context = { env: {}, stdin, stdout: stderr, stderr, onSignal: never, onExit: never, program: PROGRAM };
    const read = readSecretValue(context, 'Value: ');
    stdin.write('correct horse\r');
    expect(await read).toBe('correct horse');
    shown.end();
    expect(await text(shown)).toBe('Value: \n');
  });

  it('lists names, and removes one', async () => {
    cli.api.handler = ({ method }, response) =>
      method === 'GET' ? answerJson(response, { items: [SECRET], nextCursor: null }) : response.writeHead(204).end();
    expect((await cli.quorate(['secret', 'list'])).stdout).toMatch(/TOKEN +web +set +now/);
    expect(await cli.quorate(['secret', 'remove', 'TOKEN'])).toMatchObject({ code: 0, stdout: 'TOKEN removed\n' });
    expect(cli.api.requests.at(-1)).toMatchObject({ method: 'DELETE', path: '/v1/secrets/TOKEN' });
  });
});
