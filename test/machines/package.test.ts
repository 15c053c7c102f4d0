import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SCOPE_FUNCTION } from '../../node/pools/worker-script.ts';
import type { JobView } from '../../src/api/views/job-view.ts';
import { quote } from '../../src/base/text.ts';
import { LOOPBACK_PROBE } from '../node/runner/isolation/network/loopback-probe.ts';
import releases from '../releases/releases.json' with { type: 'json' };
import { makeTempFolder } from '../support/temp-folder.ts';
import { buildOnce } from './build-once.ts';
import type { Suite } from './debian-disk.ts';
import { Installation } from './installation.ts';
import { VirtualMachine } from './virtual-machine.ts';

const ROOT = join(import.meta.dirname, '../..');
const PACKAGES = 'bubblewrap busybox-static crun git libatomic1 passt podman python3-pytest uidmap'.split(' ');

const ALLOCATE = 'exec dd if=/dev/zero of=/dev/null bs=200M count=1';
const LIMITED = { limits: { memory: '32MiB' } };
const OUT_OF_MEMORY = { state: 'failed', attempts: [{ reason: expect.stringContaining('outOfMemory') }] };
const PASS_ON_TERM = 'trap "exit 0" TERM; sleep 999 & wait';
const STOPPED = { state: 'lost', reason: 'its runner was stopped' };
const SERVICES = [
  { unit: 'quorate', ids: '100000-165535', there: { constraints: ['role == member'] } },
  { unit: 'quorate-worker', ids: '200000-265535', there: { constraints: ['role == worker'] } },
] as const;

/** Prints what arrives at port 7777 of the loopback interface, up to the first datagram with `end`. */
const LISTEN = `import socket
server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
server.bind(("::", 7777))
print("listening", flush=True)
while (data := server.recv(99)) != b"end": print(data)`;

let machine: VirtualMachine;
let node: Installation;

const waitFor = (file: string): string => `until [ -e ${file} ]; do sleep 2; done`;

async function buildPackages(folder: string): Promise<readonly [last: string, next: string]> {
  const build = `mkdir sources; git -C ${quote(ROOT)} archive ${releases.at(-1)?.commit} | tar -x -C sources
    mv "$(sources/scripts/package deb . | tail -n 1)" quorate.deb; rm -r sources`;
  const { stdout } = await promisify(execFile)(join(ROOT, 'scripts/package'), ['deb', folder]);
  return [join(await buildOnce('last-release', build), 'quorate.deb'), stdout.trim()];
}

/** The sandbox tries the loopback interface directly, through the outer interface, and through the gateway. */
async function expectSandboxesAndLimits(at: Installation, there: object = {}): Promise<void> {
  const received = machine.tryRun(`python3 -c ${quote(LISTEN)} | tee received; rm received`);
  await machine.run('until [ -s received ]; do sleep 1; done');
  const send = (host: string, text: string) => `bash -c 'echo -n ${text} >/dev/udp/${host}/7777'`;
  const tries = [send('127.0.0.1', 'direct'), send('10.0.2.2', 'gateway'), `perl -e ${quote(LOOPBACK_PROBE)} 7777`];
  const job = await at.runJob([...tries, 'readlink /proc/self/ns/net'].join(' && '), {
    ...there,
    isolation: 'sandbox',
  });
  await machine.run(send('127.0.0.1', 'end'));
  expect(job).toMatchObject({ state: 'succeeded', log: expect.stringMatching(/^net:\S+\n$/) });
  expect(job.log).not.toBe(await machine.run('readlink /proc/1/ns/net'));
  expect((await received).stdout).toBe('listening\n');
  expect(await at.runJob(ALLOCATE, { ...there, ...LIMITED })).toMatchObject(OUT_OF_MEMORY);
}

async function expectImages(at: Installation, there: object = {}): Promise<void> {
  const job = await at.runJob('busybox ls /bin', { ...there, image: await at.pushImage() });
  expect(job, JSON.stringify(job.attempts)).toMatchObject({ state: 'succeeded', log: 'busybox\nsh\n' });
}

/** Starts a worker of the pool `name` in a unit of that name. @returns the part of a spec that selects it */
async function startWorker(name: string, systemdRun: string): Promise<object> {
  await node.run(`${SCOPE_FUNCTION}
quorate_find_scope
    quorate token create --worker --pool ${name} >/root/${name}.token
    ${systemdRun} --unit ${name} quorate worker --url http://127.0.0.1:8750 --token @/root/${name}.token \\
      --data /srv/${name} --cpu 4 --isolation process </dev/null >/tmp/${name}.log 2>&1 &`);
  return { constraints: [`pool == ${name}`], retry: 'never' };
}

