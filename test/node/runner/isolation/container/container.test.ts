import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import {
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../../../node/platform/attempts/attempt-layout.ts';
import { NESTED_API_PORT } from '../../../../../node/runner/isolation/network/job-networks.ts';
import type { Terminal } from '../../../../../node/runner/protocol/exec-messages.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Assignment, ContainerImage } from '../../../../../node/runner/protocol/ports.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { USER } from '../../../../support/user-without-root.ts';
import { ExecClient } from '../../exec/exec-client.ts';
import { expectOwnPorts } from '../../exec/expect-own-ports.ts';
import { connectNode, runs, tempDataDir, until, useSharedNode } from '../../support.ts';
import { hostSystem, imageOf } from '../host-image.ts';
import { startRunnerOfUser } from '../start-runner-of-user.ts';

describe.each(['with', 'without'])('a job in an image, of a node %s root', needs('containers'), (root) => {
  const options = { graceMs: 3_000 };
  const uid = root === 'with' ? 0 : USER.uid;
  const startRunner = async (dataDir: string) => {
    if (root === 'without') await startRunnerOfUser(dataDir, options);
  };
  const shared = useSharedNode(options, startRunner);
  /** By which the processes of this run are found. */
  const seconds = String(randomInt(1e6, 1e9));
  const system = needs('containers').skip ? '' : hostSystem(uid);

  function within(more: Partial<ContainerImage> = {}): Partial<Assignment> {
    return { isolation: 'image', images: { job: imageOf(system, more), services: [] } };
  }

  async function run(spec: Partial<Assignment['spec']>, more: Partial<Assignment> = within()) {
    const node = shared();
    const key = node.start({ image: 'test', command: [], ...spec }, more);
    const { end } = await node.ended(key);
    const lines = node.output(key).trimEnd().split('\n');
    return { ...node.layout(key), end, lines, stderr: node.output(key, 'stderr') };
  }

  test('runs what the image defines, with its environment, folder and user', async () => {
    const script = 'echo $FROM $ONLY $HOME; pwd; id; ls /quorate; touch $QUORATE_OUTPUTS/mine; echo $$; ls /proc/1/fd';
    const image = { entrypoint: ['sh', '-c'], command: [script], user: 'app', workdir: '/srv' };
    const { end, lines, stderr, outputs } = await run({ env: { FROM: 'job' } }, within(image));
    expect({ ...end, usage: null }).toEqual({
      outcome: 'succeeded',
      exitCode: 0,
      signal: null,
      reason: null,
      logBytes: lines.join('\n').length + 1,
      usage: null,
    });
    const groups = 'uid=1234(app) gid=1235(app) groups=1235(app),1300(more)';
    expect([stderr, ...lines]).toEqual(['', 'job image /srv', '/srv', groups, 'outputs', 'work', '1', '0', '1', '2']);
    expect(readdirSync(outputs)).toEqual(['mine']);
  });

  test('has a folder at /dev even if its image has a link to a folder of the machine there', async () => {
    const layer = tempDataDir();
    const outside = tempDataDir();
    for (const folder of [layer, outside]) chownSync(folder, uid, uid);
    mkdirSync(join(layer, outside), { recursive: true });
    symlinkSync(outside, join(layer, 'dev'));
    const { lines } = await run({ command: ['ls', '-dF', '/dev'] }, within({ layers: [layer, system] }));
    expect(lines).toEqual(['/dev/']);
    expect(readdirSync(outside)).toEqual([]);
  });

  test('has the volumes of its image and its host name, also with an entrypoint that was reset', async () => {
    const script =
      'touch /data/a /data/in/b; ls /data /data/in /etc/group; cat /proc/sys/kernel/hostname /etc/hostname; echo $HOSTNAME';
    const image = { user: 'app', entrypoint: [''], volumes: ['/data/in', 'data', '/etc', '/sys/fs/cgroup'] };
    const { lines, stderr } = await run({ command: ['sh', '-c', script] }, within(image));
    const host = lines.at(-1);
    const listed = ['/etc/group', '', '/data:', 'a', 'in', '', '/data/in:', 'b'];
    expect([stderr, ...lines]).toEqual(['', ...listed, host, host, host]);
  });

  test('gives a service its own host name, also if the name of its image is too long for one', async () => {
    const script = 'cat /proc/sys/kernel/hostname /etc/hostname; echo $HOSTNAME; exit 1';
    const services = [{ image: `example.org/${'a'.repeat(60)}:1`, command: ['sh', '-c', script] }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const { stderr } = await run({ command: ['id'], services }, { isolation: 'image', images });
    expect(stderr).toContain(`output:\n${`example.org-${'a'.repeat(52)}\n`.repeat(3)}`);
  });

  test('ends with the fields of its images that had no effect', async () => {
    const services = [{ image: 'db:1', command: ['id'] }];
    const images = {
      job: imageOf(system, { ignored: ['Healthcheck', 'StopTimeout'] }),
      services: [imageOf(system, { ignored: ['Healthcheck'] })],
    };
    const { end, stderr } = await run({ command: ['id'], services }, { isolation: 'image', images });
    expect(end.outcome).toBe('succeeded');
    expect(end.reason).toBe(
      'the image test has fields without effect: Healthcheck, StopTimeout; the image db:1 has fields without effect: Healthcheck',
    );
    expect(stderr).toBe('');
  });

  test('gets the stop signal of its image in its first process, and TERM in others of its own command', async () => {
    const node = shared();
    const script = `$| = 1; $SIG{$_} = sub { $got = shift } for qw(TERM USR1);
if (fork) { select undef, undef, undef, 0.01 until $got; open F, ">/tmp/end"; wait; print "first $got\\n" }
else { print "ready\\n"; select undef, undef, undef, 0.01 until $got or (-e "/tmp/end" and !$ARGV[0]); print "child $got\\n" }`;
    const program = ['perl', '-e', script];
    const outputs = [[], [...program, 'waits']].map(async (command) => {
      const key = node.start({ image: 'test', command }, within({ command: program, stopSignal: 'SIGUSR1' }));
      await until(() => existsSync(node.layout(key).stdout) && node.output(key) !== '');
      node.supervisor.stop(key, 'cancelled');
      await node.ended(key);
      return node.output(key);
    });
    expect(await Promise.all(outputs)).toEqual(['ready\nchild \nfirst USR1\n', 'ready\nchild TERM\nfirst USR1\n']);
  });

  test('passes its command to the entrypoint, or to the one in its spec', async () => {
    const image = within({ entrypoint: ['env', 'X=1'], command: ['unused'] });
    expect((await run({ command: ['sh', '-c', 'echo $X'] }, image)).lines).toEqual(['1']);
    const own = { image: { name: 'test', entrypoint: [] }, command: ['sh', '-c', 'echo "<$X>"'] };
    expect((await run(own, image)).lines).toEqual(['<>']);
  });

  test('gets only its own variables and those of the image, if it requests no others', async () => {
    const { lines } = await run({ command: ['env'], baseEnv: 'none', env: { FROM: 'job' } });
    expect(lines.toSorted()).toEqual(['FROM=job', 'HOME=/root', 'ONLY=image', 'PATH=/bin']);
  });

  test('starts in its work folder when it has files there, with its standard input', async () => {
    const inputs = join(shared().dataDir, 'inputs');
    mkdirSync(inputs);
    writeFileSync(join(inputs, 'in'), 'input\n');
    for (const path of [inputs, join(inputs, 'in')]) chownSync(path, uid, uid);
    const spec = { command: ['sh', '-c', 'pwd; cat in -; echo out > out; exit 3'], stdin: 'and stdin', inputs: {} };
    const { end, lines, work } = await run(spec, { ...within({ workdir: '/srv', user: 'app' }), inputs });
    expect([end.exitCode, end.reason, ...lines]).toEqual([3, null, '/quorate/work', 'input', 'and stdin']);
    expect(readFileSync(join(work, 'out'), 'utf8')).toBe('out\n');
    const below = await run({ command: ['sh', '-c', 'pwd'], workdir: 'a/b' }, within({ workdir: '/srv' }));
    expect(below.lines).toEqual(['/quorate/work/a/b']);
  });

  test('keeps its changes to the file system private', async () => {
    const { lines, container } = await run({ command: ['sh', '-c', 'touch /srv/mine /new; ls /srv'] });
    expect(lines).toEqual(['mine']);
    expect(readdirSync(join(system, 'srv'))).toEqual([]);
    expect(existsSync(container)).toBe(false);
    expect((await run({ command: ['ls', '/srv'] })).lines).toEqual(['']);
    expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain('quorate:');
  });

  test('leaves no files that the node cannot read or remove', async () => {
    const script = `mkdir "/srv/x"; mkdir "/srv/x/y"; mkdir "$ENV{QUORATE_OUTPUTS}/z", 0700;
chown 1234, 1235, "/srv/x", "$ENV{QUORATE_OUTPUTS}/z" or die`;
    const { end, outputs } = await run({ command: ['perl', '-e', script] });
    expect(end.outcome).toBe('succeeded');
    expect(lstatSync(join(outputs, 'z')).uid).toEqual(root === 'with' ? 1234 : uid);
    const { removed } = runnerLayout(runnerRoot(shared().dataDir));
    await until(() => readdirSync(removed).length === 0);
  });

  test.each<[string, Partial<Assignment['spec']>, string | RegExp]>([
    ['command', { command: ['nothing'] }, /executable file .*not found/],
    ['command at all', {}, 'neither the job nor its image has a command'],
    ['user', { command: ['id'], image: { name: 'test', user: 'nobody' } }, 'the image has no user "nobody"'],
    ['group', { command: ['id'], image: { name: 'test', user: 'app:none' } }, 'the image has no group "none"'],
  ])('fails when the image has no such %s', async (_what, spec, reason) => {
    const { end } = await run(spec);
    expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringMatching(reason) });
  });

  test('fails when the environment of the image is too long', async () => {
    const { end } = await run({ command: ['id'] }, within({ env: [`LONG=${'x'.repeat(3e6)}`] }));
    expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringContaining('are too long') });
  });

  test('can end itself when it is stopped', async () => {
    const node = shared();
    const script = 'trap "echo bye; exit 4" TERM; echo ready; while :; do sleep 0.01; done';
    const key = node.start({ image: 'test', command: ['sh', '-c', script] }, within());
    await until(() => existsSync(node.layout(key).stdout) && node.output(key) !== '');
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', exitCode: 4 });
    expect(node.output(key)).toBe('ready\nbye\n');
  });

  // Without root, limits need version 2 of control groups.
  if (root === 'with') {
    test('fails when it exceeds its memory limit', async () => {
      const limits = { cpuShareMilli: 1000, cpuQuotaMilli: null, memoryBytes: 64 * 1024 * 1024, processes: 100 };
      const { end } = await run(
        { command: ['perl', '-e', '$x = "x" x 2e8; print length $x'] },
        { ...within(), limits },
      );
      expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringMatching(/^outOfMemory: /) });
    });
  }

  test('reaches its services by name, and they end with it', async () => {
    const db = serving('data', 5432);
    const cache = serving('fast', 6379);
    const services = [
      // This service opens its higher port first.
      { image: 'postgres:16', ...db, command: ['sh', '-c', 'sleep 0.5; exec "$@"', 'sh', ...db.command] },
      { image: 'x/redis', alias: 'cache', aliases: ['my_cache'] },
    ];
    const images = {
      job: imageOf(system),
      services: [
        imageOf(system, { ports: [5432, 6379] }),
        imageOf(system, { command: cache.command, ports: [9999, 6379] }),
      ],
    };
    const fromCache = ['cache', 'my_cache', 'x-redis'].map((name) => reading(name, 6379));
    const command = ['sh', '-c', [reading('postgres', 5432), ...fromCache].join('; ')];
    const { end, lines, stderr } = await run({ command, services }, { isolation: 'image', images });
    expect([end.reason, stderr, ...lines]).toEqual([null, '', 'data', 'fast', 'fast', 'fast']);
    await until(() => processesOf(['perl', ...db.command.slice(1), ''].join('\0')).length === 0);
  });

  test('shares /etc/hosts with a service in its network', async () => {
    const awaiting = (name: string) =>
      `until case $(cat /etc/hosts) in *${name}*) ;; *) false ;; esac; do sleep 0.1; done`;
    const answering = `${awaiting('shop.test')}; echo 127.0.0.1 seen.test >>/etc/hosts; sleep 600`;
    const services = [{ image: 'browser', command: ['sh', '-c', answering] }];
    const script = `echo 127.0.0.1 shop.test >>/etc/hosts; ${awaiting('seen.test')}; echo answered`;
    const images = { job: imageOf(system), services: [imageOf(system)] };
    const { lines } = await run({ command: ['sh', '-c', script], services }, { isolation: 'image', images });
    expect(lines).toEqual(['answered']);
  });

  test.each(['outgoing', 'none'] as const)('has two servers on one port, with the network %s', async (network) => {
    const afterOthers = `until ${reading('two', 5432)} && ${reading('build', 5432)}; do sleep 0.1; done; exec "$@"`;
    const services = [
      { image: 'db', alias: 'one', ...serving('first', 5432) },
      { image: 'db', alias: 'two', ...serving('second', 5432) },
      { image: 'db', alias: 'three', command: ['sh', '-c', afterOthers, 'sh', ...serving('third', 5432).command] },
    ];
    const images = { job: imageOf(system), services: services.map(() => imageOf(system, { ports: [5432] })) };
    const command = ['sh', '-c', ['one', 'two', 'three', 'localhost'].map((name) => reading(name, 5432)).join('; ')];
    const { end, lines, stderr } = await run({ command, services, network }, { isolation: 'image', images });
    expect([end.reason, stderr, ...lines]).toEqual([null, '', 'first', 'second', 'third', 'first']);
  });

  /** The second service is slower, and its settings name a port, so that it stays in the job's network. */
  function runWithRival(port: number, ofJob: string) {
    const slowly = ['sh', '-c', 'sleep 1; exec "$@"', 'sh', ...serving('second', port).command];
    const services = [
      { image: 'db', alias: 'one', ...serving('first', 5432) },
      { image: 'db', alias: 'two.test', command: slowly, env: { ADMIN_PORT: '5433' } },
    ];
    const images = { job: imageOf(system), services: services.map(() => imageOf(system, { ports: [5432] })) };
    return run({ command: ['sh', '-ec', ofJob], services }, { isolation: 'image', images });
  }

  test('does not reach one service under the name of another that could not get the port', async () => {
    const { end, lines, stderr } = await runWithRival(5432, `${reading('one', 5432)}; ${reading('two.test', 5432)}`);
    expect([end.outcome, ...lines]).toEqual(['failed', 'first']);
    expect(stderr).toMatch(/service two.test ended with exit code .*\n.*QUORATE_OWN_ADDRESS=true/);
  });

  test('succeeds if it does not use the service that could not get the port', async () => {
    const { end, lines } = await runWithRival(5432, `${reading('one', 5432)}; ${reading('db', 5432)}`);
    expect([end.outcome, ...lines]).toEqual(['succeeded', 'first', 'first']);
  });

  test('waits for a service in its own network, although one with an own address has the same port', async () => {
    const services = [
      { image: 'db', command: ['sh', '-c', 'exit 1'], env: { QUORATE_OWN_ADDRESS: 'false' } },
      { image: 'db', alias: 'replica', ...serving('data', 5432), env: { QUORATE_OWN_ADDRESS: 'true' } },
    ];
    const images = { job: imageOf(system), services: services.map(() => imageOf(system, { ports: [5432] })) };
    const { lines } = await run({ command: ['echo', 'ran'], services }, { isolation: 'image', images });
    expect(lines).not.toContain('ran');
  });

  test('waits for a service with an own address that first listens only on its loopback', async () => {
    const early = `perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(Listen => 1, LocalAddr => "127.0.0.1:5432"); sleep 1'`;
    const command = ['sh', '-ec', `${early}; exec "$@"`, 'sh', ...serving('data', 5432).command];
    const services = [{ image: 'db', command, env: { QUORATE_OWN_ADDRESS: 'true' } }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const spec = { command: ['sh', '-ec', reading('db', 5432)], services };
    const { lines, stderr } = await run(spec, { isolation: 'image', images });
    expect([stderr, ...lines]).toEqual(['', 'data']);
  });

  test('waits for a service that moves to another port', async () => {
    const { lines, stderr } = await runWithRival(5433, `${reading('two.test', 5433)}; ${reading('localhost', 5433)}`);
    expect([stderr, ...lines]).toEqual(['', 'second', 'second']);
  });

  test('says that a service has failed while it ran', async () => {
    const services = [{ image: 'db', command: ['sh', '-c', 'exit 3'] }];
    const images = { job: imageOf(system), services: [imageOf(system)] };
    const node = shared();
    const command = ['sh', '-c', 'until [ -e /quorate/work/go ]; do sleep 0.05; done'];
    const key = node.start({ image: 'test', command, services }, { isolation: 'image', images });
    const { container, work } = node.layout(key);
    await until(() => readTextOrEmpty(`${container}/service-1.exit`) !== '');
    writeFileSync(`${work}/go`, '');
    expect((await node.ended(key)).end.outcome).toBe('succeeded');
    expect(node.output(key, 'stderr')).toBe('quorate: the service db ended with exit code 3 before the job did\n');
  });

  test('fails with the output of a service that does not start', async () => {
    const services = [{ image: 'postgres:16', command: ['sh', '-c', 'echo no password; exit 1'] }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const { end, stderr } = await run({ command: ['id'], services }, { isolation: 'image', images });
    expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringContaining('the service postgres ended') });
    expect(stderr).toContain('no password');
  });

  test('runs with a warning although an optional service has ended, and shows its output if it fails', async () => {
    const services = [{ image: 'db', command: ['sh', '-c', 'echo no password; exit 1'], optional: true as const }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const [passed, failed] = await Promise.all(
      [0, 7].map((code) => run({ command: ['sh', '-c', `exit ${code}`], services }, { isolation: 'image', images })),
    );
    expect(passed?.end).toMatchObject({ outcome: 'succeeded' });
    expect(passed?.stderr).toBe('quorate: the service db ended before it listened on its port\n');
    expect(failed?.end).toMatchObject({ outcome: 'failed', exitCode: 7 });
    expect(failed?.stderr).toContain('no password');
  });

  test.each([
    [{ reuse: {} }, [5432], 'one of its services failed or was not ready'],
    [{ labels: { 'quorate.test-job': 'true' } }, [5432], 'one of its services failed or was not ready'],
    [{ reuse: {} }, [], null],
    [{}, [5432], null],
  ])('with %j and a service for the ports %j that ends has the note %j', async (spec, ports, reason) => {
    const services = [{ image: 'db', command: ['id'], optional: true as const }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports })] };
    const { end } = await run({ command: ['id'], services, ...spec }, { isolation: 'image', images });
    expect(end).toMatchObject({ outcome: 'succeeded', reason });
  });

  test.each([
    { source: 'spec', ofImage: 'HEALTHCHECK_TCP_PORT=1', env: { HEALTHCHECK_TCP_PORT: '8080' } },
    { source: 'image', ofImage: 'healthcheck_tcp_port=8080', env: {} },
  ])('waits only for the port that the $source of a service names', async ({ ofImage, env }) => {
    const services = [{ image: 'web', ...serving('ready', 8080), env }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [80], env: [ofImage] })] };
    const command = ['sh', '-c', reading('web', 8080)];
    const { lines, stderr } = await run({ command, services }, { isolation: 'image', images });
    expect(stderr).toBe('');
    expect(lines).toEqual(['ready']);
  });

  test('runs although a Docker daemon without privileges has ended, and names that cause if it fails', async () => {
    const services = [{ image: 'docker:dind', command: ['sh', '-c', 'echo cannot mount; exit 1'] }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [2375, 2376] })] };
    const [passed, failed] = await Promise.all(
      [0, 7].map((code) => run({ command: ['sh', '-c', `exit ${code}`], services }, { isolation: 'image', images })),
    );
    expect(passed?.end).toMatchObject({ outcome: 'succeeded' });
    expect(failed?.end).toMatchObject({ outcome: 'failed', exitCode: 7 });
    expect(failed?.stderr).toMatch(/cannot mount\nquorate: the service docker had no privileges.*\n$/);
  });

  test('shows the last output of its services only if it fails, without secrets or parts of them', async () => {
    const secret = 'a-secret-of-the-job';
    const writing = `perl -e 'print "${secret}" x 5000, "\\nwrong password ${secret}\\n"'; exec "$@"`;
    const services = [{ image: 'db', command: ['sh', '-c', writing, 'sh', ...serving('', 5432).command] }];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const more = { isolation: 'image', images, secrets: { PASSWORD: secret } } as const;
    const [passed, failed] = await Promise.all(
      [0, 1].map((code) => run({ command: ['sh', '-c', `exit ${code}`], services }, more)),
    );
    expect(passed?.stderr).toBe('');
    expect(failed?.stderr).toBe('quorate: the service db wrote this last output:\nwrong password ***\n');
  });

  /** The service runs its script before the job does. */
  function runWithPrivileged(ofService: string, ofJob: string) {
    const command = ['sh', '-ec', `${ofService}; exec "$@"`, 'sh', ...serving('', 2376).command];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [2375, 2376], volumes: ['/srv'] })] };
    const services = [{ image: 'docker:dind', command, privileged: true as const }];
    return run({ command: ['sh', '-ec', ofJob], services }, { isolation: 'image', images });
  }

  if (root === 'with') {
    test('shares its files with a privileged service, but gets no privileges', async () => {
      const ofService =
        'cat /proc/self/status /proc/mounts >/quorate/work/seen; touch /certs/client/ca.pem; ls /dev/net/tun';
      const { lines, stderr, work } = await runWithPrivileged(ofService, 'ls /certs/client; cat /proc/self/status');
      expect(stderr).toBe('');
      const [all] = /^CapEff.*/m.exec(readFileSync('/proc/self/status', 'utf8'))!;
      expect(lines).toEqual(expect.arrayContaining(['ca.pem', 'Seccomp:\t2']));
      expect(lines).not.toContain(all);
      for (const part of [all, ' /sys sysfs rw', ' /srv '])
        expect(readFileSync(join(work, 'seen'), 'utf8')).toContain(part);
    });

    test('serves the job API to nested networks, but only in its own network and with a privileged service', async () => {
      // The answer has the sockets of the machine's network while the job runs.
      const server = createServer((socket) => socket.end(`api\n${readFileSync('/proc/net/tcp', 'utf8')}`));
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      onTestFinished(() => void server.close());
      const env = { QUORATE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
      const services = [{ image: 'docker:dind', ...serving('', 2376), privileged: true as const }];
      const images = { job: imageOf(system), services: [imageOf(system, { ports: [2376] })] };
      const command = ['sh', '-c', reading('127.0.0.2', NESTED_API_PORT)];
      const { lines } = await run({ command, services }, { isolation: 'image', images, env });
      expect(lines[0]).toBe('api');
      expect(lines.join('\n')).not.toContain(`:${NESTED_API_PORT.toString(16).toUpperCase()} `);
      expect((await run({ command }, { ...within(), env })).stderr).toContain('Connection refused');
    });

    test('reports that a process of a privileged service was killed for memory', needs('memoryLimits'), async () => {
      const limits = { cpuShareMilli: 1000, cpuQuotaMilli: null, memoryBytes: 64 * 2 ** 20, processes: 100 };
      const hungry = ['sh', '-c', `perl -e '$x = "a" x 2**28'; exec "$@"`, 'sh', ...serving('', 2376).command];
      const services = [{ image: 'docker:dind', command: hungry, privileged: true as const }];
      const images = { job: imageOf(system), services: [imageOf(system, { ports: [2376] })] };
      const { end } = await run({ command: ['sh', '-c', ':'], services }, { isolation: 'image', images, limits });
      expect(end).toMatchObject({ outcome: 'succeeded', reason: expect.stringMatching(/^outOfMemory: /) });
    });

    test('leaves neither the control groups nor the network of a privileged service', async () => {
      const name = `nested-${seconds}`;
      const setting = '/proc/sys/net/ipv4/ip_default_ttl';
      const nest = `perl -e 'mkdir s/cgroup.procs/${name}/r or die for grep -e, </sys/fs/cgroup/{,[fmp]*/}cgroup.procs>'`;
      expect((await runWithPrivileged(`${nest}; echo 33 >${setting}`, `cat ${setting}`)).lines).toEqual(['33']);
      await expect.poll(() => String(spawnSync('find', ['/sys/fs/cgroup', '-name', name]).stdout)).toBe('');
      // A network is free again only a moment after its job.
      await sleep(200);
      expect((await run({ command: ['cat', setting] })).lines).toEqual(['64']);
    });
  } else {
    test('cannot have a privileged service', async () => {
      expect((await runWithPrivileged('id', 'id')).end.reason).toContain('need a node with root');
    });
  }

  test('reaches the job API without a network', async () => {
    const server = createServer((socket) => socket.end('api\n'));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const spec = {
      command: ['sh', '-c', `${reading('127.0.0.1', port)}; cat /proc/net/route`],
    };
    const { lines } = await run(
      { ...spec, network: 'none' },
      { ...within(), env: { QUORATE_URL: `http://127.0.0.1:${port}` } },
    );
    expect(lines).toEqual(['api', expect.stringMatching('^Iface')]);
  });

  test('can be entered, also with a terminal', async () => {
    const node = shared();
    const script = 'touch $QUORATE_OUTPUTS/runs; cat';
    const image = { name: 'test', entrypoint: [] };
    const spec = { image, command: ['sh', '-c', `${script}; sleep ${seconds}`], env: { SHADE: 'green' } };
    const key = node.start(
      spec,
      within({ user: 'app', workdir: '/srv', entrypoint: ['/start', "it's"], command: ['x y'] }),
    );
    await until(() => existsSync(join(node.layout(key).outputs, 'runs')));
    const open = (command: readonly string[], terminal: Terminal | null) =>
      new ExecClient(node.supervisor.openExec({ key, command, terminal }));
    const request = { key, command: ['sh', '-c', 'echo "$QUORATE_ENTRYPOINT $QUORATE_COMMAND"'], terminal: null };
    const ofJob = new ExecClient(node.supervisor.openExec({ ...request, role: 'job' }));
    await ofJob.end();
    expect(ofJob.text()).toBe("'/start' 'it'\\''s' 'x y'\n");
    const plain = open(['sh', '-c', 'echo "$SHADE $PWD"; id -u; ls /proc/$$/fd; cat; exit 7'], null);
    plain.type('hello');
    plain.send({ kind: 'endOfInput' });
    expect(await plain.end()).toMatchObject({ kind: 'exited', exitCode: 7 });
    expect(plain.text()).toBe('green /srv\n1234\n0\n1\n2\nhello');
    const shell = open(['sh'], { columns: 100, rows: 30, type: 'vt100' });
    await until(() => shell.text().endsWith('$ '));
    expect(shell.text()).toBe('$ ');
    shell.type('echo "$TERM"; cat /nothing\n');
    await until(() => shell.text().includes('vt100\r\ncat: '));
    shell.type('exit 5\n');
    expect(await shell.end()).toEqual({ kind: 'exited', exitCode: 5, signal: null });
    // The job ignores TERM.
    node.supervisor.stop(key, 'cancelled');
    await node.ended(key);
    await until(() => processesOf(`sleep\0${seconds}\0`).length === 0);
  });

  test('lets clients connect to its own ports', () =>
    expectOwnPorts(shared(), (command) =>
      shared().start({ image: 'test', command: [...command], network: 'none' }, within()),
    ));

  test('gets each signal once, and its services outlast it', async () => {
    const node = shared();
    // The first process of a container would ignore TERM.
    const [program = '', ...args] = serving('still there', 5432).command;
    const service = ['sh', '-c', '"$@"; true', 'sh', program, ...args];
    const images = { job: imageOf(system), services: [imageOf(system, { ports: [5432] })] };
    const script = `$| = 1; $n = 0; $SIG{TERM} = sub { $n++ }; print "ready\\n"; sleep 1 until $n;
select undef, undef, undef, 0.1; print "$n\\n"; ${connecting('db', 5432)}; exit 4`;
    const command = ['perl', '-MSocket', '-e', script];
    const spec = { image: 'test', command, services: [{ image: 'postgres', alias: 'db', command: service }] };
    const key = node.start(spec, { isolation: 'image', images });
    await until(() => existsSync(node.layout(key).stdout) && node.output(key) !== '');
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', exitCode: 4 });
    expect(node.output(key)).toBe('ready\n1\nstill there\n');
  });

  test('is gone with its files after its runner process was killed', async () => {
    const dataDir = tempDataDir();
    await startRunner(dataDir);
    const node = await connectNode(dataDir);
    const command = ['sh', '-c', `touch file; exec sleep ${seconds}`];
    const key = node.start({ image: 'test', command }, within({ user: 'app' }));
    const sleeping = () => processesOf(`sleep\0${seconds}\0`);
    await until(() => sleeping().length > 0);
    await node.supervisor.close('keep');
    process.kill(node.pid, 'SIGKILL');
    await until(() => !runs(node.pid));
    await startRunner(dataDir);
    await connectNode(dataDir);
    const { work, container } = node.layout(key);
    await until(() => sleeping().length === 0 && !existsSync(work) && !existsSync(container));
  });
});

/** A server that sends a text to each client. */
function serving(text: string, port: number): { readonly command: string[] } {
  const script = `socket(S, PF_INET, SOCK_STREAM, 0); setsockopt(S, SOL_SOCKET, SO_REUSEADDR, 1);
bind(S, sockaddr_in(${port}, INADDR_ANY)) or die; listen(S, 5); while (accept(C, S)) { syswrite(C, "${text}\\n"); close(C) }`;
  return { command: ['perl', '-MSocket', '-e', script] };
}

/** A shell command that prints what a server sends. */
function reading(host: string, port: number): string {
  return `perl -MSocket -e '${connecting(host, port)}'`;
}

/** The same in Perl. */
function connecting(host: string, port: number): string {
  return `socket(S, PF_INET, SOCK_STREAM, 0); connect(S, sockaddr_in(${port}, inet_aton("${host}"))) or die $!; print <S>`;
}

function processesOf(commandLine: string): readonly string[] {
  return readdirSync('/proc').filter((name) => {
    try {
      return readFileSync(`/proc/${name}/cmdline`, 'latin1') === commandLine;
    } catch {
      return false;
    }
  });
}
