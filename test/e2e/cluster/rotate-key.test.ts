import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { ANY_PORTS, linesOf } from '../../support/doctor.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const cluster = useCluster({ size: 3, flags: ['--no-runner'] });

const keyOf = (node: NodeProcess): Promise<string> => readFile(join(node.dataDir, 'cluster.key'), 'utf8');

async function joinLines(token: string): Promise<string> {
  const flags = ['--data', join(cluster().folder, 'new'), '--no-runner', '--join', token, ...ANY_PORTS];
  return linesOf((await runQuorate(['doctor', '--json', ...flags])).stdout, 'join');
}

describe('quorate cluster rotate-key', () => {
  it('locks out old join tokens, while secrets, a worker and the running job of a team continue', async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    const removed = cluster().node(2);
    const worker = await cluster().launchWorker();
    const client = await cluster().client(first);
    await client.secrets.set({ name: 'PASSWORD' }, 'correct horse');
    const go = join(cluster().folder, 'go');
    const tokenFile = join(cluster().folder, 'job.token');
    const script = `echo $QUORATE_TOKEN > ${tokenFile}; until [ -e ${go} ]; do sleep 0.05; done; echo kept > out`;
    const grants = [{ projects: ['shop'], scopes: [...ROLES.maintainer], isolation: ['process' as const] }];
    const { token: teamToken } = await client.tokens.create({ name: 'shop', grants });
    const team = await first.withToken(teamToken);
    const held = await team.submit({
      project: 'shop',
      command: ['sh', '-c', script],
      isolation: 'process',
      outputs: ['out'],
    });
    const jobToken = await waitUntil(
      'the job',
      async () => (await readFile(tokenFile, 'utf8').catch(() => '')).trim() || null,
    );
    const oldKey = await keyOf(first);
    const oldToken = await first.readSecret('join.token');

    const env = { QUORATE_URL: (await cluster().urls())[1] ?? '', QUORATE_TOKEN: await cluster().adminToken() };
    const ofTeam = await runQuorate(['cluster', 'rotate-key'], { env: { ...env, QUORATE_TOKEN: teamToken } });
    expect(ofTeam.stderr).toMatch(/cluster:write.*forbidden/);
    const { nodeId } = await removed.requireFile();
    await removed.stop();
    await client.cluster.remove(nodeId, { force: true });
    expect(await runQuorate(['cluster', 'rotate-key'], { env })).toMatchObject({ code: 0 });
    await removed.launch('up', []);
    expect(await keyOf(first)).not.toBe(oldKey);
    expect(await keyOf(second)).toBe(await keyOf(first));

    const stranger = cluster().add();
    await stranger.launch('up', ['--join', oldToken, ...ANY_PORTS]);
    cluster().nodes.pop();
    const { token: newToken } = await client.cluster.invite();
    const trials = await Promise.all([oldToken, newToken].map(joinLines));
    expect(trials).toEqual([
      expect.stringMatching(/^problem: .*rotated its key/),
      expect.stringMatching(/^ok: [^\n]+$/),
    ]);
    const third = await cluster().join(newToken);
    // The new member knows the old key for the token of the job, and gets blobs from hosts that started with it.
    expect((await (await third.withToken(jobToken)).job(held.id)).id).toBe(held.id);
    await writeFile(go, '');
    expect(await team.waitFinal(held.id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
    const output = await third.api.http.get(`/v1/jobs/${held.id}/outputs/out`);
    expect(output).toMatchObject({ status: 200, text: 'kept\n' });
    const reader = { command: ['sh', '-c', 'test "$PASSWORD" = "correct horse"'], secrets: ['PASSWORD'] };
    expect(await third.api.waitFinal((await third.api.submit(reader)).id)).toMatchObject({ state: 'succeeded' });
    expect(worker.running).toBe(true);
    expect((await stranger.ended()).code).not.toBe(0);
    expect(stranger.logTail()).toContain('a rotation of the key ends all join tokens');
    expect(cluster().logTails()).not.toContain(await keyOf(first));

    await waitUntil('the warning', async () => removed.logTail().includes('keyRefused') || null);
    const report = await runQuorate(['doctor', '--json', '--data', removed.dataDir], {
      env: { QUORATE_TOKEN: env.QUORATE_TOKEN },
    });
    expect(linesOf(report.stdout, 'address')).toMatch(/^problem: .*refuse the cluster key.* \$ quorate rejoin/m);
    expect(linesOf(report.stdout, 'cluster')).toMatch(/^problem: [^\n]+ \$ quorate rejoin[^\n]+$/);
    expect(removed.running).toBe(true);

    await third.killNode();
    const refused = await runQuorate(['cluster', 'rotate-key'], { env });
    expect(refused.stderr).toMatch(/unreachable: \w+; start them, or use quorate cluster remove ID/);
  });
});
