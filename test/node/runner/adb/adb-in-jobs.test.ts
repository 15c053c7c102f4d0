import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { AdbConnection } from '../../../../node/platform/net/adb-connection.ts';
import type { Assignment } from '../../../../node/runner/protocol/ports.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import { startAdbServer } from '../../../support/android/adb-server.ts';
import { copyPrograms } from '../../../support/host-system.ts';
import { needs } from '../../../support/needs/needs.ts';
import { USER } from '../../../support/user-without-root.ts';
import { ExecClient } from '../exec/exec-client.ts';
import { hostSystem, imageOf } from '../isolation/host-image.ts';
import { startRunnerOfUser } from '../isolation/start-runner-of-user.ts';
import { useSharedNode } from '../support.ts';

const APK_BYTES = 3_000_000;
const USE_DEVICE = `export HOME=$QUORATE_OUTPUTS; cd
adb wait-for-device
adb devices
echo é | adb shell 'cat; echo ü; exit 3' || echo "status $?"
perl -e 'print chr $_ % 251 for 1..${APK_BYTES}' >app.apk
{ adb install app.apk; adb push app.apk /data/a; adb pull /data/a back; } >&2
cmp app.apk back
adb logcat -d
adb kill-server >&2 || true
adb -s other get-state 2>&1 || true
perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(substr $ENV{QUORATE_URL}, 7); print $s "GET / HTTP/1.0\\r\\n\\r\\n"; print((<$s>)[-1])'`;

/** The mock server answers once. */
const USE_PORTS = `export HOME=$QUORATE_OUTPUTS
adb forward tcp:$FORWARD localabstract:app
adb forward --list
perl -MIO::Socket::INET -e 'print readline IO::Socket::INET->new("127.0.0.1:$ENV{FORWARD}")'
adb reverse tcp:80 tcp:$MOCK
adb reverse localabstract:api tcp:$MOCK
adb reverse --remove localabstract:api
adb reverse --list
perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{MOCK}", Listen => 1);
  $| = 1; print "listening\\n"; $c = $s->accept; print $c "the job got ", scalar <$c>'
exec sleep 600`;

/** Each loop prints how many mappings were accepted. */
const CHANGE_PORTS = `export HOME=$QUORATE_OUTPUTS
adb forward tcp:6100 tcp:1 >&2
adb forward --no-rebind tcp:6100 tcp:3 || echo refused
adb forward tcp:6100 tcp:2
adb forward tcp:6101 tcp:2 >&2
adb forward --remove tcp:6101
adb forward --list
adb forward --remove-all
for kind in forward reverse; do
  count=0
  while [ $count -lt 40 ] && adb $kind tcp:0 tcp:1 >&2; do count=$((count + 1)); done
  echo $count
done`;

async function listenOnMachine() {
  const server = createServer((_, response) => response.end('the machine'));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return String((server.address() as AddressInfo).port);
}

async function twoDevices() {
  const adb = await startAdbServer();
  onTestFinished(() => adb.close());
  adb.plug('other');
  const among = [{ kind: 'android', labels: {}, env: { ...adb.env, ANDROID_SERIAL: 'mine' }, hardware: 'mine' }];
  return { adb, mine: adb.plug('mine'), devices: [{ kind: 'android', count: 1, among }] };
}

