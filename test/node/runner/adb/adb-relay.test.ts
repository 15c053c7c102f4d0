import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CLEAN_UP_SCRIPT } from '../../../../node/platform/android-clean-up.ts';
import { AdbConnection, adbMessage } from '../../../../node/platform/net/adb-connection.ts';
import { openAdbRelay } from '../../../../node/runner/adb/adb-relay.ts';
import { adbServerOf, connectOptions } from '../../../../node/runner/adb/adb-variables.ts';
import { HeldDevices } from '../../../../node/runner/adb/held-devices.ts';
import { recordMappings } from '../../../../node/runner/adb/mapping-record.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import { type AdbServer, startAdbServer } from '../../../support/android/adb-server.ts';
import { FILE_PROGRAMS } from '../../../support/android/mock-device.ts';
import { randomJob, runs, silent, tempDataDir } from '../support.ts';

const job = { job: randomJob(), attempt: 1, spec: { command: [] }, timeoutMs: null, idleTimeoutMs: null, env: {} };

const dependencies = { logger: silent, heldDevices: new HeldDevices() };

/** The transport ids are 1, 2 and so on. */
async function serverWith(...serials: readonly string[]): Promise<AdbServer> {
  const adb = await startAdbServer();
  onTestFinished(() => adb.close());
  for (const serial of serials) adb.plug(serial);
  return adb;
}

function relayTo(
  held: Readonly<Record<string, Pick<AdbServer, 'env'>>>,
  isolation: Isolation = 'sandbox',
  recordFolder = tempDataDir(),
) {
  const android = Object.entries(held).map(([serial, { env }]) => ({
    kind: 'android',
    labels: {},
    env: { ...env, ANDROID_SERIAL: serial },
    hardware: serial,
  }));
  const relay = openAdbRelay(dependencies, { ...job, isolation, android }, recordFolder)!;
  if (isolation === 'process') relay.useNetwork('ofMachine', '');
  const close = () => new Promise<void>((resolve) => relay.close(resolve));
  onTestFinished(close);
  const dial = () => connect(relay.assignment.adbPort!, '127.0.0.1');
  return {
    close,
    dial,
    /** Sends all requests in one packet, and returns all answers. */
    async ask(...requests: readonly string[]): Promise<string> {
      const socket = dial();
      socket.write(requests.map(adbMessage).join(''));
      return String(await buffer(socket));
    },
    /** Returns the port that was chosen. */
    async forward(serial: string, service: string): Promise<number> {
      const answer = await this.ask(`host-serial:${serial}:forward:tcp:0;${service}`);
      expect(answer).toMatch(/^OKAYOKAY/);
      return Number(answer.slice('OKAYOKAY0005'.length));
    },
    async open(...requests: readonly string[]): Promise<AdbConnection> {
      const connection = new AdbConnection(dial());
      for (const request of requests) await connection.request(request);
      return connection;
    },
  };
}

function deviceAt({ env }: AdbServer, serial: string) {
  return { serial, hardware: serial, server: adbServerOf(env) };
}

const never = new AbortController().signal;
const okay = (message: string): string => `OKAY${adbMessage(message)}`;

it.each(['mine', '192.0.2.1:5555'])('leads every way to select a device to %s', async (serial) => {
  const relay = relayTo({ [serial]: await serverWith(`${serial}2`, serial) });
  const type = serial === 'mine' ? 'usb' : 'local';
  for (const prefix of ['host', `host-${type}`, `host-serial:${serial}`, 'host-transport-id:2']) {
    expect(await relay.ask(`${prefix}:get-serialno`)).toBe(okay(serial));
  }
  for (const way of ['-any', `-${type}`, `:${serial}`, '-id:2']) {
    expect(await relay.ask(`host:transport${way}`, 'host:get-serialno')).toBe(`OKAY${okay(serial)}`);
  }
  expect(await relay.ask('host:tport:any', 'shell:echo a')).toBe('OKAY\x02\0\0\0\0\0\0\0OKAYa\n');
  expect(await relay.ask('host:devices')).toBe(okay(`${serial}\tdevice\n`));
});

