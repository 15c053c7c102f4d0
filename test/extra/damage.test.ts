import { cp, lstat, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runQuorate } from '../support/command-line/command-line.ts';
import { damagesIn, flipInTable, inflict } from '../support/file-damage.ts';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { useCluster } from '../support/nodes/use-cluster.ts';
import { randomRuns, SEED } from '../support/random-runs.ts';

/** Compression leaves this text as it is. */
const TEXT = 'Zq7wX4Kd9Vb';
const COMMAND = ['echo', TEXT];
const REPAIR = /docs\/operations\/recovery\.md#damaged-data|give all settings of this node again/;

/** Runs a job, and restarts the node, which moves the job into a table. */
async function storeJob(cluster: TestCluster, node: NodeProcess): Promise<string> {
  const { id } = await node.api.submit({ command: COMMAND });
  await node.api.waitFinal(id);
  await node.stop();
  await cluster.restart(node);
  return id;
}

async function asAdmin(cluster: TestCluster, node: NodeProcess, args: readonly string[]) {
  const { http } = await node.requireFile();
  return await runQuorate(args, { env: { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster.adminToken() } });
}

describe('a cluster of one', () => {
  const cluster = useCluster({ size: 1 });

  it(
    'gives right answers or names the repair, whichever file is damaged',
    { timeout: randomRuns(600_000) },
    async () => {
      const node = cluster().node(0);
      const id = await storeJob(cluster(), node);
      await node.stop();
      node.destroy();
      const intact = join(cluster().folder, 'intact');
      await cp(node.dataDir, intact, { recursive: true, filter: async (path) => !(await lstat(path)).isSocket() });
      const resetFolder = async (): Promise<void> => {
        await rm(node.dataDir, { recursive: true, maxRetries: 5 });
        await cp(intact, node.dataDir, { recursive: true });
      };
      // The seed decides which half of the damages is tried.
      const damages = (await damagesIn(intact, randomRuns(1))).filter((_, at) => (at + (at >> 1) + SEED) % 2 === 0);
      for (const damage of damages) {
        await resetFolder();
        await inflict(node.dataDir, damage);
        await cluster()
          .restart(node)
          .catch(() => undefined);
        if (node.running) {
          expect(await node.api.job(id), JSON.stringify(damage)).toMatchObject({
            state: 'succeeded',
            spec: { command: COMMAND },
          });
          await node.stop();
        } else expect(node.logTail().split('\n').slice(-4).join('\n'), JSON.stringify(damage)).toMatch(REPAIR);
        node.destroy();
      }
      await resetFolder();
      await cluster().restart(node);
    },
  );

  it('stops for a damaged blob index, and rebuilds it at its next start', async () => {
    const node = cluster().node(0);
    await storeJob(cluster(), node);
    await flipInTable(join(node.dataDir, 'blobs/index'), 'filter.leveldb');
    expect((await node.ended()).code).toBe(1);
    expect(node.logTail()).toMatch(/blobs\/index.*wrong checksum.*Start the node again/);
    await cluster().restart(node);
    expect(node.logTail()).toContain('the blob index was damaged and is rebuilt');
  });

  it('makes no backup of a damaged state, and continues from an earlier backup', async () => {
    const node = cluster().node(0);
    const id = await storeJob(cluster(), node);
    const backups = join(cluster().folder, 'backups');
    expect(await asAdmin(cluster(), node, ['backup', '--full', backups])).toMatchObject({ code: 0 });
    await flipInTable(join(node.dataDir, 'state/state-1'), TEXT);
    expect((await asAdmin(cluster(), node, ['backup', join(cluster().folder, 'damaged')])).code).not.toBe(0);
    expect((await node.ended()).code).toBe(1);
    expect(node.logTail()).toMatch(/wrong checksum.*quorate restore/);

    node.destroy();
    await rm(node.dataDir, { recursive: true, maxRetries: 5 });
    expect(await runQuorate(['restore', backups, '--data', node.dataDir, '--take-over'])).toMatchObject({ code: 0 });
    await cluster().restart(node);
    expect((await node.api.job(id)).spec.command).toEqual(COMMAND);
  });
});

describe('a member of three', () => {
  const cluster = useCluster({ size: 3 });

  it('stops when its state is damaged while it runs, stays down, and rejoins', async () => {
    const witness = cluster().node(0);
    const victim = cluster().node(1);
    const id = await storeJob(cluster(), victim);
    await flipInTable(join(victim.dataDir, 'state/state-1'), TEXT);
    expect((await victim.ended()).code).toBe(1);
    expect(victim.logTail()).toMatch(/state-1.*wrong checksum.*quorate rejoin/);
    await victim.launch('up', []);
    expect((await victim.ended()).code).toBe(1);

    expect(await asAdmin(cluster(), witness, ['rejoin', '--data', victim.dataDir])).toMatchObject({ code: 0 });
    await victim.start('up', []);
    await cluster().settled();
    expect((await victim.api.job(id)).spec.command).toEqual(COMMAND);
  });
});
