import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { buildNextVersion, NEXT_LEVEL } from '../../support/nodes/other-versions.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import {
  accessTo,
  COMPARE_OFTEN,
  expectEqualStates,
  expectLevelBlocked,
  LEASE,
  raiseLevel,
  replaceProgram,
  type Three,
} from '../releases/upgrade-steps.ts';

const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

const programs = await makeTempFolder('versions');
afterAll(() => programs.remove());

describe('a cluster that is upgraded to a version with a new field, command and table', () => {
  const cluster = useCluster({ size: 3, flags: LEASE });
  const note = { body: '{"text":"a"}' };
  const greeting = { command: ['sh', '-c', 'echo $GREETING'], greeting: 'hello', resources: { cpu: 0.01 } };
  let next: string;

  it('refuses them until all members support them', async () => {
    next = await buildNextVersion(join(programs.path, 'next'));
    const [first, ...others] = cluster().nodes as Three<NodeProcess>;
    await replaceProgram(cluster(), first, next, COMPARE_OFTEN);
    await expectLevelBlocked(cluster(), LATEST_LEVEL, NEXT_LEVEL, [
      () => first.api.http.post('/v1/jobs', greeting),
      () => first.api.http.send('PUT', '/v1/notes/one', note),
    ]);
    for (const node of others) await replaceProgram(cluster(), node, next, COMPARE_OFTEN);
    await raiseLevel(cluster(), NEXT_LEVEL);

    expectStatus(await first.api.http.send('PUT', '/v1/notes/one', note), 200);
    for (const { name } of cluster().nodes) {
      const { id } = await first.api.submit({ ...greeting, constraints: [`host == ${name}`] });
      expect(await first.api.waitFinal(id)).toMatchObject({ state: 'succeeded' });
      expect(await first.api.logs(id)).toBe('hello\n');
    }
  }, 300_000);

  it('keeps the table across restarts, and compares it between the members', async () => {
    // The restart also resets the metrics, so that only comparisons with the note count.
    for (const node of cluster().nodes) await node.stop();
    await Promise.all(cluster().nodes.map((node) => node.start('up', [...LEASE, ...COMPARE_OFTEN])));
    for (const node of cluster().nodes) await expectNote(node);
    await expectEqualStates(cluster());
  });

  it('restores the table from a backup, and sends it to a new member in a snapshot', async () => {
    const backup = join(cluster().folder, 'backup');
    const env = await accessTo(cluster(), cluster().node(0));
    expect(await runQuorate(['backup', backup], { env, program: next })).toMatchObject({ code: 0 });
    cluster().end();

    const restored = cluster().add();
    const member = cluster().add();
    for (const node of [restored, member]) Object.assign(node, { program: next, token: env.QUORATE_TOKEN });
    const restore = ['restore', backup, '--data', restored.dataDir];
    expect(await runQuorate(restore)).toMatchObject({ code: 4, stderr: expect.stringContaining('wrongVersion') });
    expect(await runQuorate(restore, { program: next })).toMatchObject({ code: 0 });
    await restored.start('up', [...ANY_PORTS, '--no-runner']);
    await expectNote(restored);

    // The log of a restored cluster begins after the backup, so the note can only arrive in a snapshot.
    const { token } = expectStatus(await restored.api.http.post('/v1/tokens/join', {}), 201).json<{ token: string }>();
    await member.start('up', [...ANY_PORTS, '--no-runner', '--join', token]);
    await expectNote(member);
  });
});

async function expectNote({ api }: NodeProcess): Promise<void> {
  expect((await api.http.get('/v1/notes/one')).json()).toEqual({ text: 'a' });
}