it.each([
  'host:kill',
  'host-serial:mine:kill',
  'host:connect:phone.invalid',
  'host:disconnect:',
  'host:pair:1:phone.invalid',
  'host:emulator:5555',
  'host:reconnect-offline',
  'host:track-devices-proto-text',
  'host:transport:other',
  'host:transport-id:1',
  'host:transport-id:0',
  'host:tport:serial:usb:1-1',
  'host:tport:serial:model:Pixel_8',
  'host-serial:mine:transport:other',
  'host-serial:mine:transport:other:features',
  'host-serial:other:reconnect',
  'host-transport-id:1:features',
  'host:forward:localfilesystem:a;tcp:2',
  'host:forward:tcp:phone.invalid:1;tcp:2',
  'host:forward:tcp:65536;tcp:2',
  'host:forward:tcp:0;tcpip:5555',
  'host:forward:tcp:0;host:kill',
  'host:killforward:localabstract:a',
  'reverse:forward:tcp:1;localfilesystem:a',
  'reverse:forward:tcp:1;localabstract:a',
  'reverse:forward:tcp:1;tcp:phone.invalid:2',
  'reverse:forward:tcp:1;tcp:2;tcp:3',
  'reverse:killforward:pin:tcp:2',
  'reverse:unknown',
  'tcpip:5555',
  'host:version\n',
  '',
])('refuses %j, also after the switch to a device', async (request) => {
  const adb = await serverWith('other', 'mine');
  const relay = relayTo({ mine: adb });
  expect(await relay.ask(request)).toMatch(/^FAIL.*(?:refuses|found)/);
  expect(await relay.ask('host:transport:mine', request)).toMatch(/^OKAYFAIL.*(?:refuses|found)/);
  expect(adb.requests.filter((sent) => sent !== 'host:devices-l')).toEqual(['host:transport:mine']);
});

it('follows transport ids through a restart of the server', async () => {
  const adb = await serverWith('other', 'mine');
  const relay = relayTo({ mine: adb });
  expect(await relay.ask('host-transport-id:2:get-serialno')).toBe(okay('mine'));
  adb.restart();
  expect(await relay.ask('host-transport-id:2:get-serialno')).toMatch(/^FAIL/);
  expect(await relay.ask('host-transport-id:2:wait-for-any-disconnect')).toBe('OKAYOKAY');
});

it('lists, tracks and awaits the devices of several servers', async () => {
  const first = await serverWith('a', 'b');
  const second = await serverWith('c');
  const relay = relayTo({ a: first, b: second });
  const tracker = await relay.open('host:track-devices');
  expect(await tracker.readMessage()).toBe('a\tdevice\n');
  const waiting = await relay.open('host-serial:b:wait-for-any-device');
  second.unplug('c');
  second.plug('b');
  expect(await tracker.readMessage()).toBe('a\tdevice\nb\tdevice\n');
  expect(await waiting.read(4)).toBe('OKAY');
  expect(await relay.ask('host:transport-any')).toContain('more than one device');
});

it('forwards a port to the selected device, and replaces it only if that is allowed', async () => {
  const adb = await serverWith('a', 'b');
  const relay = relayTo({ a: adb, b: adb }, 'process');
  const port = await relay.forward('a', 'localabstract:app');
  expect(adb.forwards.list()).toBe(`a tcp:${port} localabstract:app\n`);
  expect(await relay.ask(`host-serial:b:forward:norebind:tcp:${port};localabstract:app`)).toContain('cannot rebind');
  expect(await relay.ask('host:transport:b', `host:forward:tcp:${port};shell:cat`)).toBe('OKAYOKAYOKAY');
  expect(await relay.ask('host:list-forward')).toBe(okay(`b tcp:${port} shell:cat\n`));
  expect(await relay.ask(`host-serial:b:killforward:tcp:${port}`)).toBe('OKAYOKAY');
  expect(await relay.ask('host:list-forward')).toBe(okay(''));
});

