import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { uploadFolder } from '../../../node/client/files.ts';
import { hostSystem } from '../../node/runner/isolation/host-image.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE, TestCluster } from '../../support/nodes/cluster.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const MIB = 1024 * 1024;
const DISK_MIB = 128;
/** Less than a tenth of the disk, which is the limit of idle caches. */
const IDLE_MIB = 10;
/** This leaves the tenth of the disk below which a runner pauses, but does not fit beside idle content. */
const LARGE_MIB = 113;

function folderIn(parent: string, mib: number): string {
  const folder = mkdtempSync(join(parent, 'files-'));
  writeFileSync(join(folder, 'data'), randomBytes(mib * MIB));
  return folder;
}

/** Returns the variables with which podman accepts the registries of tests. */
function trustingRegistries(folder: string): Record<string, string> {
  const registries = join(folder, 'registries.conf');
  writeFileSync(registries, '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
  return { CONTAINERS_REGISTRIES_CONF: registries };
}

describe('a job that fits on a small disk only without idle content', needs('containers', 'mounts'), () => {
  const cluster = useCluster({ size: 1, flags: [...LONG_LEASE, '--no-runner'] });
  const system = needs('containers').skip ? '' : hostSystem();
  let largeInputs: object;

  const folderWith = (mib: number): string => folderIn(cluster().folder, mib);

  async function inputsOf(mib: number): Promise<object> {
    return { rootDigest: await uploadFolder(await cluster().client(cluster().node(0)), folderWith(mib)) };
  }

  async function expectSuccess(spec: object): Promise<void> {
    const { api } = cluster().node(0);
    const { id } = await api.submit({ command: ['true'], retry: 'never', ...spec });
    const { attempts } = await api.waitFinal(id);
    expect(attempts, JSON.stringify(attempts.map(({ reason }) => reason))).toMatchObject([{ state: 'succeeded' }]);
  }

  beforeAll(async () => {
    const folder = join(cluster().folder, 'small');
    mkdirSync(folder);
    const mount = `mkdir "$0/work" && mount -t tmpfs -o size=${DISK_MIB}m none "$0/work" && exec "$@"`;
    const prefix = ['unshare', '--mount', 'sh', '-c', mount, folder];
    const place = { prefix, env: trustingRegistries(cluster().folder), socketPath: null };
    await cluster().runnerOf(await cluster().launchWorker({ folder, place }));
    await cluster().untilOffered('image');
    largeInputs = await inputsOf(LARGE_MIB);
  });

  const FILL = {
    inputs: async () => await expectSuccess({ inputs: await inputsOf(IDLE_MIB) }),
    async caches() {
      const command = ['sh', '-c', `mkdir cache; head -c ${IDLE_MIB}M /dev/urandom >cache/data`];
      await expectSuccess({ command, caches: [{ key: randomBytes(4).toString('hex'), path: 'cache' }] });
    },
    async images(mib = IDLE_MIB) {
      const root = folderWith(mib);
      cpSync(system, root, { recursive: true });
      await expectSuccess({ command: ['id'], image: (await startImageRegistry([root])).image });
    },
  };

  it.each(Object.keys(FILL) as (keyof typeof FILL)[])('gets its inputs beside %s', async (kind) => {
    await FILL[kind]();
    await expectSuccess({ inputs: largeInputs });
  });

  it('gets the space that it has requested beside an image', async () => {
    await FILL.images(45);
    const command = ['sh', '-c', `[ $(($(stat -f -c '%a * %S' .) / ${MIB})) -gt 100 ]`];
    await expectSuccess({ command, resources: { disk: '65MiB' } });
  });
});

it('a member removes an idle image for an upload', needs('containers', 'mounts'), async () => {
  function place(_name: string, folder: string) {
    const data = join(folder, 'data');
    mkdirSync(data, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m,mode=700`, 'small', data]);
    return { prefix: [], env: trustingRegistries(folder), socketPath: null };
  }
  const cluster = await TestCluster.start({ size: 1, flags: LONG_LEASE, site: { place } });
  const { api, dataDir } = cluster.node(0);
  onTestFinished(async () => {
    cluster.end();
    execFileSync('umount', ['--lazy', dataDir]);
    await cluster.removeFolder();
  });
  await cluster.untilOffered('image');
  const root = folderIn(cluster.folder, 45);
  cpSync(hostSystem(), root, { recursive: true });
  const { id } = await api.submit({ command: ['id'], image: (await startImageRegistry([root])).image });
  expect(await api.waitFinal(id)).toMatchObject({ state: 'succeeded' });
  const upload = uploadFolder(await cluster.client(cluster.node(0)), folderIn(cluster.folder, 90));
  await expect(upload).resolves.toMatch(/^sha256:/);
});
