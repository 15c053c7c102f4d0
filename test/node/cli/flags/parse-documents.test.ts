import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../../src/base/limits.ts';
import { answerJson, type FakeHandler, jobThatEnds } from '../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../use-command-line.ts';

const cli = useCommandLine();

/** A batch may be sent in several requests. */
const sentBody = (): string => cli.api.requests.map(({ body }) => body).join('');

describe('a job file in YAML', () => {
  it.each([
    ['command: [sleep, 010, true, .inf]', { command: ['sleep', '010', 'true', '.inf'] }],
    [
      'env: {V: 1.10, NULL: no}\nlabels: {commit: 1e10}',
      { env: { V: '1.10', NULL: 'no' }, labels: { commit: '1e10' } },
    ],
    ['name: &n 50\npriority: *n\ndetach: true', { name: '50', priority: 50, detach: true }],
    ['resources: &r {memory: 4096}\nenv: *r', { resources: { memory: 4096 }, env: { memory: '4096' } }],
    ['labels: &l {a: 1.0}\nenv: {<<: *l, b: 2}', { labels: { a: '1.0' }, env: { a: '1.0', b: '2' } }],
    ['retry: {backoff: {initial: 0}}', { retry: { backoff: { initial: '0' } } }],
    ['\uFEFF# A job.\r\n---\r\nstdin: |\r\n  a\r\n  b\r\n---\r\n', { stdin: 'a\nb\n' }],
    [
      '%YAML 1.1\n---\nnotBefore: 2030-01-31 09:00:00 +01\nretry: {on: [failed]}',
      { notBefore: '2030-01-31 09:00:00 +01', retry: { on: ['failed'] } },
    ],
  ])('is read from %j', async (text, spec) => {
    cli.api.handler = jobThatEnds({});
    expect(await cli.quorate(['submit', '--file', '-'], text)).toMatchObject({ code: 0 });
    expect(JSON.parse(sentBody())).toEqual(spec);
  });

  it.each([
    ['name: a\nname: b', 'standard input:2:1: this key is repeated'],
    ['name:a\nqueue: b', 'standard input:1:1: expected a key, a colon and an ordinary space'],
    ['name: @a', 'needs quotes'],
    ['name: a: b', 'needs quotes'],
    ['name: {{ name }}', 'needs quotes'],
    ['outputs: [*.xml]', 'put values that begin with * in quotes'],
    ['env: {<<: 1}', 'must be a mapping'],
    ['env: &e {a: *e}', 'nested too deeply'],
    ['priority: .inf', 'not finite'],
    ['name: a\n---\nname: b', 'quorate batch'],
    ['# Nothing.', 'must contain one job spec'],
    ['{"name": "a",}', 'is not JSON'],
  ])('is refused for %j', async (text, message) => {
    const result = await cli.quorate(['submit', '--file', '-'], text);
    expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
    expect(cli.api.requests).toEqual([]);
  });
});

describe('a batch in YAML', () => {
  const acceptLines: FakeHandler = ({ body }, response) => response.end(body.replaceAll(/.+/g, '{"id":"a"}'));

  it.each([
    '# Two jobs.\n\n- ref: 1\n  command: [a]\n- command: [sleep, 1]\n',
    'ref: 1\r\ncommand: [a]\r\n---\r\ncommand: [sleep, 1]',
    '---\n- {ref: 1, command: [a]}\n---\n{"command": ["sleep", "1"]}\n',
  ])('is sent as lines of JSON from %j', async (text) => {
    cli.api.handler = acceptLines;
    expect(await cli.quorate(['batch', '-'], text)).toEqual({ code: 0, stdout: 'a\na\n', stderr: '' });
    expect(sentBody()).toBe('{"ref":"1","command":["a"]}\n{"command":["sleep","1"]}\n');
  });

  it.each([
    ['a mistake after a valid job', '- command: [a]\n- command: [b\n', 'standard input:3:1'],
    ['too many bytes', `- stdin: ${'a'.repeat(LIMITS.batchYamlBytes)}`, 'one JSON spec per line'],
  ])('submits nothing if it has %s', async (_what, text, message) => {
    expect((await cli.quorate(['batch', '-'], text)).stderr).toContain(message);
    expect(cli.api.requests).toEqual([]);
  });

  it('is not suspected in lines of JSON that follow a comment', async () => {
    cli.api.handler = acceptLines;
    await cli.quorate(['batch', '-'], '# A job.\n{"command":["a"]}\n');
    expect(sentBody()).toBe('# A job.\n{"command":["a"]}\n');
  });
});

it('the settings of an identity provider are read from YAML, with claims as text', async () => {
  cli.api.handler = (_request, response) => answerJson(response, { rules: [] });
  await cli.quorate(['identity-provider', 'set', 'ci', '-'], 'rules:\n  - claims: {ref_protected: true, id: 17}');
  expect(JSON.parse(sentBody())).toEqual({ rules: [{ claims: { ref_protected: 'true', id: '17' } }] });
});