it('does not let a job see, replace or remove the forwards of another running job', async () => {
  const adb = await serverWith('mine', 'other');
  const mine = relayTo({ mine: adb }, 'process');
  const other = relayTo({ other: adb }, 'process');
  const port = await other.forward('other', 'tcp:1');
  const own = await mine.forward('mine', 'tcp:1');
  expect(await mine.ask('host:list-forward')).toBe(okay(`mine tcp:${own} tcp:1\n`));
  expect(await mine.ask('host-serial:other:forward:tcp:0;tcp:1')).toContain("device 'other' not found");
  expect(await mine.ask(`host:forward:tcp:${port};tcp:1`)).toContain('Address already in use');
  expect(await mine.ask(`host:killforward:tcp:${port}`)).toContain('not found');
  expect(await mine.ask('host:killforward-all')).toBe('OKAYOKAY');
  expect(adb.forwards.list()).toBe(`other tcp:${port} tcp:1\n`);
});

describe('what a plain process leaves', () => {
  const FORWARD = 'mine tcp:6100 tcp:7100\n';

  async function afterPlainProcess() {
    const adb = await serverWith('mine', 'other');
    const folder = tempDataDir();
    const next = (serial: string, isolation: Isolation = 'process') => relayTo({ [serial]: adb }, isolation, folder);
    const first = next('mine');
    await first.ask('host:forward:tcp:6100;tcp:7100');
    await first.ask('host:transport-any', 'reverse:forward:tcp:80;tcp:8080');
    await first.close();
    return { adb, next };
  }

  it.each(['process', 'sandbox'] as const)('stays, but its reverses only until the next %s', async (isolation) => {
    const { adb, next } = await afterPlainProcess();
    expect(adb.reversesOf('mine').list()).toBe('UsbFfs tcp:80 tcp:8080\n');
    adb.reversesOf('mine').change('forward:tcp:81;tcp:8081', 'operator');
    const second = next('mine', isolation);
    await second.ask('host:transport-any', 'shell:true');
    expect(adb.reversesOf('mine').list()).toBe('operator tcp:81 tcp:8081\n');
    await second.close();
    expect(await next('mine').ask('host:list-forward')).toBe(okay(FORWARD));
  });

  it.each(['mine', 'other'])(
    'does not keep the port from the next job on %s, even with --no-rebind',
    async (serial) => {
      const { adb, next } = await afterPlainProcess();
      const second = next(serial);
      const request = 'host:forward:norebind:tcp:6100;tcp:7100';
      expect(await second.ask(request)).toBe(`OKAY${okay('6100')}`);
      expect(await second.ask(request)).toContain('cannot rebind');
      await second.close();
      expect(await next(serial).ask(request)).toMatch(/^OKAYOKAY/);
      expect(adb.forwards.list()).toBe(`${serial} tcp:6100 tcp:7100\n`);
    },
  );

  it('is replaced without --no-rebind, although a running job has found it in the list', async () => {
    const { next } = await afterPlainProcess();
    await next('mine').ask('host:list-forward');
    expect(await next('other').ask('host:forward:tcp:6100;tcp:7100')).toMatch(/^OKAYOKAY/);
  });

  it('stays with a running job that has found it in the list', async () => {
    const { next } = await afterPlainProcess();
    expect(await next('mine').ask('host:list-forward')).toBe(okay(FORWARD));
    expect(await next('other').ask('host:forward:norebind:tcp:6100;tcp:7100')).toContain('cannot rebind');
  });

  it('belongs to a running job that has made the same forward again', async () => {
    const { next } = await afterPlainProcess();
    await next('mine').ask('host:forward:tcp:6100;tcp:7100');
    expect(await next('other').ask('host:forward:tcp:6100;tcp:7100')).toContain('Address already in use');
  });

  it('can be removed by a later job, whose --remove-all spares the operator', async () => {
    const { adb, next } = await afterPlainProcess();
    for (const from of ['tcp:10', 'tcp:11']) adb.forwards.change(`forward:${from};tcp:2`, 'mine');
    const second = next('mine');
    await second.ask('host:killforward-all');
    await second.ask('host:killforward:tcp:10');
    expect(adb.forwards.list()).toBe('mine tcp:11 tcp:2\n');
  });

  it('is limited once another job has ended, at the cost of the ports that adb has chosen', async () => {
    const { adb, next } = await afterPlainProcess();
    const second = next('mine');
    for (let count = 0; count < LIMITS.adbLeftForwards; count++) await second.forward('mine', 'tcp:1');
    await second.close();
    expect(adb.forwards.bySource.size).toBe(LIMITS.adbLeftForwards + 1);
    const third = next('mine');
    await third.ask('host:transport-any', 'shell:true');
    await third.close();
    expect(adb.forwards.bySource.size).toBe(LIMITS.adbLeftForwards);
    expect(adb.forwards.list()).toContain(FORWARD);
  });
});

