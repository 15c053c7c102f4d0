import { execFile } from 'node:child_process';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { freeAddress, freePort } from '../../support/free-address.ts';
import { LONG_LEASE, STEADY_LEADER } from '../../support/nodes/cluster.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { WorkerProcess } from '../../support/nodes/worker-process.ts';
import { waitUntil } from '../../support/wait-until.ts';

const FLAGS = [...STEADY_LEADER, ...LONG_LEASE, '--isolation', 'process'];
const cluster = useCluster({ size: 3, flags: FLAGS });
const api = () => cluster().node(0).api;

/** A runner process tries its isolations after its start, and `cp` fails if their folders vanish meanwhile. */
async function copyFolder(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true });
  await waitUntil(`a complete copy of ${from}`, async () => {
    await rm(to, { recursive: true, force: true });
    return await promisify(execFile)('cp', ['-a', from, to]);
  });
}

/** Copies the folder as it is at one moment, as the snapshot of a disk does. */
async function takeImage(node: NodeProcess, to: string): Promise<void> {
  node.pause();
  await copyFolder(node.dataDir, to).finally(() => node.resume());
}

/** Starts a job that runs until the returned function lets it finish. */
async function holdJob(host: string): Promise<() => Promise<void>> {
  const release = join(cluster().folder, `release-${host}`);
  const command = ['sh', '-c', `until [ -e ${release} ]; do sleep 0.1; done`];
  const { id } = await api().submit({ command, constraints: [`host == ${host}`] });
  await waitUntil('the job to run', async () => (await api().job(id)).state === 'running' || null);
  return async () => {
    await writeFile(release, '');
    expect(await api().waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
  };
}

async function runJob(host: string): Promise<void> {
  const { id } = await api().submit({ command: ['true'], constraints: [`host == ${host}`] });
  expect((await api().waitFinal(id)).state).toBe('succeeded');
}

async function warnings(code: string): Promise<string> {
  const { nodeWarnings = [] } = await (await cluster().client(cluster().node(0))).call('GET /v1/cluster', {});
  return nodeWarnings.flatMap((warning) => (warning.code === code ? [warning.detail] : [])).join('\n');
}

async function rejoin(node: NodeProcess): Promise<string> {
  const env = { QUORATE_URL: api().http.url, QUORATE_TOKEN: await cluster().adminToken() };
  const { code, stdout, stderr } = await runQuorate(['rejoin', '--data', node.dataDir], { env });
  expect(code, stderr).toBe(0);
  return stdout;
}

describe('a cluster whose members all get new addresses', () => {
  it('says how to go on, and continues when each member knows one other', async () => {
    const { nodes } = cluster();
    const { id } = await api().submit({ command: ['echo', 'before'], constraints: ['host == node-3'] });
    await api().waitFinal(id);
    await Promise.all(nodes.map((node) => node.stop()));
    const ports = await Promise.all(nodes.map(async () => ({ http: await freePort(), p2p: await freePort() })));
    const addressOf = (at: number, service: 'http' | 'p2p'): string => `127.0.0.${11 + at}:${ports[at]?.[service]}`;
    const flagsOf = (at: number): string[] => {
      const listen = ['--http', addressOf(at, 'http'), '--p2p', addressOf(at, 'p2p')];
      return [...listen, '--label', `host=node-${at + 1}`, ...FLAGS];
    };

    await cluster().node(0).launch('up', flagsOf(0));
    const env = { QUORATE_URL: `http://${addressOf(0, 'http')}`, QUORATE_TOKEN: await cluster().adminToken() };
    await waitUntil('the advice', () => cluster().node(0).logTail().includes('addressChanged') || null);
    const { stdout } = await runQuorate(['cluster', 'status', '--stale'], { env });
    expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(/has a new address.*--join HOST:PORT/);

    await cluster()
      .node(1)
      .launch('up', [...flagsOf(1), '--join', addressOf(0, 'p2p')]);
    await cluster()
      .node(2)
      .launch('up', [...flagsOf(2), '--join', addressOf(1, 'p2p')]);
    await Promise.all(nodes.map((node) => node.ready()));
    await cluster().settled();
    expect(await api().logs(id)).toBe('before\n');
    const spec = { command: ['sh', '-c', 'echo after > out'], outputs: ['out'], constraints: ['host == node-3'] };
    expect((await api().waitFinal((await api().submit(spec)).id)).state).toBe('succeeded');
    await waitUntil('the advice to end', async () => (await warnings('addressChanged')) === '' || null);
  });
});

describe('the data folder of a worker', () => {
  it('becomes a new worker where it is a copy, and the original keeps its job and its credential', async () => {
    const [first = '', second = ''] = await cluster().urls();
    const original = await cluster().launchWorker({ urls: [first], flags: ['--isolation', 'process'] });
    const { id } = await cluster().runnerOf(original);
    const finishJob = await holdJob(original.name);
    const launchCopy = async (name: string, token: string): Promise<WorkerProcess> => {
      const folder = join(cluster().folder, name);
      const copy = new WorkerProcess({ name, folder, urls: [second], token, flags: ['--isolation', 'process'] });
      cluster().workers.push(copy);
      await copyFolder(original.dataDir, copy.dataDir);
      copy.launch();
      return copy;
    };

    const withToken = await launchCopy('with-token', await cluster().poolToken());
    expect((await cluster().runnerOf(withToken)).id).not.toBe(id);
    await runJob(withToken.name);
    expect(await withToken.stop()).toBe(0);

    const withoutToken = await launchCopy('without-token', '');
    expect(await withoutToken.ended()).toBe(4);
    expect(withoutToken.logTail()).toMatch(/copy.*--token/);

    expect(await warnings('workerCopied')).toContain(id);
    await finishJob();
    expect((await cluster().runnerOf(original)).id).toBe(id);
    expect(await readFile(join(original.folder, 'worker.log'), 'utf8')).not.toContain('the connection has ended');
    await original.stop();
  });
});

describe('the data folder of a member', () => {
  it('is refused as a copy while the original runs, which keeps its job, its address and its membership', async () => {
    const original = cluster().node(1);
    const { nodeId } = await original.requireFile();
    const recordOf = async () => (await api().cluster()).members.find(({ id }) => id === nodeId);
    const { addresses } = (await recordOf()) ?? {};
    const finishJob = await holdJob(original.name);
    const copy = cluster().add();
    await takeImage(original, copy.dataDir);
    const listen = ['--http', await freeAddress(), '--p2p', await freeAddress(), '--grpc', await freeAddress()];

    for (let start = 0; start < 2; start += 1) {
      await copy.launch('up', [...listen, ...FLAGS]);
      expect((await copy.ended()).code, copy.logTail()).toBe(4);
    }
    expect(copy.logTail()).toMatch(/is a copy.*quorate rejoin/);
    expect(await warnings('memberCopied')).toContain(nodeId);
    await finishJob();

    expect(await rejoin(copy)).toContain('stays a member');
    copy.token = await cluster().adminToken();
    await copy.start('up', [...listen, ...FLAGS]);
    expect(await recordOf()).toMatchObject({ role: 'voter', addresses });
    await api().removeMember((await copy.requireFile()).nodeId);
    await copy.ended();
    cluster().nodes.pop();
  });

  it('can be moved after a crash', async () => {
    const node = cluster().node(2);
    await node.killMachine();
    await rename(node.dataDir, `${node.dataDir}-old`);
    await copyFolder(`${node.dataDir}-old`, node.dataDir);
    await cluster().restart(node);
    await runJob(node.name);
  });

  it('is refused when it was restored from an old image, also by a member that was restarted since', async () => {
    const node = cluster().node(2);
    const { nodeId } = await node.requireFile();
    const image = join(cluster().folder, 'image');
    await cluster().transferTo(cluster().node(0));
    await takeImage(node, image);
    await runJob(node.name);
    await node.killMachine();
    await rm(node.dataDir, { recursive: true });
    await rename(image, node.dataDir);
    const others = cluster().nodes.slice(0, 2);
    await Promise.all(others.map((other) => other.stop()));
    // Only the former leader is sure to know a later state than the image's. The other member might accept the node and
    // bring it up to date, so it starts afterwards.
    await cluster().node(0).launch('up', []);

    await node.launch('up', []);
    expect((await node.ended()).code, node.logTail()).toBe(4);
    expect(node.logTail()).toMatch(/old copy.*quorate rejoin/);
    await cluster().restart(cluster().node(1));
    await cluster().node(0).ready();
    expect(await warnings('memberCopied')).toContain(nodeId);

    await rejoin(node);
    await cluster().restart(node);
    await api().removeMember(nodeId);
    await cluster().settled();
    await waitUntil('the warning to end', async () => !(await warnings('memberCopied')).includes(nodeId) || null);
  });
});
