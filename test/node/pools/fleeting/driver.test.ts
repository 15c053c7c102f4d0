import { spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { fleetingEngine } from '../../../../node/pools/engines.ts';
import { openDriver } from '../../../../node/pools/fleeting/driver.ts';
import { startPluginProcess } from '../../../../node/pools/fleeting/plugin-process.ts';
import { quote } from '../../../../src/base/text.ts';
import { fleetingOptions } from '../../../../src/pools/driver-settings.ts';
import { isAlive } from '../../../support/processes.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../program-context.ts';

const STAND_IN = `exec ${quote(process.execPath)} ${quote(join(import.meta.dirname, 'stand-in.ts'))}`;
const HANDSHAKE = 'echo "1|0|unix|$PLUGIN_UNIX_SOCKET_DIR/socket|grpc|"';

function writePlugin(folder: string, script: string): string {
  writeFileSync(join(folder, 'plugin'), `#!/bin/sh\n${script}\n`, { mode: 0o700 });
  return join(folder, 'plugin');
}

function open(folder: string, script: string, options: object = {}, settings: object = {}) {
  const plugin = writePlugin(folder, script);
  const engine = fleetingEngine.parse({ pool: 'ci', plugin, env: { GROUP: folder }, ...settings });
  const clock = { now: 0 };
  const another = (changes: object = {}) => {
    const context = programContext(folder, fleetingOptions.parse({ ...options, ...changes }), engine);
    const driver = openDriver(context, () => clock.now);
    onTestFinished(() => driver.close?.());
    return driver;
  };
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const answer = (answers: object): void =>
    writeFileSync(join(folder, 'answers'), JSON.stringify({ Init: [{ id: 'g', maxSize: 4 }], ...answers }));
  const calls = (method: string): string[] => read('calls').match(new RegExp(`(?<=^${method} ).*`, 'gm')) ?? [];
  const started = () => JSON.parse(read('process')) as { pid: number };
  return { driver: another(), another, clock, answer, read, calls, started };
}

const machine = (name: string) => ({ ...REQUEST, name });
const again = (name: string) => ({ ...REQUEST, name, isRepeated: true }) as const;
const failure = (kind: string, text: RegExp) => ({ kind, message: expect.stringMatching(text) as string });

it('grows, lists and shrinks a group, and starts the plugin again after a crash', async () => {
  const secret = [{ credentialsSecret: 'KEY' }, { credentialsVariable: 'CREDENTIALS' }] as const;
  const { driver, answer, calls, started } = open(await programFolder(), STAND_IN, ...secret);
  answer({ Increase: [{ count: 1 }] });
  expect(await Promise.allSettled(['a', 'b'].map((name) => driver.start(machine(name), NEVER)))).toMatchObject([
    { value: {} },
    { reason: failure('shortage', /did not grow/) },
  ]);
  expect(started()).toMatchObject({ credentials: 'value-of-KEY' });
  answer({ Increase: 'bad key value-of-KEY' });
  await expect(driver.start(machine('c'), NEVER)).rejects.toMatchObject(failure('unreachable', /bad key \*\*\*$/));
  answer({ Increase: 'crash' });
  await expect(driver.start(machine('d'), NEVER)).rejects.toMatchObject(failure('unreachable', /^Increase/));

  const Update = [0, 1, 2, 3, 99].map((state) => ({ id: `i${state}`, state }));
  answer({ Update, ConnectInfo: [{ internalAddress: '192.0.2.1:22', externalAddress: '2001:db8::1' }] });
  const addresses = ['192.0.2.1', '2001:db8::1'];
  expect(await driver.list(NEVER)).toEqual([
    { id: 'i0', name: null, state: 'pending' },
    { id: 'i1', name: null, state: 'running', addresses },
    { id: 'i2', name: null, state: 'stopping', message: 'the instance is being deleted' },
    { id: 'i99', name: null, state: 'running', addresses },
  ]);
  await expect(driver.start(REQUEST, NEVER)).rejects.toMatchObject(failure('shortage', /largest size, 4/));

  answer({ Update, Decrease: 'unknown instance' });
  await driver.stop({ id: 'i3', name: null }, NEVER);
  await expect(driver.stop({ id: 'i1', name: null }, NEVER)).rejects.toThrow('unknown instance');
  answer({ Update, Decrease: [{ ids: [] }] });
  await expect(driver.stop({ id: 'i1', name: null }, NEVER)).rejects.toThrow('did not accept');
  answer({ Update, Decrease: [{ ids: ['i1'] }] });
  await driver.stop({ id: 'i1', name: null }, NEVER);
  await driver.stop({ id: 'i1', name: null }, NEVER);
  expect(calls('Decrease')).toHaveLength(3);
  expect(await driver.list(NEVER)).toMatchObject([{}, { id: 'i1', state: 'stopping' }, {}, { id: 'i99' }]);
  answer({ Update: ['i0', 'i1'].map((id) => ({ id, state: 3 })) });
  expect(await driver.list(NEVER)).toMatchObject([{ id: 'i0', state: 'ended', message: 'the instance was deleted' }]);
  answer({ Update: [{ state: 1 }] });
  await expect(driver.list(NEVER)).rejects.toMatchObject(failure('unreachable', /without an id/));
  answer({ Update: 'the cloud is down' });
  await expect(driver.list(NEVER)).rejects.toThrow('the cloud is down');

  await driver.close?.();
  expect(calls('Shutdown')).toEqual([]);
  await waitUntil('the end of the plugin', () => (isAlive(started().pid) ? null : true));
  await expect(driver.list(NEVER)).rejects.toThrow('no longer manages');
});

it('keeps one plugin and an exact size through a slow increase, dry runs and a change of the settings', async () => {
  const folder = await programFolder();
  const { driver, another, calls } = open(folder, STAND_IN, {}, { credentialsVariable: 'CREDENTIALS' });
  const impatient = new AbortController();
  writeFileSync(join(folder, 'slow'), '');
  const abandoned = [driver.start(machine('sent'), impatient.signal)];
  expect(await driver.list(NEVER)).toEqual([]);
  await waitUntil('the increase', () => calls('Increase')[0] ?? null);
  abandoned.push(driver.start(machine('waiting'), impatient.signal));
  const starts = ['a', 'b', 'c'].map((name) => driver.start(machine(name), NEVER));
  impatient.abort();
  expect(await Promise.allSettled(abandoned)).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);

  const dryRuns = [another(), another({ credentialsSecret: 'OTHER' })] as const;
  expect(await dryRuns[0].check(REQUEST, NEVER)).toContain('reached the group');
  expect(await dryRuns[1].check(REQUEST, NEVER)).toContain('not checked');
  for (const dryRun of dryRuns) await dryRun.close?.();
  rmSync(join(folder, 'slow'));
  await Promise.all(starts);

  const edited = another();
  await driver.close?.();
  for (const name of ['sent', 'waiting']) await edited.start(again(name), NEVER);
  expect(await edited.list(NEVER)).toHaveLength(5);
  expect(calls('Increase')).toEqual(['{"count":1}', '{"count":3}', '{"count":1}']);
  expect(calls('Init')).toHaveLength(1);
});