it('removes the forwards and reverses that its devices get during an isolated job', async () => {
  const adb = await serverWith('mine', 'other');
  const relay = relayTo({ mine: adb });
  await relay.ask('host:transport-any', 'shell:true');
  adb.reversesOf('mine').change('forward:tcp:1;tcp:2', 'UsbFfs');
  for (const serial of ['mine', 'other']) adb.forwards.change('forward:tcp:0;tcp:1', serial);

  await relay.close();
  expect(adb.forwards.list()).toBe('other tcp:40002 tcp:1\n');
  expect(adb.reversesOf('mine')).toMatchObject({ bySource: new Map(), notedTargets: new Map() });
});

it.each(['process', 'sandbox'] as const)('removes what a crashed holder has left, once: %s', async (isolation) => {
  const adb = await serverWith('mine', 'other');
  const folder = tempDataDir();
  await recordMappings(deviceAt(adb, 'mine'), folder, never);
  for (const serial of ['mine', 'other']) adb.forwards.change('forward:tcp:0;tcp:1', serial);
  adb.reversesOf('mine').change('forward:tcp:1;tcp:2', 'UsbFfs');
  const next = relayTo({ mine: adb }, isolation, folder);
  await Promise.all([1, 2].map(() => next.ask('host:transport-any', 'shell:true')));
  expect(adb.forwards.list()).toBe('other tcp:40002 tcp:1\n');
  expect(adb.requests.filter((sent) => /^(?:reverse:kill|shell:true)/.test(sent))).toEqual([
    'reverse:killforward:tcp:1',
    'reverse:killforward-all',
    'shell:true',
    'shell:true',
  ]);
});

it('leaves a plain process the forwards that its tools have made on the server', async () => {
  const adb = await serverWith('mine');
  const relay = relayTo({ mine: adb }, 'process');
  await expect.poll(() => adb.requests).toContain('reverse:list-forward');
  adb.forwards.change('forward:tcp:1;tcp:2', 'mine');
  await relay.ask('host:transport-any', 'shell:true');
  expect(adb.forwards.list()).toBe('mine tcp:1 tcp:2\n');
});

it.each(['process', 'sandbox'] as const)('keeps the forwards and reverses of the operator: %s', async (isolation) => {
  const adb = await serverWith('mine');
  const folder = tempDataDir();
  const addBoth = (from: string) => {
    adb.forwards.change(`forward:${from};tcp:2`, 'mine');
    adb.reversesOf('mine').change(`forward:${from};tcp:2`, 'UsbFfs');
  };
  for (const ofOperator of ['tcp:10', 'tcp:11']) {
    addBoth(ofOperator);
    const relay = relayTo({ mine: adb }, isolation, folder);
    await relay.ask('host:transport-any', 'shell:true');
    addBoth('tcp:20');
    await relay.close();
  }
  await relayTo({ mine: adb }, isolation, folder).ask('host:transport-any', 'shell:true');
  expect([...adb.forwards.bySource.keys()].filter((from) => from !== 'tcp:20')).toEqual(['tcp:10', 'tcp:11']);
  expect([...adb.reversesOf('mine').bySource.keys()]).toEqual(['tcp:10', 'tcp:11']);
});

