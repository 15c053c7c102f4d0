import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { needs } from '../../../../support/needs/needs.ts';
import { useSharedNode } from '../../support.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';
import { hostSystem, imageOf } from '../host-image.ts';
import { startRunnerOfUser } from '../start-runner-of-user.ts';
import { USER } from '../../../../support/user-without-root.ts';

const VIEW = readFileSync(new URL('view.sh', import.meta.url), 'utf8');

/** Runs podman in namespaces of its own. crun refuses a second hierarchy of control groups, so that is hidden. */
const PODMAN = `[ ! -d /sys/fs/cgroup/unified ] || mount -t tmpfs none /sys/fs/cgroup/unified
exec podman --root "$0/root" --runroot "$0/run" --storage-driver vfs run --rm --cgroups disabled --network none "$@"`;
/** The settings in which the defaults of Docker differ from those of podman. */
const AS_DOCKER = ['--shm-size=67108864', '--sysctl=net.ipv4.ip_unprivileged_port_start=0'];
/** Some machines refuse the limits that podman sets by default. */
const LIMITS = ['--ulimit=nofile=1024:1024', '--ulimit=nproc=1000:1000'];

/** The subjects in which a job may differ from a container of podman, by the reason. */
const DIFFERENCES = {
  'the marks of the engines': /^(file|mount) \/(\.dockerenv|run\/\.containerenv)/,
  'the folders of a job': /^mount \/quorate\//,
  'what the manual names': /^(file \/etc\/mtab|limit open files)/,
  'what the options above change': /^(limit processes|\w+ \/etc\/resolv\.conf)/,
  'what is as in Docker': /^(mount \/dev:|status Groups|setting net\/ipv4\/ping_group_range)/,
  'no devices or setuid programs in files of the machine': /^mount \/etc\/host/,
  'what an old pasta needs': /^setting net\/ipv4\/tcp_congestion_control/,
  'what only the root of the machine can read or create': /^(setting .*(xfrm|fastopen_key)|mount \/dev\/\w+: devtmpfs)/,
};

function comparable(view: string): readonly string[] {
  const isExempt = (line: string): boolean => Object.values(DIFFERENCES).some((subject) => subject.test(line));
  return view
    .split('\n')
    .filter((line) => !isExempt(line))
    .sort();
}

describe.each(['with', 'without'])('a job in an image, of a node %s root', needs('containers'), (root) => {
  const shared = useSharedNode({}, async (dataDir) => {
    if (root === 'without') await startRunnerOfUser(dataDir, {});
  });
  const system = needs('containers').skip ? '' : hostSystem(root === 'with' ? 0 : USER.uid);

  async function viewOfJob(env: Record<string, string> = {}) {
    const node = shared();
    const images = { job: imageOf(system), services: [] };
    const key = node.start({ image: 'test', command: ['sh', '-c', VIEW], env }, { isolation: 'image', images });
    const { end } = await node.ended(key);
    return { end, view: node.output(key) };
  }

  test('finds the kernel settings, limits, devices and mounts of a container of podman', async () => {
    const temp = await makeTempFolder('podman');
    onTestFinished(() => temp.remove());
    const container = [...AS_DOCKER, ...LIMITS, '--env=PATH=/bin', '--rootfs', `${system}:O`, 'sh', '-c', VIEW];
    const command = ['--mount', '--net', 'sh', '-c', PODMAN, temp.path, ...container];
    const ofPodman = comparable(execFileSync('unshare', command, { encoding: 'utf8' }));
    expect(ofPodman.length).toBeGreaterThan(100);
    expect(comparable((await viewOfJob()).view)).toEqual(ofPodman);
  });

  test('gets the shared memory that it asks for', async () => {
    expect((await viewOfJob({ QUORATE_SHM_SIZE: '1GiB' })).view).toMatch(/^mount \/dev\/shm: .*size=1048576k$/m);
    expect((await viewOfJob({ QUORATE_SHM_SIZE: 'much' })).end.reason).toContain('QUORATE_SHM_SIZE');
  });
});
