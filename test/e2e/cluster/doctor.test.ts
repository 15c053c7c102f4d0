import { execFile } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { ANY_PORTS, linesOf, runRepairs } from '../../support/doctor.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, USER } from '../../support/user-without-root.ts';
import { needs } from '../../support/needs/needs.ts';

const temp = await makeTempFolder('doctor');
chmodSync(temp.path, 0o755);
afterAll(() => temp.remove());

function folder(name: string, mode = 0o755): string {
  const path = join(temp.path, name);
  mkdirSync(path);
  chmodSync(path, mode);
  return path;
}

describe('a broken machine', needs('containers'), () => {
  /** @param damage commands that root runs first, in a mount namespace that only the doctor has */
  function doctorAfter(damage: string, flags: readonly string[], user: readonly string[] = []): Promise<string> {
    const doctor = [QUORATE, 'doctor', '--json', ...ANY_PORTS, ...flags];
    const args = ['--mount', 'sh', '-ec', `${damage}\nexec "$@"`, 'sh', ...user, ...doctor];
    return new Promise((resolve, reject) => {
      execFile('unshare', args, { env: cleanEnvironment(), timeout: 120_000 }, (_, stdout, stderr) =>
        stderr === '' ? resolve(stdout) : reject(new Error(stderr)),
      );
    });
  }
  const hide = (program: string): string =>
    `for bin in $(echo "$PATH:/usr/local/bin:/usr/bin:/bin" | tr : ' '); do
      [ ! -f $bin/${program} ] || mount --bind /dev/null $bin/${program}
    done`;

  describe('of root', () => {
    let report: string;
    let flags: readonly string[];

    beforeAll(async () => {
      const programs = folder('bin');
      writeFileSync(join(programs, 'podman'), '#!/bin/sh\necho "its storage is damaged" >&2; exit 125', {
        mode: 0o755,
      });
      flags = [
        '--data',
        join(folder('closed', 0o700), 'data'),
        '--job-user',
        'nobody',
        '--sandbox-path',
        join(temp.path, 'tools'),
        ...['process', 'sandbox', 'image'].flatMap((isolation) => ['--isolation', isolation]),
      ];
      const readOnly = `for groups in $(awk '$3 ~ /^cgroup/ {print $2}' /proc/mounts); do mount -o remount,bind,ro $groups; done`;
      report = await doctorAfter(`${hide('bwrap')}\n${readOnly}\nPATH=${programs}:$PATH`, flags);
    });

    it('has no bubblewrap', () => {
      expect(linesOf(report, 'sandbox')).toMatch(/^problem: .* \$ (apt-get|dnf) install bubblewrap$/);
    });

    it('has an engine that cannot store images', () => {
      expect(linesOf(report, 'image')).toMatch(/^problem: .*images cannot be stored: .*its storage is damaged/);
    });

    it('has control groups that are read-only', () => {
      expect(linesOf(report, 'limits')).toMatch(/^warning: .*cannot create control groups/);
    });

    it('has a folder that the user of jobs cannot pass', () => {
      expect(linesOf(report, 'jobs')).toMatch(
        /^problem: .*nobody cannot reach .* \$ chmod o\+x \S+\/closed OR \$ quorate up … --data FOLDER$/m,
      );
    });

    it('lacks a folder for sandboxes', () => {
      expect(linesOf(report, 'jobs')).toMatch(/^problem: --sandbox-path .* \$ mkdir -p \S+\/tools$/m);
    });

    it('passes after the repairs, and keeps nothing of the trials', async () => {
      runRepairs(linesOf(report, 'jobs'));
      const after = await doctorAfter('', flags);
      for (const check of ['sandbox', 'image', 'jobs'] as const) expect(linesOf(after, check)).toMatch(/^ok: [^\n]+$/);
      expect(readdirSync(join(temp.path, 'closed'))).toEqual([]);
    });

    it('has a full disk', async () => {
      const disk = folder('disk');
      const fill = `mount -t tmpfs -o size=8m none ${disk}; head -c 8100k /dev/zero >${disk}/large`;
      const full = await doctorAfter(fill, ['--data', join(disk, 'data'), '--no-runner']);
      expect(linesOf(full, 'space')).toMatch(/^problem: 92KiB of 8MiB are free/);
      expect(linesOf(full, 'data')).toMatch(/^warning: .* is in memory/);
    });
  });

  describe('of another user', () => {
    it('may not create the data folder', async () => {
      const report = await doctorAfter('', ['--data', join(temp.path, 'new')], asUserWithoutRoot(folder('first')));
      expect(linesOf(report, 'data')).toMatch(/^problem: .*EACCES.* \$ sudo install -d -m 700 -o 64321 /);
      expect(linesOf(report, 'sandbox')).toMatch(/^skipped/);
    });

    it('has a data folder of root', async () => {
      const report = await doctorAfter('', ['--data', folder('of-root', 0o700)], asUserWithoutRoot(folder('second')));
      expect(linesOf(report, 'data')).toMatch(
        /^problem: .*belongs to user 0.* \$ sudo quorate doctor OR \$ sudo -u '#0' [^$]*$/,
      );
    });

    it('has no subordinate ids, and may not open its log or the device for networks', async () => {
      const own = folder('third');
      const data = folder('of-user', 0o700);
      chownSync(data, USER.uid, USER.uid);
      folder('of-user/log', 0o700);
      const user = asUserWithoutRoot(own, `: >/etc/subuid; chmod 600 ${own}/tun`);
      const report = await doctorAfter('', ['--data', data], user);
      expect(linesOf(report, 'data')).toMatch(/^problem: .* \$ sudo chown -R 64321:64321 \S+\/log$/m);
      expect(linesOf(report, 'image')).toMatch(/^warning: .* \$ sudo usermod --add-subuids \S+ .* quorate-test$/);
      expect(linesOf(report, 'sandbox')).toMatch(/^warning: .*tun.* \$ sudo chmod 666 \/dev\/net\/tun$/);
    });
  });
});