it.each(['host:list-forward', 'reverse:list-forward'])('uses a device, without reverses, if %s hangs', async (list) => {
  const adb = await serverWith('mine');
  adb.ignored.add(list);
  // Fake timers do not affect these signals.
  const deadlines = new Map<number, AbortController>();
  const timeout = vi
    .spyOn(AbortSignal, 'timeout')
    .mockImplementation((ms) => deadlines.getOrInsert(ms, new AbortController()).signal);
  onTestFinished(() => timeout.mockRestore());
  const relay = relayTo({ mine: adb }, 'process');
  await expect.poll(() => adb.requests).toContain(list);
  timeout.mockRestore();
  deadlines.get(Math.min(...deadlines.keys()))?.abort();

  expect(await relay.ask('host:transport-any', 'shell:echo a')).toBe('OKAYOKAYa\n');
  expect(await relay.ask('host:transport-any', 'reverse:forward:tcp:1;tcp:2')).toContain('so it gets none');
  expect(adb.reversesOf('mine').list()).toBe('');
});

it.each(['mine', 'other'])(
  "lets a plain process replace an operator's forward to %s, but not with --no-rebind",
  async (serial) => {
    const adb = await serverWith('mine', 'other');
    adb.forwards.change('forward:tcp:6100;tcp:1', serial);
    const relay = relayTo({ mine: adb }, 'process');
    expect(await relay.ask('host:forward:norebind:tcp:6100;tcp:2')).toContain('cannot rebind');
    expect(await relay.ask('host:forward:tcp:6100;tcp:2')).toMatch(/^OKAYOKAY/);
    expect(adb.forwards.list()).toBe('mine tcp:6100 tcp:2\n');
  },
);

it('changes reverses so that no connection can abort the server', async () => {
  const adb = await serverWith('mine');
  await using mock = createServer((socket) => socket.end('the mock'));
  await once(mock.listen(0, '127.0.0.1'), 'listening');
  const target = `tcp:${(mock.address() as AddressInfo).port}`;
  const relay = relayTo({ mine: adb }, 'process');
  const reverse = (command: string) => relay.ask('host:transport-any', `reverse:${command}`);
  const reverses = adb.reversesOf('mine');

  expect(await reverse(`forward:tcp:0;${target}`)).toBe(`OKAYOKAY${okay('40001')}`);
  await reverse('forward:tcp:0;tcp:2');
  expect(await reverse('forward:norebind:tcp:40002;tcp:3')).toContain('cannot rebind');
  expect(await reverse('forward:tcp:40002;tcp:4')).toBe('OKAYOKAYOKAY');
  expect(await reverse('killforward:tcp:40002')).toBe('OKAYOKAYOKAY');
  expect(await reverse('list-forward')).toBe(`OKAY${okay(`UsbFfs tcp:40001 ${target}\n`)}`);
  expect(await text(reverses.connect('tcp:40001'))).toBe('the mock');
  expect(await reverse('killforward-all')).toBe('OKAYOKAYOKAY');
  await reverse('forward:tcp:1;tcp:5');
  expect([...reverses.notedTargets.keys()].filter((source) => source.startsWith('pin:'))).toEqual(['pin:tcp:5']);
  await relay.close();
  expect(reverses.couldAbortServer).toBe(false);
});

it('does not limit the forwards and reverses of a plain process', async () => {
  const relay = relayTo({ mine: await serverWith('mine') }, 'process');
  for (const request of ['host:forward:tcp:0;tcp:1', 'reverse:forward:tcp:0;tcp:1']) {
    for (let count = 0; count <= LIMITS.adbForwards; count++)
      expect(await relay.ask('host:transport-any', request)).toMatch(/^OKAYOKAYOKAY/);
  }
});

it.each([
  ['process', {}, {}, false],
  ['sandbox', {}, {}, true],
  ['sandbox', { ANDROID_SERIAL: '127.0.0.1:1' }, {}, true],
  ['sandbox', { ANDROID_SERIAL: 'phone.invalid:1' }, {}, false],
  ['sandbox', { ANDROID_SERIAL: 'phone.invalid:1' }, { network: 'none' }, true],
  ['sandbox', { ANDROID_SERIAL: 'phone.invalid:1', ADB_SERVER_SOCKET: 'tcp:1' }, {}, true],
  ['image', { ADB_SERVER_SOCKET: 'tcp:lab.invalid:1' }, {}, false],
  ['image', {}, { env: { ANDROID_ADB_SERVER_ADDRESS: 'lab.invalid' } }, false],
] as const)('relays a declared device only if it is out of reach: %s, %j, %j', (isolation, env, spec, isRelayed) => {
  const android = [{ kind: 'android', labels: {}, env: { ANDROID_SERIAL: 'mine', ...env } }];
  const relay = openAdbRelay(dependencies, { ...job, spec: { command: [], ...spec }, isolation, android }, '');
  relay?.close();
  expect(relay !== null).toBe(isRelayed);
});

