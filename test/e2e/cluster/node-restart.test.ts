import { access, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterView } from '../../../src/api/views/views.ts';
import { isAlive } from '../../support/processes.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { needs } from '../../support/needs/needs.ts';

/** The command becomes the first process of a PID namespace, whose other processes the kernel kills when it exits. */
const AS_CONTAINER = [
  ...(process.getuid?.() === 0 ? [] : ['--map-root-user']),
  '--pid',
  '--mount-proc',
  '--kill-child',
];

/** Ends when the test creates the file `go`, so that nothing here depends on speed. */
function heldJob(go: string): object {
  return { command: ['sh', '-c', `echo before; until [ -e '${go}' ]; do sleep 0.05; done; echo after; exit 5`] };
}

describe('a node that stops while a job runs', () => {
  const cluster = useCluster({ size: 1 });

  it.each([
    ['killed with -9', (node: NodeProcess) => node.killNode()],
    ['stopped with SIGTERM', (node: NodeProcess) => node.stop()],
  ])('finds the job again after being %s', async (how, end) => {
    const node = cluster().node(0);
    const go = `${cluster().folder}/go-${how.replaceAll(' ', '-')}`;
    const { id } = await node.api.submit(heldJob(go));
    await waitUntil('the job to write', async () => ((await node.api.logs(id)) === 'before\n' ? true : null));
    const { runner } = (await node.requireFile()).pids;

    await end(node);
    expect(runner !== null && isAlive(runner)).toBe(true);
    await cluster().restart(node);
    expect((await node.requireFile()).pids.runner).toBe(runner);
    expect((await node.api.job(id)).state).toBe('running');

    await touch(go);
    const job = await node.api.waitFinal(id);
    expect(job).toMatchObject({ state: 'failed', exitCode: 5 });
    expect(job.attempts).toHaveLength(1);
    expect(await node.api.logs(id)).toBe('before\nafter\n');
  });

  it('has the result of a job that ended while the node was down', async () => {
    const node = cluster().node(0);
    const go = `${cluster().folder}/go-away`;
    const done = `${cluster().folder}/done-away`;
    const { id } = await node.api.submit({
      command: ['sh', '-c', `echo before; until [ -e '${go}' ]; do sleep 0.05; done; touch '${done}'; exit 6`],
    });
    await waitUntil('the job to write', async () => ((await node.api.logs(id)) === 'before\n' ? true : null));

    await node.killNode();
    await touch(go);
    await waitUntil('the job to end', async () => ((await exists(done)) ? true : null));
    await cluster().restart(node);

    const job = await node.api.waitFinal(id);
    expect(job).toMatchObject({ state: 'failed', exitCode: 6 });
    expect(job.attempts).toHaveLength(1);
  });

  it('keeps finished jobs and their logs', async () => {
    const node = cluster().node(0);
    const { id } = await node.api.submit({ command: ['echo', 'kept'] });
    const before = await node.api.waitFinal(id);
    await node.killNode();
    await cluster().restart(node);
    expect(await node.api.job(id)).toEqual(before);
    expect(await node.api.logs(id)).toBe('kept\n');
    expect(await node.api.runners()).toMatchObject([{ labels: { host: node.name } }]);
  });

  it('gives the job its grace period and queues it again if its container ends', needs('userNamespaces'), async () => {
    const node = cluster().node(0);
    const { nodeId } = await node.requireFile();
    await cluster().wantVoters(1);
    const folder = join(cluster().folder, 'container');
    const prefix = ['sh', '-c', 'echo $$ >unshare.pid && exec unshare "$@"', 'sh', ...AS_CONTAINER];
    const container = new NodeProcess({ name: 'container', folder, place: { prefix, env: {}, socketPath: null } });
    onTestFinished(() => container.destroy());
    const ports = ['--http', '--p2p', '--grpc'].flatMap((flag) => [flag, '127.0.0.1:0']);
    // With this lease, only a report can end the attempt.
    await container.start('up', ['--join', await node.readSecret('join.token'), '--runner-lease', '1h', ...ports]);
    await node.api.http.post(`/v1/runners/${nodeId}/drain`, {});
    const script = `[ "$QUORATE_ATTEMPT" = 2 ] && exit; trap 'sleep 0.2; echo saved; exit 0' TERM; echo up; sleep 600 & wait`;
    const { id } = await node.api.submit({ command: ['sh', '-c', script] });
    await waitUntil('the job to write', async () => ((await node.api.logs(id)) === 'up\n' ? true : null));
    await waitUntil('the different lease to be reported', async () => {
      const { nodeWarnings } = (await node.api.http.get('/v1/cluster')).json<ClusterView>();
      return nodeWarnings?.find(({ detail }) => detail.includes('--runner-lease')) ?? null;
    });

    // The ids in its node.json are those inside the namespace.
    const outer = (await readFile(join(folder, 'unshare.pid'), 'utf8')).trim();
    const first = Number(await readFile(`/proc/${outer}/task/${outer}/children`, 'utf8'));
    expect(first).toBeGreaterThan(1);
    process.kill(first, 'SIGTERM');
    expect(await container.ended()).toEqual({ code: 0, signal: null });
    const stopped = { state: 'lost', reason: 'its runner was stopped', exitCode: 0 };
    expect(await node.api.job(id)).toMatchObject({ state: 'queued', attempts: [stopped] });

    await node.api.http.post(`/v1/runners/${nodeId}/undrain`, {});
    expect(await node.api.waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [stopped, { runner: nodeId }] });
    expect((await node.api.http.get(`/v1/jobs/${id}/logs?attempt=1`)).text).toBe('up\nsaved\n');
  });
});

function touch(path: string): Promise<void> {
  return writeFile(path, '');
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
