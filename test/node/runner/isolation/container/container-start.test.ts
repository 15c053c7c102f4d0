import { execFileSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Assignment, ContainerImage } from '../../../../../node/runner/protocol/ports.ts';
import { BEFORE_IN_IMAGE } from '../../../../../src/jobs/isolation.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { USER } from '../../../../support/user-without-root.ts';
import { tempDataDir, until, useSharedNode } from '../../support.ts';
import { hostSystem, imageOf } from '../host-image.ts';
import { startRunnerOfUser } from '../start-runner-of-user.ts';

const sh = (script: string) => ['sh', '-c', script];
const IN_IMAGE = { [BEFORE_IN_IMAGE]: 'true' };

describe.each(['with', 'without'])('the containers of a job, of a node %s root', needs('containers'), (root) => {
  const options = { graceMs: 30_000 };
  const uid = root === 'with' ? 0 : USER.uid;
  const shared = useSharedNode(options, async (dataDir) => {
    if (root === 'without') await startRunnerOfUser(dataDir, options);
  });
  const system = needs('containers').skip ? '' : hostSystem(uid);

  function start(spec: Partial<Assignment['spec']>, job: Partial<ContainerImage> = {}, more: Partial<Assignment> = {}) {
    const images = {
      job: imageOf(system, job),
      services: (spec.services ?? []).map(() => imageOf(system)),
      helper: imageOf(system, { env: ['PATH=/bin', 'FROM=helper'] }),
    };
    return shared().start({ image: 'test', command: [], ...spec }, { isolation: 'image', images, ...more });
  }

  async function run(...what: Parameters<typeof start>) {
    const key = start(...what);
    const { end } = await shared().ended(key);
    const lines = shared().output(key).trimEnd().split('\n');
    return { ...shared().layout(key), end, lines, stderr: shared().output(key, 'stderr') };
  }

  test('run the helper around the command, with its user, folder, variables and input', async () => {
    const show = (name: string) =>
      sh(`echo ${name} $FROM $OWN $(id -u) $(cat) $(ls) $QUORATE_EXIT_CODE; touch ${name}`);
    const helper = { before: show('before'), after: show('after') };
    const spec = { helper, command: show('job'), env: { OWN: 'own' }, stdin: 'input' };
    const { end, lines, stderr } = await run(spec, { user: 'app' });
    expect(stderr).toBe('');
    expect(lines).toEqual([
      'before helper own 1234 input',
      'job image own 1234 input before',
      'after helper own 1234 input before job 0',
    ]);
    expect(end.outcome).toBe('succeeded');
  });

  test.each([
    { before: 3, job: 0, after: 0, exitCode: 3, ran: ['before'] },
    { before: 0, job: 4, after: 0, exitCode: 4, ran: ['before', 'job', 'after 4'] },
    { before: 0, job: 4, after: 5, exitCode: 4, ran: ['before', 'job', 'after 4'] },
    { before: 0, job: 0, after: 5, exitCode: 5, ran: ['before', 'job', 'after 0'] },
  ])('end with $exitCode after $before, $job and $after', async ({ before, job, after, exitCode, ran }) => {
    const exit = (name: string, code: number) => sh(`echo ${name} $QUORATE_EXIT_CODE; exit ${code}`);
    const helper = { before: exit('before', before), after: exit('after', after) };
    const { end, lines } = await run({ helper, command: exit('job', job) });
    expect(end).toMatchObject({ outcome: 'failed', exitCode });
    expect(lines).toEqual(ran);
  });

  test("run the first helper in the job's image on request, without the entrypoint, and keep its files", async () => {
    const helper = { before: sh('echo $FROM $(id -u) $HOME; echo kept >/tmp/note'), after: sh('echo $FROM') };
    const entrypoint = ['sh', '-c', 'echo entrypoint $(cat /tmp/note)'];
    const { lines, stderr } = await run({ helper, env: IN_IMAGE }, { entrypoint });
    expect(stderr).toBe('');
    expect(lines).toEqual(['image 0 /root', 'entrypoint kept', 'helper']);
  });

  test.each([
    { user: 'app', seen: 'app /srv' },
    { user: '4321', seen: 'job /tmp' },
  ])("give the user $user an account and a home folder in the job's image", async ({ user, seen }) => {
    const helper = { before: sh('echo $(id -un) $HOME') };
    const { lines } = await run({ helper, env: IN_IMAGE, command: sh(':') }, { user });
    expect(lines).toEqual([seen]);
  });

  test("show the helper's image to the first helper only, which cannot change it", async () => {
    const before = sh('cat /quorate/helper/etc/passwd; touch /quorate/helper/etc/passwd; :');
    const { lines, stderr } = await run({ helper: { before }, env: IN_IMAGE, command: sh('ls -A /quorate/helper') });
    expect(lines).toEqual(readFileSync(join(system, 'etc/passwd'), 'utf8').trimEnd().split('\n'));
    expect(stderr).toContain('Read-only file system');
  });

  test('do not start the command if its /dev has become a link', async () => {
    const outside = tempDataDir();
    chownSync(outside, uid, uid);
    const before = sh('echo ready; until [ -e replaced ]; do sleep 0.05; done');
    const key = start({ helper: { before }, env: IN_IMAGE, command: sh('echo job') });
    const { container, stdout, work } = shared().layout(key);
    await until(() => existsSync(stdout) && shared().output(key).includes('ready'));
    const pid = readFileSync(join(container, 'before.pid'), 'utf8').trim();
    const [, runtime] = /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
    const devices = `/proc/${runtime}/root${container}/job/rootfs/dev`;
    const replace = 'rename($ARGV[0], "$ARGV[0].moved") && symlink($ARGV[1], $ARGV[0]) or die $!';
    const enter = root === 'with' ? [] : ['--user'];
    execFileSync('/usr/bin/nsenter', [
      '--target',
      runtime!,
      ...enter,
      '--net',
      'perl',
      '-e',
      replace,
      devices,
      outside,
    ]);
    writeFileSync(join(work, 'replaced'), '');
    expect((await shared().ended(key)).end.reason).toContain('its helper has replaced the folder /dev');
    expect(readdirSync(outside)).toEqual([]);
  });

  test('fail if the helper cannot start', async () => {
    const { end, lines, stderr } = await run({ helper: { before: ['missing'] }, command: sh('echo job') });
    expect(end.outcome).toBe('failed');
    expect(lines).toEqual(['']);
    expect(stderr).toContain('missing');
  });

  test('run only the command on a machine without an image for helpers', async () => {
    const images = { job: imageOf(system), services: [] };
    const { lines } = await run({ helper: { before: sh('exit 1') }, command: sh('echo job') }, {}, { images });
    expect(lines).toEqual(['job']);
  });

  test('get exactly the variables that the helper has written, whatever these contain', async () => {
    const value = `é "],"cwd":"/tmp"}} \\ \\u0041 $(id) %s \t\u0001\n\nend`;
    const before = sh(`printf '%s\\0' "ODD=$VALUE" FROM=helper >$QUORATE_VARIABLES/job
      printf 'ONLY=service' >$QUORATE_VARIABLES/service-1`);
    const service = sh('echo "$ONLY ${ODD-unset}" >/builds/seen; touch /builds/done');
    const command = sh('until [ -e /builds/done ]; do sleep 0.05; done; printf "%s|" "$ODD" "$FROM" "$ONLY" >seen');
    const { end, work } = await run({
      helper: { before },
      command,
      services: [{ image: 'db', command: service }],
      env: { VALUE: value },
      buildsFolder: true,
    });
    expect(end.outcome).toBe('succeeded');
    expect(readFileSync(join(work, 'seen'), 'utf8')).toBe(`${value}|helper|image|`);
    expect(readFileSync(join(work, 'builds/seen'), 'utf8')).toBe('service unset\n');
  });

  test('run the helper after a command that was cancelled', async () => {
    const command = sh(`trap 'exit 7' TERM; echo ready; while sleep 0.05; do :; done; exit 7`);
    const key = start({ helper: { after: sh('echo after $QUORATE_EXIT_CODE') }, command });
    await until(() => existsSync(shared().layout(key).stdout) && shared().output(key).includes('ready'));
    shared().supervisor.stop(key, 'cancelled');
    expect((await shared().ended(key)).end.outcome).toBe('cancelled');
    expect(shared().output(key)).toBe('ready\nafter 7\n');
  });

  test('do not start the command after a cancellation during the first helper', async () => {
    const before = sh(`trap 'exit 0' TERM; echo ready; while sleep 0.05; do :; done; exit 0`);
    const key = start({ helper: { before }, command: sh('echo job') });
    await until(() => existsSync(shared().layout(key).stdout) && shared().output(key).includes('ready'));
    shared().supervisor.stop(key, 'cancelled');
    expect((await shared().ended(key)).end.outcome).toBe('cancelled');
    expect(shared().output(key)).toBe('ready\n');
  });

  test('keep their builds folder if one of them replaces it by a link', async () => {
    const outside = tempDataDir();
    chownSync(outside, uid, uid);
    const before = ['perl', '-e', 'rename("builds", "moved") && symlink($ARGV[0], "builds") or die $!', outside];
    const { end, work } = await run({ helper: { before }, command: sh('touch /builds/made'), buildsFolder: true });
    expect(end.outcome).toBe('succeeded');
    expect(readdirSync(outside)).toEqual([]);
    expect(existsSync(join(work, 'moved/made'))).toBe(true);
  });

  test.each(['image', 'sandbox'] as const)('are refused a link as the builds folder of an %s', async (isolation) => {
    const inputs = join(shared().dataDir, `inputs-${isolation}`);
    mkdirSync(inputs);
    symlinkSync('/etc', join(inputs, 'builds'));
    chownSync(inputs, uid, uid);
    const { end } = await run({ command: sh('ls /builds'), buildsFolder: true }, {}, { inputs, isolation });
    expect(end).toMatchObject({ outcome: 'failed', reason: 'the input builds is not a folder' });
  });
});