it('gives a job its device only after the apps of an earlier run are gone, and leaves its own alone', async () => {
  const adb = await serverWith();
  const device = adb.plug('mine', { programs: FILE_PROGRAMS });
  const relay = relayTo({ mine: adb });
  const ask = () => relay.ask('host:transport-any', 'shell:pm grant');
  device.files.set(CLEAN_UP_SCRIPT, Buffer.from('exit'));
  expect(await ask()).toContain('cannot be removed');
  expect(await relay.ask('host:transport-any', 'reboot:')).not.toContain('cannot be removed');
  device.files.set(CLEAN_UP_SCRIPT, Buffer.from('pm uninstall app'));
  await ask().then(ask);
  expect(device.calls.flatMap(([name, verb]) => (name === 'pm' ? verb : []))).toEqual([
    'uninstall',
    'list',
    'grant',
    'grant',
  ]);
});

it('gives an isolated job no shell on a declared emulator', async () => {
  const { env } = await serverWith('emulator-5554');
  const android = [{ kind: 'android', labels: {}, env: { ...env, ANDROID_SERIAL: 'emulator-5554' } }];
  const relay = openAdbRelay(dependencies, { ...job, isolation: 'sandbox', android }, '')!;
  onTestFinished(() => relay.close());
  const connection = new AdbConnection(connect(relay.assignment.adbPort!, '127.0.0.1'));
  await connection.request('host:transport-any');
  await expect(connection.request('shell:true')).rejects.toThrow('10.0.2.2');
});

it.each(['the job', 'the relay'])('ends a command on the device when %s closes', async (who) => {
  const adb = await serverWith('mine');
  const relay = relayTo({ mine: adb });
  const shell = await relay.open('host:transport-any', 'shell:printf "%10d" $$; exec sleep 600');
  const pid = Number(await shell.read(10));
  if (who === 'the job') shell.socket.destroy();
  else await relay.close();
  await expect.poll(() => runs(pid)).toBe(false);
});

it('sends a long command only to a device that accepts it', async () => {
  const adb = await serverWith('new');
  adb.plug('old', { features: [] });
  const relay = relayTo({ new: adb, old: adb });
  const command = 'shell:echo a'.padEnd(4096);
  expect(await relay.ask('host:transport:new', command)).toBe('OKAYOKAYa\n');
  expect(await relay.ask('host:transport:old', command)).toContain('too long');
});

it('limits the connections of a job', async () => {
  const relay = relayTo({ mine: await serverWith('mine') });
  await Promise.all(Array.from({ length: 64 }, () => relay.open('host:track-devices')));
  await once(relay.dial().resume(), 'close');
});

it('says which server it cannot reach', async () => {
  const relay = relayTo({ mine: { env: { ADB_SERVER_SOCKET: 'nonsense' } } });
  expect(await relay.ask('host:version')).toMatch(/^FAIL....cannot connect to daemon at nonsense/);
});

it.each([
  [{}, { host: '127.0.0.1', port: 5037 }],
  [
    { ANDROID_ADB_SERVER_ADDRESS: 'lab', ANDROID_ADB_SERVER_PORT: '1' },
    { host: 'lab', port: 1 },
  ],
  [
    { ADB_SERVER_SOCKET: 'tcp:2', ANDROID_ADB_SERVER_PORT: '1' },
    { host: '127.0.0.1', port: 2 },
  ],
  [{ ADB_SERVER_SOCKET: 'tcp:[::1]:2' }, { host: '::1', port: 2 }],
  [{ ADB_SERVER_SOCKET: 'localfilesystem:/run/adb' }, { path: '/run/adb' }],
])('finds the server of a device with %j', (env, options) => {
  expect(connectOptions(adbServerOf(env))).toEqual(options);
});