beforeAll(async () => {
  const temp = await makeTempFolder('package');
  try {
    const built = buildPackages(temp.path);
    const started = VirtualMachine.start(process.env['TEST_MACHINE'] as Suite, PACKAGES);
    await Promise.allSettled([built, started]);
    machine = await started;
    const [last, next] = await built;
    await Promise.all([machine.copyIn(last, 'last.deb'), machine.copyIn(next, 'next.deb')]);
  } finally {
    await temp.remove();
  }
  node = new Installation(machine, '/var/lib/quorate');
  process.stderr.write(await machine.run('dpkg-query --show systemd bubblewrap passt crun podman util-linux'));
});

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const logs = `journalctl --unit 'quorate*' --lines 40 --output cat; tail /var/lib/quorate*/runner/runner.log /tmp/*.log`;
  process.stderr.write((await machine.tryRun(`(${logs}) | cut -c -500`)).stdout);
});

afterAll(() => machine?.stop());

/** Each test continues with the machine of the previous one. */
describe('the package', () => {
  it('replaces the last release while a job runs', async () => {
    // An emulated node needs longer to start than the default lease lasts.
    await machine.run(`dpkg --install last.deb
      printf 'QUORATE_%s\\n' BOOTSTRAP=true LABEL=role=member RUNNER_LEASE=5m >>/etc/quorate/environment
      systemctl enable --now quorate`);
    await node.ready();
    const id = await node.start(waitFor('/tmp/upgraded'));
    await machine.run('dpkg --install next.deb');
    await node.ready();
    await machine.run('touch /tmp/upgraded');
    expect(await node.result(id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
  });

  it('gives a member sandboxes and limits', () => expectSandboxesAndLimits(node));

  it('keeps a job, its sandbox and its limit through a restart', async () => {
    const id = await node.start(`${waitFor('go')}; ${ALLOCATE}`, { ...LIMITED, isolation: 'sandbox' });
    await machine.run('systemctl restart quorate');
    await node.ready();
    expect(await node.runJob('true')).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
    // The job may end before this command does.
    await node.run(`quorate exec ${id} -- sh -c 'echo entered; touch go' | grep entered`);
    expect(await node.result(id)).toMatchObject(OUT_OF_MEMORY);
  });

  it('ends a job that exceeds its memory while the node is stopped', async () => {
    const script = `${waitFor('go')}; exec python3 -c 'import time; held = b"x" * 2**28; time.sleep(900)'`;
    const id = await node.start(script, { ...LIMITED, isolation: 'sandbox' });
    await machine.run(`systemctl stop quorate
      touch "$(find /var/lib/quorate -type d -path '*/${id}-1/work')/go"
      timeout 120 sh -c 'while pgrep -f "[h]eld = " >/dev/null; do sleep 1; done'
      systemctl start quorate`);
    await node.ready();
    expect(await node.result(id)).toMatchObject(OUT_OF_MEMORY);
  });

  it('gives a worker sandboxes and limits', async () => {
    await node.run(`printf 'QUORATE_%s\\n' URL=http://127.0.0.1:8750 LABEL=role=worker >>/etc/quorate/worker-environment
      (umask 077; quorate token create --worker --pool linux >/etc/quorate/worker.token)
      systemctl enable --now quorate-worker`);
    await expectSandboxesAndLimits(node, SERVICES[1].there);
  });

  it("distributes the tests of a team's pipeline to sandboxes of the worker", async () => {
    const test = 'def test_it(): assert "worker" in __file__ and "bwrap" in open("/proc/1/comm").read()';
    const pipeline = {
      tests: { script: "quorate test --workers 2 --constraint 'role == worker' -- python3 -m pytest" },
    };
    const output = await node.run(`QUORATE_TOKEN=$(quorate token create --name shop --project shop --role maintainer)
      git init --quiet shop; cd shop
      echo ${quote(test)} | tee test_a.py >test_b.py
      echo ${quote(JSON.stringify(pipeline))} >.gitlab-ci.yml
      git add .; git -c user.name=Test -c user.email=test@example.com commit --quiet --message first
      timeout 600 quorate pipeline run 2>&1`);
    expect(output).toContain('2 passed');
  });

  it('passes no job when systemd stops the scope of a worker, as on a machine of a cloud', async () => {
    const there = await startWorker('cloud', '$quorate_scope');
    const ids = await Promise.all([1, 2, 3, 4].map(() => node.start(PASS_ON_TERM, there)));
    await machine.run('systemctl stop cloud.scope');
    for (const id of ids) expect(await node.result(id)).toMatchObject(STOPPED);
  });

  it('ends only the job that exhausts a shared memory limit, as in a Pod', async () => {
    const there = await startWorker('pod', 'systemd-run -p MemoryMax=1G -p OOMPolicy=kill -p ProtectControlGroups=yes');
    const neighbour = await node.start(waitFor('/tmp/survived'), there);
    const allocate = 'for _ in $(seq 60); do dd if=/dev/zero bs=25M count=1 | sleep 200 & done; wait';
    expect(await node.runJob(allocate, there)).toMatchObject(OUT_OF_MEMORY);
    await machine.run('touch /tmp/survived');
    expect(await node.result(neighbour)).toMatchObject({ state: 'succeeded' });
    await machine.run('systemctl stop pod');
  });

  it('has a doctor that examines both services as they run', async () => {
    const { code, stdout, stderr } = await machine.tryRun('quorate doctor');
    expect(code, stdout + stderr).toBe(0);
    for (const check of ['service', 'data', 'sandbox', 'limits']) {
      expect(stdout.match(new RegExp(`^ +ok +${check} `, 'gm')), check).toHaveLength(2);
    }
    // Root itself could run images.
    for (const { unit } of SERVICES) expect(stdout).toContain(`${unit}.service.d /usr/libexec/quorate/images.conf`);
    expect(await machine.run("find /var/lib/quorate* -user root; find /run -name 'quorate-doctor*'")).toBe('');
  });

  it('ends the jobs of both services as planned at a reboot', async () => {
    // The step of the manual for images, which takes effect with this reboot.
    for (const { unit, ids } of SERVICES) {
      await machine.run(`usermod --add-subuids ${ids} --add-subgids ${ids} ${unit}
        install -D -m 644 -t /etc/systemd/system/${unit}.service.d /usr/libexec/quorate/images.conf`);
    }
    const script = '[ $QUORATE_ATTEMPT != 1 ] || sleep 3600';
    const jobs = await Promise.all(SERVICES.map(({ there }) => node.start(script, there)));
    await machine.reboot();
    await node.ready();
    for (const id of jobs) {
      const attempts = [{ reason: 'its runner was stopped' }, { state: 'succeeded' }];
      expect(await node.result(id)).toMatchObject({ attempts });
    }
  });

  it.each(SERVICES)('runs images in $unit', ({ there }) => expectImages(node, there));

  it('loses no acknowledged job, output or log when the power fails', async () => {
    const spec = { outputs: ['result'] };
    const acknowledged: string[] = [];
    const succeeded = new Map<string, JobView>();
    const submit = async (): Promise<string> => {
      const id = await node.submit('echo $QUORATE_JOB_ID | tee result', {
        ...spec,
        ...SERVICES[acknowledged.length % 2]?.there,
      });
      acknowledged.push(id);
      return id;
    };
    const client = async (): Promise<void> => {
      while (succeeded.size < 12) {
        const id = await submit();
        await submit();
        succeeded.set(id, await node.get(`/jobs/${id}/wait?timeout=60s`));
      }
    };
    const clients = [client(), client(), client()];
    await Promise.race(clients);
    await machine.cutPower();
    await Promise.allSettled(clients);
    await machine.boot();
    await node.ready();
    for (const id of acknowledged) {
      const { state, log, attempts } = await node.result(id);
      const output = await node.run(`api /jobs/${id}/outputs/result`);
      expect.soft({ state, output, log }).toEqual({ state: 'succeeded', output: `${id}\n`, log: `${id}\n` });
      if (succeeded.get(id)?.state === 'succeeded') expect.soft(attempts).toEqual(succeeded.get(id)?.attempts);
    }
    process.stderr.write(`${acknowledged.length} jobs were acknowledged, ${succeeded.size} were seen to end\n`);
  });

  it.each(['root', 'ada'])('has sandboxes, limits and images in a login of %s', async (user) => {
    const data = `/srv/${user}`;
    const up = `quorate up --bootstrap --kill-jobs --runner-lease 5m --data ${data}`;
    // PAM moves it to the scope of a session, which it shares with its shell.
    await machine.run(`systemctl stop quorate-worker quorate
      id ${user} || useradd --create-home ${user}
      install -d -o ${user} ${data}
      systemd-run --uid ${user} --property PAMName=login sh -c '${up} >/tmp/${user}.log 2>&1; true'`);
    const own = new Installation(machine, data);
    await own.ready();
    try {
      await expectSandboxesAndLimits(own);
      expect((await own.runJob('cat /proc/self/cgroup')).log).toMatch(/user\.slice.*quorate-jobs-\d+\.scope/);
      await expectImages(own);
      const id = await own.start(PASS_ON_TERM, { retry: 'never' });
      await machine.run(`systemctl ${user === 'root' ? '' : `--user --machine ${user}@`} stop 'quorate-jobs-*.scope'`);
      expect(await own.result(id)).toMatchObject(STOPPED);
    } finally {
      await machine.run(`pid=$(<${data}/lock.pid); kill $pid; while kill -0 $pid; do sleep 1; done`);
    }
  });
});