describe.each(['with', 'without'])('adb in a job of a node %s root', needs('containers', 'adb'), (root) => {
  const node = useSharedNode({}, (dataDir) => (root === 'with' ? undefined : startRunnerOfUser(dataDir)));
  const system = needs('containers', 'adb').skip ? '' : hostSystem(root === 'with' ? 0 : USER.uid);
  beforeAll(() => copyPrograms(['/usr/bin/adb', '/usr/bin/cmp'], system));
  const within = (isolation: Isolation): Partial<Assignment> => ({
    isolation,
    ...(isolation === 'image' && { images: { job: imageOf(system), services: [] } }),
  });

  test.each([
    ['process', 'outgoing'],
    ['sandbox', 'outgoing'],
    ['sandbox', 'none'],
    ['image', 'outgoing'],
    ['image', 'none'],
  ] as const)('reaches its own device and the API: %s, network %s', async (isolation, network) => {
    const { adb, mine, devices } = await twoDevices();
    await using api = createServer((_, response) => response.end('the API'));
    await once(api.listen(0, '127.0.0.1'), 'listening');
    const env = { QUORATE_URL: `http://127.0.0.1:${(api.address() as AddressInfo).port}` };
    const command = ['sh', '-ec', 'adb get-serialno; exec sleep 600'];
    const key = node().start({ command, network, env: adb.env }, { ...within(isolation), env, devices });
    await expect.poll(() => node().output(key) + node().output(key, 'stderr')).toBe('mine\n');

    const exec = new ExecClient(
      node().supervisor.openExec({ key, command: ['sh', '-ec', USE_DEVICE], terminal: null }),
    );
    exec.send({ kind: 'endOfInput' });
    await exec.end();
    node().supervisor.stop(key, 'cancelled', 0);
    await node().ended(key);
    expect(exec.text(), exec.text('stderr')).toBe(`List of devices attached
mine\tdevice

é
ü
status 3
--------- beginning of main
error: device 'other' not found
the API`);
    expect(mine.installs[0]?.apks[0]?.length).toBe(APK_BYTES);
    expect(adb.requests.filter((sent) => /kill$|other/.test(sent))).toEqual([]);
  });

  test.each([
    ['sandbox', 'none'],
    ['image', 'outgoing'],
  ] as const)('has forwards and reverses only in its own network: %s, network %s', async (isolation, network) => {
    const { adb, devices } = await twoDevices();
    adb.deviceSockets.set('localabstract:app', (socket, serial) => socket.end(`the app on ${serial}\n`));
    // Other servers have these ports on the machine.
    const env = { FORWARD: await listenOnMachine(), MOCK: await listenOnMachine() };
    const key = node().start({ command: ['sh', '-ec', USE_PORTS], network, env }, { ...within(isolation), devices });
    await expect.poll(() => node().output(key) + node().output(key, 'stderr')).toBe(`${env.FORWARD}
mine tcp:${env.FORWARD} localabstract:app

the app on mine
80
UsbFfs tcp:80 tcp:${env.MOCK}

listening
`);
    const reverses = adb.reversesOf('mine');
    const app = reverses.connect('tcp:80');
    app.write('a request\n');
    expect(await text(app)).toBe('the job got a request\n');
    expect(adb.forwards.list()).toBe('');
    const target = reverses.bySource.get('tcp:80')!.to.replace('localabstract:', '\0');

    node().supervisor.stop(key, 'cancelled', 0);
    await node().ended(key);
    expect(reverses).toMatchObject({ bySource: new Map(), couldAbortServer: false });
    await expect(once(connect(target), 'connect')).rejects.toThrow('ECONNREFUSED');
  });

  test('replaces, removes and limits its forwards and reverses in a sandbox', async () => {
    const { devices } = await twoDevices();
    const key = node().start({ command: ['sh', '-ec', CHANGE_PORTS] }, { isolation: 'sandbox', devices });
    await node().ended(key);
    expect(node().output(key)).toBe('refused\nmine tcp:6100 tcp:2\n\n32\n32\n');
  });

  test('shares its network with no earlier or later job', async () => {
    const { devices } = await twoDevices();
    // Only the relay listens. The pause is longer than that before a network is used again.
    const command = ['sh', '-c', 'sleep 0.15; grep -q " 0A " /proc/net/tcp /proc/net/tcp6'];
    for (const more of [{}, {}, { devices }, { devices }, {}]) {
      const { end } = await node().run({ command, network: 'none' }, { isolation: 'sandbox', ...more });
      expect(end.exitCode).toBe('devices' in more ? 0 : 1);
    }
  });

  test('does not start in a sandbox with an exposed device', async () => {
    const request = (await twoDevices()).devices[0]!;
    const devices = [{ ...request, among: [{ ...request.among[0]!, exposure: 'open' }] }];
    const { end } = await node().run({ command: ['true'] }, { isolation: 'sandbox', devices });
    expect(end).toMatchObject({ outcome: 'lost', reason: expect.stringContaining('keep-teams-apart') });
  });

  test('loses its connections with the attempt', async () => {
    const { devices } = await twoDevices();
    const key = node().start({ command: ['sh', '-c', 'echo $ANDROID_ADB_SERVER_PORT; exec sleep 600'] }, { devices });
    await expect.poll(() => node().output(key)).toMatch(/^\d+\n/);
    const connection = new AdbConnection(connect(Number(node().output(key)), '127.0.0.1'));
    await connection.request('host:transport-any');
    node().supervisor.stop(key, 'cancelled', 0);
    await expect(connection.read(1)).rejects.toThrow('closed');
  });
});