describe('a running node', () => {
  const engines = { command: { kind: 'command', command: ['false'], env: { LOGIN: 'planted-in-an-engine' } } };
  const cluster = useCluster({
    size: 1,
    flags: ['--isolation', 'process', '--label', 'rack=7', '--engines', JSON.stringify(engines)],
  });

  it('gets the token of its data folder also if QUORATE_URL names it, and no other node does', async () => {
    const [own = ''] = await cluster().urls();
    const runnerCheck = async (url: string) => {
      const args = ['doctor', '--json', '--data', cluster().node(0).dataDir];
      return linesOf((await runQuorate(args, { env: { QUORATE_URL: url } })).stdout, 'runners');
    };
    expect(await runnerCheck(own)).toMatch(/^ok/);
    expect(await runnerCheck(own.replace('127.0.0.1', 'localhost'))).not.toMatch(/^ok/);
  });

  it('is found by its data folder, and its bundle has no secret of the cluster', async () => {
    const node = cluster().node(0);
    const [url = ''] = await cluster().urls();
    const admin = await cluster().adminToken();
    const poolToken = await cluster().poolToken();
    const client = await cluster().client(node);
    await client.secrets.set({ name: 'PLANTED' }, 'planted-as-a-secret');
    const job = await client.jobs.submit({
      command: ['sh', '-c', 'echo $PLANTED $PLAIN $QUORATE_TOKEN planted-in-a-command'],
      env: { PLAIN: 'planted-in-a-variable' },
      secrets: ['PLANTED'],
    });
    await client.jobs.wait(job.id);
    const env = { QUORATE_URL: url, QUORATE_TOKEN: admin };
    const pool = {
      driver: { kind: 'command', parameters: { login: 'planted-in-a-pool' } },
      machine: { cpu: 1, memory: '1GiB' },
      max: 1,
    };
    expect(await runQuorate(['pool', 'set', 'own', '-'], { env, stdin: JSON.stringify(pool) })).toMatchObject({
      code: 0,
    });
    await client.call('POST /v1/pools/:name/pause', { params: { name: 'own' } });

    const bundle = join(temp.path, 'bundle.json');
    const { stdout } = await runQuorate([
      'doctor',
      '--json',
      '--data',
      node.dataDir,
      '--bundle',
      bundle,
      '--log',
      node.logPath,
    ]);
    expect(linesOf(stdout, 'address')).toMatch(/^(ok: [^\n]+(accepts connections|is ready)\n?){5}$/);
    expect(linesOf(stdout, 'settings')).toBe('ok: those of the last start are valid');
    expect(linesOf(stdout, 'versions')).toMatch(/^ok/);
    expect(linesOf(stdout, 'runners')).toBe('ok: 1 of 1 can get jobs');
    expect(linesOf(stdout, 'pools')).toBe('warning: own is paused $ quorate pool resume own');
    expect(linesOf(stdout, 'backup')).toMatch(/^warning: no backup/);

    const text = readFileSync(bundle, 'utf8');
    const files = ['join.token', 'cluster.key', 'node.key'].map((name) =>
      readFileSync(join(node.dataDir, name), 'utf8'),
    );
    const secrets = [admin, poolToken, ...files].map((secret) => secret.trim().slice(-20));
    expect([...secrets, 'planted-'].filter((secret) => text.includes(secret))).toEqual([]);
    expect(text).toMatch(/"rack": "7"[^]*"appliedIndex"[^]*the runner process has started[^]*Quorate is up/);
  });

  it('checks the token of a worker without registering one', async () => {
    const [url = ''] = await cluster().urls();
    const tokenLine = async (token: string): Promise<string> => {
      const flags = ['--data', join(temp.path, 'worker'), '--isolation', 'process', '--url', url];
      const { stdout } = await runQuorate(['doctor', 'worker', '--json', ...flags], { env: { QUORATE_TOKEN: token } });
      return linesOf(stdout, 'token');
    };
    const known = await cluster().poolToken();
    const unknown = `qt_${'0'.repeat(16)}_${'A'.repeat(43)}`;
    const [ofKnown, ofUnknown] = await Promise.all([tokenLine(known), tokenLine(unknown)]);
    expect(ofKnown).toMatch(/^ok/);
    expect(ofUnknown).toMatch(/^problem: .* \$ quorate token create --worker/);
    expect((await (await cluster().client(cluster().node(0))).call('GET /v1/runners')).items).toHaveLength(1);
  });
});
