import { appendFileSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { AdbConnection } from '../../../../node/platform/net/adb-connection.ts';
import { openAdbRelay } from '../../../../node/runner/adb/adb-relay.ts';
import { HeldDevices } from '../../../../node/runner/adb/held-devices.ts';
import { KeptDevices } from '../../../../node/worker/machine/kept-devices.ts';
import { startAdbServer } from '../../../support/android/adb-server.ts';
import { randomJob, silent, tempDataDir } from '../support.ts';

const REFUSAL = 'may still have apps or files of another project';
const LIST = 'find . ../local/tmp -mindepth 1 ! -name Android';

async function shell(port: number, script: string): Promise<string[]> {
  const connection = new AdbConnection(connect(port, '127.0.0.1'));
  await connection.request('host:transport-any');
  await connection.request(`shell:cd "$EXTERNAL_STORAGE" || exit; ${script}`);
  return (await text(connection.bytes.rest())).split('\n').slice(0, -1).toSorted();
}

async function sharedDevice() {
  const adb = await startAdbServer();
  onTestFinished(() => adb.close());
  const records = tempDataDir();
  const android = [{ kind: 'android', labels: {}, env: { ...adb.env, ANDROID_SERIAL: 'one' }, hardware: 'one' }];
  function start(project: string) {
    const job = { job: randomJob(), attempt: 1, timeoutMs: null, idleTimeoutMs: null, env: {}, android };
    const spec = { command: [], project };
    const relay = openAdbRelay(
      { logger: silent, heldDevices: new HeldDevices() },
      { ...job, spec, isolation: 'sandbox' },
      records,
    )!;
    const end = () => new Promise<void>((resolve) => relay.close(resolve));
    onTestFinished(end);
    return { run: (script: string) => shell(relay.assignment.adbPort!, script), end };
  }
  return {
    device: adb.plug('one'),
    start,
    /** What a node concludes about the device. */
    watch() {
      const kept = new KeptDevices({ set() {} }, { deviceRecords: records, recheckMs: 20 });
      onTestFinished(() => kept.stop());
      const keptFor = () => kept.projectOf(android[0]!);
      return { keptFor, follow: (...held: string[]) => kept.follow(android, held).then(keptFor) };
    },
    operator: (script: string) => shell(adb.port, script),
    damageRecord: () => appendFileSync(join(records, 'one.json'), ','),
    record: () => JSON.parse(readFileSync(join(records, 'one.json'), 'utf8')),
    async job(this: void, project: string, script: string) {
      const { run, end } = start(project);
      await using _ = { [Symbol.asyncDispose]: end };
      return await run(script);
    },
  };
}

it("removes a project's files for the next project, and keeps those of the operator", async () => {
  const { job, operator } = await sharedDevice();
  await operator('/bin/mkdir d; : >d/before');
  await job('shop', `/bin/mkdir -p e f/g; : >f/g/a >'d/*' >'d/before\nb' >"it's \xff" >.hidden >../local/tmp/t`);
  await job('shop', '/bin/ln -s d link; for n in $(/usr/bin/seq 60); do : >many-$n; done');
  await operator(': >e/between');
  expect(await job('shop', 'echo more >>f/g/a; cat f/g/a .hidden')).toEqual(['more']);
  await operator(': >after');
  expect(await job('bank', LIST)).toEqual(['./after', './d', './d/before', './e', './e/between']);
});

it('removes its apps, and refuses the next project until that succeeds', async () => {
  const { device, start, job } = await sharedDevice();
  device.packages.add('com.operator');
  const shop = start('shop');
  await shop.run(':');
  device.packages.add('com.shop');
  await shop.end();
  const pm = device.programs['pm']!;
  device.programs['pm'] = (call) => (call.args[0] === 'uninstall' ? 1 : pm(call));
  await expect(job('bank', ':')).rejects.toThrow(REFUSAL);
  device.programs['pm'] = pm;
  expect(await job('bank', 'pm list packages')).toEqual(['package:android', 'package:com.operator']);
});

it.each<[string, (shared: Awaited<ReturnType<typeof sharedDevice>>) => Promise<unknown>]>([
  ['the runner crashes', ({ start }) => start('shop').run('echo b >f')],
  ['a job renames it', ({ job, operator }) => operator('echo b >e').then(() => job('shop', '/bin/mv e f'))],
  [
    'an app of a job may have written it',
    async ({ device, start, operator }) => {
      const shop = start('shop');
      await shop.run(':');
      device.packages.add('com.shop');
      await shop.end();
      await operator('echo b >f');
    },
  ],
])('neither removes nor shows a file if %s', async (_, prepare) => {
  const shared = await sharedDevice();
  await prepare(shared);
  for (const round of [1, 2]) {
    await expect(shared.job('bank', ':'), `round ${round}`).rejects.toThrow(REFUSAL);
    expect(shared.record().unclear).toEqual([expect.stringMatching(/\/f$/)]);
    expect(await shared.job('shop', 'cat f')).toEqual(['b']);
  }
  await shared.operator('/bin/rm f');
  expect(await shared.job('bank', LIST)).toEqual([]);
});

it('refuses the next project for an unclear folder, and all for a damaged record', async () => {
  const { start, job, damageRecord } = await sharedDevice();
  await start('shop').run('/bin/mkdir secret');
  await expect(job('bank', ':')).rejects.toThrow(REFUSAL);
  damageRecord();
  await expect(job('shop', ':')).rejects.toThrow('one.json is invalid');
});

it('is kept from other projects after a crash, until the operator has removed what is left', async () => {
  const { start, job, operator, watch } = await sharedDevice();
  const { follow, keptFor } = watch();
  await job('bank', ': >removable');
  expect(await follow()).toBeNull();
  await start('shop').run(': >f');
  expect(await follow('one')).toBeNull();
  expect(await follow()).toBe('shop');
  await expect(job('bank', ':')).rejects.toThrow(REFUSAL);
  expect(await follow()).toBe('shop');
  await operator('/bin/rm f');
  await expect.poll(keptFor).toBeNull();
  expect(await follow()).toBeNull();
});

it('is kept from other projects once it could not be listed, until it can', async () => {
  const { device, job, watch } = await sharedDevice();
  const { follow, keptFor } = watch();
  await job('shop', ':');
  const pm = device.programs['pm']!;
  device.programs['pm'] = () => 0;
  await expect(job('bank', ':')).rejects.toThrow('cannot be listed');
  expect(await follow()).toBe('shop');
  device.programs['pm'] = pm;
  await expect.poll(keptFor).toBeNull();
});

it('hands over a device that a crash has left unchanged', async () => {
  const { start, job } = await sharedDevice();
  await start('shop').run(':');
  expect(await job('bank', LIST)).toEqual([]);
});

it('removes nothing after a job that began without a complete list', async () => {
  const { device, start, job, operator } = await sharedDevice();
  const pm = device.programs['pm']!;
  device.programs['pm'] = () => 0;
  const shop = start('shop');
  await shop.run(':');
  device.programs['pm'] = pm;
  await operator(': >photo');
  await shop.end();
  await expect(job('bank', ':')).rejects.toThrow(REFUSAL);
  expect(await operator(LIST)).toEqual(['./photo']);
});
