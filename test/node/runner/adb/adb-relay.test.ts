import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CLEAN_UP_SCRIPT } from '../../../../node/platform/android-clean-up.ts';
import { AdbConnection, adbMessage } from '../../../../node/platform/net/adb-connection.ts';
import { openAdbRelay } from '../../../../node/runner/adb/adb-relay.ts';
import { adbServerOf, connectOptions } from '../../../../node/runner/adb/adb-variables.ts';
import { listenOnServer } from '../../../../node/runner/adb/job-sockets.ts';
import { recordMappings } from '../../../../node/runner/adb/mapping-record.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import { type AdbServer, startAdbServer } from '../../../support/android/adb-server.ts';
import { FILE_PROGRAMS } from '../../../support/android/mock-device.ts';
import { randomJob, runs, silent, tempDataDir } from '../support.ts';

const job = { job: randomJob(), attempt: 1, spec: { command: [] }, timeoutMs: null, idleTimeoutMs: null, env: {} };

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
  const relay = openAdbRelay({ logger: silent }, { ...job, isolation, android }, recordFolder)!;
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
  adb.deviceSockets.set('localabstract:app', (socket, serial) => socket.end(`app of ${serial}`));
  const relay = relayTo({ a: adb, b: adb }, 'process');
  const port = await relay.forward('a', 'localabstract:app');
  const read = () => text(connect(port, '127.0.0.1'));
  expect(await read()).toBe('app of a');
  expect(await relay.ask(`host-serial:b:forward:norebind:tcp:${port};localabstract:app`)).toContain('cannot rebind');
  expect(await relay.ask('host:transport:b', `host:forward:tcp:${port};localabstract:app`)).toBe('OKAYOKAYOKAY');
  expect(await read()).toBe('app of b');
  expect(await relay.ask('host:list-forward')).toBe(okay(`b tcp:${port} localabstract:app\n`));
  expect(await relay.ask(`host-serial:b:killforward:tcp:${port}`)).toBe('OKAYOKAY');
  expect(await relay.ask('host:list-forward')).toBe(okay(''));
});

it('lets a job see, replace and remove only its own forwards', async () => {
  const adb = await serverWith('mine', 'other');
  adb.deviceSockets.set('tcp:1', (socket, serial) => socket.end(serial));
  const mine = relayTo({ mine: adb }, 'process');
  const other = relayTo({ other: adb }, 'process');
  const port = await other.forward('other', 'tcp:1');
  const own = await mine.forward('mine', 'tcp:1');
  expect(await mine.ask('host:list-forward')).toBe(okay(`mine tcp:${own} tcp:1\n`));
  expect(await mine.ask('host-serial:other:forward:tcp:0;tcp:1')).toContain("device 'other' not found");
  expect(await mine.ask(`host:forward:tcp:${port};tcp:1`)).toContain('Address already in use');
  expect(await mine.ask(`host:killforward:tcp:${port}`)).toContain('not found');
  expect(await mine.ask('host:killforward-all')).toBe('OKAYOKAY');
  expect(await mine.ask('host:list-forward')).toBe(okay(''));
  expect(await text(connect(port, '127.0.0.1'))).toBe('other');
});

it('removes all forwards and reverses of its devices when the job ends', async () => {
  const adb = await serverWith('mine', 'other');
  adb.deviceSockets.set('tcp:1', (socket) => socket.pipe(socket));
  const relay = relayTo({ mine: adb }, 'process');
  const client = new AdbConnection(connect(await relay.forward('mine', 'tcp:1'), '127.0.0.1'));
  await client.write('echo');
  expect(await client.read(4)).toBe('echo');
  await relay.ask('host:transport-any', 'reverse:forward:tcp:1;tcp:2');
  for (const serial of ['mine', 'other']) adb.forwards.change('forward:tcp:0;tcp:1', serial);

  await relay.close();
  await expect(client.read(1)).rejects.toThrow('closed');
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
  expect([...adb.forwards.bySource.keys()]).toEqual(['tcp:10', 'tcp:11']);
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

it('lets a plain process replace a forward that its device had before', async () => {
  const adb = await serverWith('mine');
  const earlier = relayTo({ mine: adb }, 'process');
  const port = await earlier.forward('mine', 'tcp:1');
  await earlier.close();
  adb.forwards.change(`forward:tcp:${port};tcp:1`, 'mine');
  expect(await relayTo({ mine: adb }, 'process').ask(`host:forward:tcp:${port};tcp:2`)).toMatch(/^OKAYOKAY/);
  expect(adb.forwards.list()).toBe('');
});

it('opens a port on the machine of the server, but not the port of another device', async () => {
  const adb = await serverWith('mine', 'other');
  const listen = (serial: string, port: number) =>
    listenOnServer(deviceAt(adb, serial), { port, relayPort: 0, serial, service: 'tcp:1' }, never);
  const listener = await listen('mine', 0);
  expect(adb.forwards.list()).toBe(`mine tcp:${listener.port} tcp:1\n`);
  await expect(listen('other', listener.port)).rejects.toThrow('cannot rebind');
  await listener.close();
  expect(adb.forwards.list()).toBe('');
});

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

it('limits the forwards and reverses of a job', async () => {
  const relay = relayTo({ mine: await serverWith('mine') }, 'process');
  for (const request of ['host:forward:tcp:0;tcp:1', 'reverse:forward:tcp:0;tcp:1']) {
    for (let count = 0; count < LIMITS.adbForwards; count++)
      expect(await relay.ask('host:transport-any', request)).toMatch(/^OKAYOKAYOKAY/);
    expect(await relay.ask('host:transport-any', request)).toContain('adbForwards');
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
  const relay = openAdbRelay({ logger: silent }, { ...job, spec: { command: [], ...spec }, isolation, android }, '');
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
  const relay = openAdbRelay({ logger: silent }, { ...job, isolation: 'sandbox', android }, '')!;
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
