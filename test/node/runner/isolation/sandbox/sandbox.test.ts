import { spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../../../node/platform/attempts/attempt-layout.ts';
import { enterSandbox } from '../../../../../node/runner/isolation/sandbox/sandbox-commands.ts';
import type { JobAccount } from '../../../../../node/runner/isolation/users/job-account.ts';
import { DEFAULT_PATH } from '../../../../../node/runner/launch/job-environment.ts';
import type { Assignment } from '../../../../../node/runner/protocol/ports.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { asUserWithoutRoot, USER } from '../../../../support/user-without-root.ts';
import { ExecClient } from '../../exec/exec-client.ts';
import { expectOwnPorts } from '../../exec/expect-own-ports.ts';
import { connectNode, type ConnectedNode, pidIn, tempDataDir, until, useSharedNode } from '../../support.ts';
import { LOOPBACK_PROBE } from '../network/loopback-probe.ts';

const RUNNER = join(import.meta.dirname, '../../../../../node/runner/main.ts');
/** Where a test replaces folders of the machine, except for one that has the checkout or Node. */
const SHARED = ['/usr/local/etc', '/opt'].filter(
  (path) => ![RUNNER, process.execPath].some((own) => own.startsWith(path)),
);

describe('a job in a sandbox', needs('sandboxes'), () => {
  const shared = useSharedNode({ graceMs: 60_000 });

  beforeAll(async () => {
    expect(await shared().offered).toContain('sandbox');
  });

  async function run(spec: Partial<Assignment['spec']>, more: Partial<Assignment> = {}) {
    const node = shared();
    const key = node.start({ command: [], ...spec }, { isolation: 'sandbox', ...more });
    const { end } = await node.ended(key);
    const lines = node.output(key).trimEnd().split('\n');
    return { ...node.layout(key), end, lines, stderr: node.output(key, 'stderr') };
  }

  const script = (text: string, ...more: readonly string[]) => ({ command: ['sh', '-c', text, ...more] });

  test("does not reach the machine's loopback interface through its outer one", async () => {
    await using service = createSocket('udp4');
    await once(service.bind(0, '127.0.0.1'), 'listening');
    const { port } = service.address();
    const first = once(service, 'message');
    const { end, stderr } = await run({ command: ['perl', '-e', LOOPBACK_PROBE, String(port)] });
    expect(end.outcome).toBe('succeeded');
    expect(stderr).toBe('');
    service.send('from the machine', port, '127.0.0.1');
    expect(String((await first)[0])).toBe('from the machine');
  });

  test('uses Reno with an old pasta, through which uploads stall with BBR', async () => {
    const setting = '/proc/sys/net/ipv4/tcp_congestion_control';
    const ofMachine = readFileSync(setting, 'utf8').trim();
    const isOld = !spawnSync('pasta', ['--help']).output.join('').includes('--map-host-loopback');
    expect((await run({ command: ['cat', setting] })).lines).toEqual([isOld ? 'reno' : ofMachine]);
    expect(readFileSync(setting, 'utf8').trim()).toBe(ofMachine);
  });

  test('sees neither the data of the node nor the files and processes of other jobs', async () => {
    const node = shared();
    const other = node.start(script('echo $$ > $QUORATE_OUTPUTS/pid; echo secret > file; exec sleep 100'));
    const { work, outputs } = node.layout(other);
    const pid = await pidIn(join(outputs, 'pid'));
    const look =
      'for path; do test -e "$path" && echo "$path"; done; cat /proc/[0-9]*/environ | tr "\\0" "\\n" | grep JOB_ID';
    const paths = [
      node.dataDir,
      join(node.dataDir, 'runner/runner.json'),
      `${work}/file`,
      `/proc/${pid}`,
      '/root',
      '/home',
      '/run/user',
    ];
    const { lines, root } = await run(script(look, 'sh', ...paths));
    node.supervisor.stop(other, 'lost');
    expect(new Set(lines)).toEqual(new Set([`QUORATE_JOB_ID=${root.slice(-38, -2)}`]));
  });

  test('changes nothing but its folders and its own memory', async () => {
    const write =
      'for path in /usr/x /etc/x /x /dev/x /var/x /quorate/x /tmp/x /dev/shm/x x $QUORATE_OUTPUTS/x; do (echo > $path) && echo $path; done; grep -c NoNewPrivs:.1 /proc/self/status; grep Cap /proc/self/status';
    const { lines, stderr, work, outputs } = await run(script(write));
    const none = ['Inh', 'Prm', 'Eff', 'Bnd', 'Amb'].map((set) => `Cap${set}:\t0000000000000000`);
    expect(lines).toEqual(['/tmp/x', '/dev/shm/x', 'x', '/quorate/outputs/x', '1', ...none]);
    expect(stderr.match(/Read-only|Permission denied/g)).toHaveLength(6);
    expect(existsSync(join(work, 'x'))).toBe(true);
    expect(existsSync(join(outputs, 'x'))).toBe(true);
  });

  test('finds its files, variables and standard streams as outside', async () => {
    const inputs = join(shared().dataDir, 'inputs');
    mkdirSync(join(inputs, 'folder'), { recursive: true });
    writeFileSync(join(inputs, 'folder/in'), 'input\n', { mode: 0o400 });
    const odd = 'grep -z odd /proc/$$/environ | tr "\\0" "\\n"';
    const text = `cd ..; pwd; echo "$ODD"; ${odd}; cat folder/in /dev/stdin; echo new > folder/new; echo error > /dev/stderr; exit 3`;
    const spec = {
      ...script(text),
      inputs: {},
      workdir: 'sub',
      stdin: 'from stdin',
      env: { "it's \\ odd": '$HOME "x" \\n', ODD: "a'b\nc" },
    };
    const { end, lines, stderr, work } = await run(spec, { inputs });
    expect(end.exitCode).toBe(3);
    expect(end.signal).toBeNull();
    expect(end.reason).toBeNull();
    expect(stderr).toBe('error\n');
    expect(lines).toEqual(['/quorate/work', "a'b", 'c', `it's \\ odd=$HOME "x" \\n`, 'input', 'from stdin']);
    expect(readFileSync(join(work, 'folder/new'), 'utf8')).toBe('new\n');
  });

  test('gets variables that would change the programs which start it', async () => {
    const { end, lines } = await run({ command: ['true'], env: { LD_TRACE_LOADED_OBJECTS: '1' } });
    expect(end.exitCode).toBe(0);
    expect(end.reason).toBeNull();
    expect(lines.join()).toContain('libc.');
  });

  test('can end by itself after TERM, and its end is that of its program', async () => {
    const node = shared();
    const trap = 'trap "echo ending; exit 7" TERM; echo > $QUORATE_OUTPUTS/ready; while :; do sleep 0.01; done';
    const key = node.start(script(trap), { isolation: 'sandbox' });
    await until(() => existsSync(join(node.layout(key).outputs, 'ready')));
    node.supervisor.stop(key, 'cancelled');
    const { end } = await node.ended(key);
    expect(end.outcome).toBe('cancelled');
    expect(end.exitCode).toBe(7);
    expect(node.output(key)).toBe('ending\n');
    const killed = await run(script('kill -KILL $$'));
    expect(killed.end.exitCode).toBeNull();
    expect(killed.end.signal).toBe('SIGKILL');
    expect(await run({ command: ['no-such-program'] })).toMatchObject({
      end: { exitCode: 127, reason: 'command not found: no-such-program' },
    });
  });

  test('lets others enter it, with its own privileges', () => expectSameInside(shared()));

  test('lets clients connect to its own ports', () => expectPortsInside(shared()));

  test('sees a further folder, read-only, only if its node adds it', async () => {
    const tools = tempDataDir();
    chmodSync(tools, 0o777);
    writeFileSync(`${tools}/tool`, '#!/bin/sh\necho works; touch "$0.changed"\n', { mode: 0o755 });
    const spec = { command: [`${tools}/tool`] };
    const without = await run(spec);
    const added = await run(spec, { sandboxPaths: [tools] });
    expect(without.end).toMatchObject({ exitCode: 127, reason: expect.stringContaining('needs --sandbox-path') });
    expect(added.lines).toEqual(['works']);
    expect(added.stderr).toEqual(expect.stringContaining('Read-only'));
  });

  test('of a node without root reads none of its private files, and lets others enter it', needs('root'), async () => {
    const folder = tempDataDir();
    chmodSync(folder, 0o755);
    function write(name: string, text: string, mode: number): void {
      writeFileSync(`${folder}/new`, `${text}\n`, { mode });
      chownSync(`${folder}/new`, USER.uid, USER.uid);
      renameSync(`${folder}/new`, `${folder}/${name}`);
    }
    write('settings', 'public', 0o644);
    write('key', 'first key', 0o600);
    const node = await connectNode(await startRunnerWithoutRoot(folder));
    expect(await node.offered).toContain('sandbox');
    const read = `cat ${SHARED.map((path) => `${path}/*`).join(' ')}`;
    const wait = 'echo > $QUORATE_OUTPUTS/ready; until test -e go; do sleep 0.01; done';
    const running = node.start(script(`${wait}; ${read}`), { isolation: 'sandbox' });
    await until(() => existsSync(join(node.layout(running).outputs, 'ready')));
    write('key', 'renewed key', 0o600);
    write('token', 'later token', 0o600);
    writeFileSync(join(node.layout(running).work, 'go'), '');
    const later = node.start(script(read), { isolation: 'sandbox' });
    await Promise.all([node.ended(running), node.ended(later)]);
    expect(node.output(running)).toBe('public\n');
    expect(node.output(later)).toBe('public\n');
    await expectSameInside(node);
    await expectPortsInside(node);
    await expectWholeUploads(node);
  });

  test('delivers the last bytes of uploads to a slow job API', () => expectWholeUploads(shared()));

  test('runs as a different user from plain jobs', needs('root'), async () => {
    const look = script('id -u; id -g; echo > x; cat');
    const users = ['daemon', 'nobody'].map(async (user) => (await run({ ...look, stdin: 'in' }, { user })).lines);
    expect(await Promise.all(users)).toEqual([
      ['65534', '65534', 'in'],
      ['65533', '65533', 'in'],
    ]);
  });

  test('leaves no daemon', async () => {
    const daemon =
      'setsid sh -c "sleep 98765; :" <&- >&- 2>&- & until pgrep -x sleep; do :; done; ls -l /proc/self/ns/pid';
    const { lines } = await run(script(daemon));
    const namespace = /pid:\[\d+\]/.exec(lines.join())?.[0] ?? '';
    expect(namespace).not.toBe('');
    await until(() => !namespaces().includes(namespace));
  });

  // Only loopback addresses: the way out would lead to machines that no test may reach.
  test.each([
    ['none', '127.0.0.1', 1],
    ['outgoing', '127.0.0.1', 3],
    ['outgoing', '127.0.0.2', 3],
  ] as const)('with the network "%s" reaches the job API at %s, but no other server', async (network, host, routes) => {
    const api = await serve(host);
    const other = await serve(host);
    const text = `
      connect() { bash -c 'exec 3<>/dev/tcp/$0/$1 && cat <&3' $1 $2; }
      url=\${QUORATE_URL#http://}
      connect \${url%:*} \${url#*:}
      connect ${host} ${other}
      grep -c . /proc/net/route`;
    const spec = { ...script(text), network };
    const { lines, stderr } = await run(spec, { env: { QUORATE_URL: `http://${host}:${api}` } });
    expect(lines).toEqual([`this is ${api}`, String(routes)]);
    expect(stderr).toContain('Connection refused');
  });

  test('can listen on a port at which an earlier job has closed a connection', async () => {
    // The pause lets the network of the previous job become free for the next one.
    const serveOnce = `use IO::Socket::INET;
      my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1:8000', Listen => 1) or die $@;
      my $client = IO::Socket::INET->new('127.0.0.1:8000');
      $server->accept->close; $client->close; select undef, undef, undef, 0.2`;
    for (let job = 0; job < 4; job += 1)
      expect(await run({ command: ['perl', '-e', serveOnce] })).toMatchObject({ stderr: '', end: { exitCode: 0 } });
  });

  test('cannot use the system calls that are refused', async () => {
    const { stderr } = await run(script('unshare --user true'));
    expect(stderr).toBe('unshare: unshare failed: Operation not permitted\n');
  });
});

function expectPortsInside(node: ConnectedNode): Promise<void> {
  return expectOwnPorts(node, (command) => node.start({ command: [...command] }, { isolation: 'sandbox' }));
}

/** The server answers before the job closes its connection, because that would flush the bytes that an old pasta keeps. */
async function expectWholeUploads(node: ConnectedNode): Promise<void> {
  const bytes = 50_000_123;
  const readSlowly = async (socket: Socket) => {
    let received = 0;
    for await (const chunk of socket) {
      received += chunk.length;
      if (received === bytes) socket.write('whole\n');
      else if (received % 2 ** 21 < chunk.length) await sleep(10);
    }
  };
  const server = createServer((socket) => void readSlowly(socket));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const upload = `exec 3<>/dev/tcp/127.0.0.1/${port}; head -c ${bytes} /dev/zero >&3; head -n 1 <&3`;
  const env = { QUORATE_URL: `http://127.0.0.1:${port}` };
  const key = node.start(
    { command: ['bash', '-c', `for _ in 1 2 3; do ${upload}; done`] },
    { isolation: 'sandbox', env },
  );
  await node.ended(key);
  expect(node.output(key)).toBe('whole\n'.repeat(3));
}

/** Compares what a job in a sandbox and a command that enters it can see and do. */
async function expectSameInside(node: ConnectedNode): Promise<void> {
  // Processes that it could trace must have the filter of system calls, too.
  const look = `id; pwd; echo $HOME; test -e "$0" || echo gone; ls /proc/self/fd
    grep -E "^(Cap|NoNewPrivs|Seccomp)" /proc/self/status; readlink /proc/self/ns/user; unshare --user true 2>&1
    for process in /proc/[0-9]*; do readlink $process/cwd > /dev/null && grep -H "^Seccomp:.0" $process/status; done`;
  const hidden = `${node.dataDir}/runner/runner.json`;
  const script = `${look}; echo $$ > $QUORATE_OUTPUTS/pid; exec sleep 1000`;
  const key = node.start({ command: ['sh', '-c', script, hidden] }, { isolation: 'sandbox' });
  const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
  const command = ['sh', '-c', `${look}; readlink /proc/${pid}/cwd; kill -INT $$`, hidden];
  const client = new ExecClient(node.supervisor.openExec({ key, command, terminal: null }));
  expect(await client.end()).toMatchObject({ kind: 'exited', exitCode: 130 });
  const seen = await until(() => /^[^]*\ngone\n[^]*: Operation not permitted\n$/.exec(node.output(key))?.[0]);
  expect(client.text()).toBe(`${seen}/quorate/work\n`);
  node.supervisor.stop(key, 'lost');
}

/**
 * A runner process without root. Its networks lead nowhere, because many machines let only root use /dev/net/tun.
 * @param shared a folder that it sees in the place of each of `SHARED`
 * @returns its data folder
 */
async function startRunnerWithoutRoot(shared: string): Promise<string> {
  const dataDir = tempDataDir();
  const { root, lockFile } = runnerLayout(runnerRoot(dataDir));
  const programs = join(dataDir, 'programs');
  const place = join(dataDir, 'user');
  for (const folder of [root, programs, place]) mkdirSync(folder);
  for (const folder of [dataDir, root]) chownSync(folder, USER.uid, USER.uid);
  // As newer versions of pasta do, it gives its command another /proc.
  const pasta = `#!/bin/sh
for word; do
  shift
  set -- "$@" "$word"
  [ "$word" != -- ] || set -- "$@" unshare --pid --fork --mount-proc
done
exec pasta "$@"`;
  writeFileSync(join(programs, 'pasta'), pasta, { mode: 0o755 });
  const program = [process.execPath, '--disable-warning=ExperimentalWarning', RUNNER, '--dir', root];
  const mounts = SHARED.map((path) => `mount --bind ${shared} ${path}`).join('\n');
  const [first = '', ...rest] = [...asUserWithoutRoot(place, mounts), ...program];
  spawn(first, rest, { env: { PATH: `${programs}:${DEFAULT_PATH}` }, stdio: 'ignore' });
  await until(() => existsSync(lockFile));
  return dataDir;
}

/** A server that answers every connection with its port. */
async function serve(host: string): Promise<number> {
  const server = createServer((socket) => socket.end(`this is ${port}\n`));
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  const { port } = server.address() as AddressInfo;
  return port;
}

/** The pid namespaces of all processes. */
function namespaces(): readonly string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readlinkSync(`/proc/${pid}/ns/pid`);
      } catch {
        return '';
      }
    });
}

describe('a sandbox that is starting', needs('sandboxes'), () => {
  const OWN_PIDS = 'exec unshare --map-root-user --pid --fork';

  test.each([
    ['notReady', 'its inputs get their owner', 'sh -c "sleep 1000; :"; :', 2],
    ['notReady', 'its first process still sees the machine', `${OWN_PIDS} sleep 1000`, 1],
    ['ready', 'its program runs', `${OWN_PIDS} sh -c "sleep 1000; :"`, 2],
  ])('is %s for further processes while %s', async (expected, _, script, depth) => {
    const pid = spawn('sh', ['-c', script], { detached: true }).pid ?? 0;
    onTestFinished(() => void process.kill(-pid, 'SIGKILL'));
    const childOf = (parent: number) =>
      until(() => Number(readFileSync(`/proc/${parent}/task/${parent}/children`, 'latin1').split(' ')[0]) || null);
    const inner = await childOf(pid);
    if (depth > 1) await childOf(inner);
    const account = { uid: 1, gid: 1, additionalGids: [] } as unknown as JobAccount;
    const openOwner = () => expect.fail('root can enter without it');
    const sandbox = { executable: 'bwrap', seccomp: { path: '/dev/null' }, account, openOwner };
    expect(enterSandbox(sandbox, { command: ['true'], env: {}, cwd: '/' }, pid).kind).toBe(expected);
  });
});