it('repeats an increase only a minute after an error, and never if it had no answer', async () => {
  const { driver, answer, calls, clock } = open(await programFolder(), STAND_IN);
  for (const Increase of ['error', 'crash']) {
    answer({ Increase });
    await expect(driver.start(machine(Increase), NEVER)).rejects.toMatchObject({ kind: 'unreachable' });
  }
  answer({ Increase: [{ count: 1 }] });
  const repeat = () => Promise.allSettled(['error', 'crash', 'foreign'].map((one) => driver.start(again(one), NEVER)));
  const waits = { reason: { kind: 'unreachable' } };
  const givenUp = { reason: { kind: 'shortage' } };
  expect(await repeat()).toMatchObject([waits, waits, waits]);
  clock.now = 60_000;
  expect(await repeat()).toMatchObject([{ value: {} }, givenUp, givenUp]);
  expect(calls('Increase').slice(2)).toEqual(['{"count":1}']);
});

it('starts one worker over SSH, outside the login session, however often it is asked', async () => {
  const folder = await programFolder();
  const programs = { id: 'echo 1000', loginctl: '', 'systemd-run': 'for last; do :; done; exec "$last"' };
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\necho "$*" >>"$0.calls"\n${text}`, { mode: 0o700 });
  }
  const ssh = 'cd "$0"; echo "$@" >ssh; { cat; echo wait; } | PATH=$0:$PATH XDG_STATE_HOME=$0 sh -s';
  const command = ['sh', '-c', ssh, folder];
  const quorate = ['sh', '-c', 'echo "$(cat)" "$@" >>"$0/workers"', folder];
  const { driver, answer, read } = open(folder, STAND_IN, { start: 'ssh' }, { ssh: { command, quorate } });
  const login = { user: 'ci', privateKey: 'a2V5', port: 2222 };
  const start = () => driver.startWorker?.('i1', REQUEST, NEVER);
  answer({ ConnectInfo: [{ login, internalAddress: '192.0.2.1' }] });
  await start();
  await start();
  expect(read('workers')).toMatch(/^token-of-the-machine worker --name it's \$HOME --data data .*\n$/);
  expect(read('loginctl.calls')).toContain('enable-linger');
  expect(read('systemd-run.calls')).toMatch(/^--scope .* --user sh$/m);
  expect(read('ssh')).toMatch(/ -l ci -p 2222 -- 192.0.2.1 sh -s\n$/);

  answer({ ConnectInfo: [{ login, internalAddress: '-v' }] });
  await expect(start()).rejects.toThrow('no valid internal address');
  answer({ ConnectInfo: [{ login: { user: 'ci' }, internalAddress: '192.0.2.1' }] });
  await expect(start()).rejects.toThrow('no SSH key');
});

it.each([
  ['echo no credentials >&2', /ended at its start: no credentials$/],
  ['echo "1|5|unix|socket|grpc|"; sleep 60', /is not a fleeting plugin/],
])('refuses the plugin %s', async (script, text) => {
  const { driver } = open(await programFolder(), script);
  await expect(driver.list(NEVER)).rejects.toMatchObject(failure('refused', text));
});

it('refuses the group of another pool', async () => {
  const folder = await programFolder();
  expect(() => open(folder, '', {}, { pool: 'other' })).toThrow('belongs to the pool other');
});

it('limits the log of a plugin', async () => {
  const program = writePlugin(await programFolder(), `seq 1000 >&2; echo last >&2`);
  const lines: string[] = [];
  const logger = pino({}, { write: (line) => void lines.push(line) });
  await expect(startPluginProcess({ program, env: process.env, secrets: [], logger }, NEVER)).rejects.toThrow('last');
  expect(lines.filter((line) => line.includes('log of the plugin'))).toHaveLength(60);
});

it('ends the plugin and removes its private folder when the node is killed', async () => {
  const folder = await programFolder();
  const program = writePlugin(folder, `echo $$ $PLUGIN_UNIX_SOCKET_DIR >${folder}/started; ${HANDSHAKE}; sleep 100`);
  const source = join(import.meta.dirname, '../../../../node/pools/fleeting/plugin-process.ts');
  const launch = JSON.stringify({ program, env: { PATH: process.env['PATH'] }, secrets: [] });
  const script = `require(${JSON.stringify(source)}).startPluginProcess(${launch})`;
  const node = spawn(process.execPath, ['-e', script], { cwd: folder, stdio: 'ignore' });
  const started = await waitUntil('the plugin', () => readFileSync(join(folder, 'started'), 'utf8').trim() || null);
  const [pid = '', sockets = ''] = started.split(' ');
  expect(statSync(sockets).mode & 0o777).toBe(0o700);
  node.kill('SIGKILL');
  await waitUntil('its end', () => (isAlive(Number(pid)) ? null : true));
  expect(existsSync(sockets)).toBe(false);
});
