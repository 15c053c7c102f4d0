import { expect, it, onTestFinished } from 'vitest';
import { startHere } from '../../../support/command-line/command-here.ts';
import { answerJson, FakeApi, JOB_ID, jobView } from '../../../support/command-line/fake-api.ts';

async function quorate(...args: readonly string[]) {
  const api = await FakeApi.start((_request, response) => answerJson(response, jobView(), 201));
  onTestFinished(() => api.close());
  return { ...(await startHere(args, { QUORATE_URL: api.url }).ended), sent: api.requests.at(-1)?.body };
}

function submit(...flags: readonly string[]) {
  return quorate('submit', ...flags, '--', 'true');
}

it.each(['FOO', 'constructor'])('--env %s says that the variable is not set', async (name) => {
  const { code, stderr } = await submit('--env', name);
  expect(code).toBe(2);
  expect(stderr).toEqual(expect.stringContaining(`--env ${name}: this variable is not set`));
});

it('sends values that the node refuses, instead of dropping or cutting them', async () => {
  const { sent } = await submit('--env', '__proto__=1', '--after', `${JOB_ID}:failed:x`);
  expect(sent).toContain('"env":{"__proto__":"1"}');
  expect(sent).toContain('"on":"failed:x"');
});

it('warns of a small size without a unit, and sends it as it is', async () => {
  expect(await submit('--memory', '512')).toMatchObject({
    code: 0,
    stderr: 'quorate: warning: --memory 512 means 512 bytes; add a unit, as in 512MiB\n',
    sent: expect.stringContaining('"memory":"512"') as string,
  });
});

it.each([['512MiB'], ['512B'], ['0'], ['536870912'], ['512', '--json']])(
  'does not warn of --memory %s',
  async (...rest) => {
    expect(await submit('--memory', ...rest)).toMatchObject({ code: 0, stderr: '' });
  },
);

it('refuses a filter that requires two values of one label', async () => {
  const { code, stderr } = await quorate('jobs', '--label', 'a=1', '--label', 'a=2');
  expect(code).toBe(2);
  expect(stderr).toEqual(expect.stringContaining('two values of a'));
});
