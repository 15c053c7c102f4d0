import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openDriver } from '../../../../node/pools/command/driver.ts';
import type { Driver } from '../../../../node/pools/driver.ts';
import { commandOptions } from '../../../../src/pools/driver-settings.ts';
import { needs } from '../../../support/needs/needs.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../program-context.ts';

const EXAMPLE = join(import.meta.dirname, '../../../../examples/pool-command/processes.ts');

async function open(command: string[], parameters: object): Promise<{ driver: Driver; folder: string }> {
  const folder = await programFolder();
  const options = commandOptions.parse({ parameters });
  return { driver: openDriver(programContext(folder, options, { command, env: {} })), folder };
}

const openScript = (script: string) => open(['sh', '-c', script, 'program'], { size: 2, apiSecret: 'KEY' });

it('passes the request with its secrets on standard input', async () => {
  const { driver, folder } = await openScript(`cat >"$1"; echo '{"id":"i-1"}'`);
  expect(await driver.start(REQUEST, NEVER)).toEqual({ id: 'i-1' });
  expect(JSON.parse(readFileSync(join(folder, 'start'), 'utf8'))).toEqual({
    version: 1,
    cluster: 'cluster',
    pool: 'ci',
    machine: { total: {}, labels: {} },
    parameters: { size: 2, apiSecret: 'KEY' },
    secrets: { apiSecret: 'value-of-KEY' },
    ...REQUEST,
  });
});

it('gives a dry run neither the verb start nor a token, and says when it was ignored', async () => {
  const { driver, folder } = await openScript(`cat >"$1"; echo '{"machines":[]}'`);
  expect(await driver.check(REQUEST, NEVER)).toContain('a start was not checked');
  expect(readFileSync(join(folder, 'list'), 'utf8')).not.toContain(REQUEST.token);
});

it.each([
  [`echo '{"error":{"kind":"shortage","message":"no value-of-KEY"}}'`, 'shortage', /^no \*\*\*$/],
  [`echo '{"error":{"kind":"refused","message":"no"}}'; exit 1`, 'refused', /^no$/],
  [`echo '{"error":{"kind":"full","message":"no"}}'`, 'unreachable', /invalid answer: error.kind/],
  [`echo '{}'; echo ${REQUEST.token} >&2; exit 2`, 'unreachable', /exited with 2: \*\*\*$/],
  [`echo '{"ID":"i-1"}'`, 'unreachable', /there is no field ID/],
  ['true', 'unreachable', /invalid answer: the JSON ends too early/],
])('fails to start with %s', async (script, kind, text) => {
  const { driver } = await openScript(script);
  const error = { kind, message: expect.stringMatching(text) as string };
  await expect(driver.start(REQUEST, NEVER)).rejects.toMatchObject(error);
});

const machine = { id: 'a', name: 'a', state: 'running' };

it.each([{}, { machines: [machine, machine] }, { machines: [{ ...machine, name: null }] }])(
  'refuses the list %j',
  async (answer) => {
    const { driver } = await openScript(`echo '${JSON.stringify(answer)}'`);
    await expect(driver.list(NEVER)).rejects.toThrow('invalid answer');
  },
);

it('refuses a parameter that should name a secret and does not', () => {
  expect(commandOptions.safeParse({ parameters: { apiSecret: 5 } }).success).toBe(false);
});

it('starts, lists and stops a machine with the example', needs('ps'), async () => {
  const quorate = ['sh', '-c', 'while :; do sleep 0.1; done', 'quorate'];
  const { driver } = await open([process.execPath, EXAMPLE, ...quorate], { limit: 1 });
  const one = { id: 'ci-1', name: 'ci-1' };
  expect(await driver.start(REQUEST, NEVER)).toEqual({ id: 'ci-1' });
  await expect(driver.start({ ...REQUEST, name: 'ci-2' }, NEVER)).rejects.toMatchObject({ kind: 'shortage' });
  expect(await driver.list(NEVER)).toEqual([{ ...one, state: 'running' }]);
  await waitUntil('an empty list', async () => {
    await driver.stop(one, NEVER);
    return (await driver.list(NEVER)).length === 0 || null;
  });
});
