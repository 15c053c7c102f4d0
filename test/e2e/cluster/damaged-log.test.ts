import { readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openStateStore } from '../../../node/server/storage/state-store.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('a node of three whose data is damaged', () => {
  const cluster = useCluster({ size: 3, flags: ['--compare-state', '500ms'] });

  it('does not vote, and rejoins as a learner under a new id that replaces the old one', async () => {
    const witness = cluster().node(0);
    const victim = cluster().node(1);
    const { nodeId: formerId } = await victim.requireFile();
    const { id } = await witness.api.submit({ command: ['echo', 'kept'] });
    await witness.api.waitFinal(id);
    await victim.killMachine();
    await flipInLog(victim);

    await victim.launch('up', []);
    expect((await victim.ended()).code, victim.logTail()).toBe(1);
    expect(victim.logTail()).toMatch(/the log is damaged.*must not vote.*quorate rejoin.*\(corrupt\)/);

    const { former, nodeId, aside } = await rejoin(victim);
    expect(former).toBe(formerId);
    expect((await readdir(aside ?? '')).toSorted()).toEqual(['introduction.json', 'log', 'node.key', 'state']);

    const roles = new Set<string>();
    await victim.launch('up', []);
    await waitUntil('the node to vote under its new id', async () => {
      const { members } = await witness.api.cluster();
      const role = members.find((member) => member.id === nodeId)?.role;
      if (role !== undefined) roles.add(role);
      return role === 'voter' ? true : null;
    });
    await victim.ready();
    await cluster().settled();
    const { members } = await witness.api.cluster();
    expect(members.map((member) => member.id)).not.toContain(formerId);
    expect((await victim.requireFile()).nodeId).toBe(nodeId);
    expect(await readdir(victim.dataDir)).not.toContain('rejoin.json');
    expect((await victim.api.job(id)).state).toBe('succeeded');

    await victim.stop();
    await cluster().restart(victim);
    expect((await victim.requireFile()).nodeId).toBe(nodeId);
  });

  it('stops when its state differs from that of the others, and rejoins with theirs', async () => {
    const witness = cluster().node(0);
    const victim = cluster().node(2);
    // The witness still runs with `--compare-state`, so it compares states more often than the restarted nodes.
    await cluster().transferTo(witness);
    const { id } = await witness.api.submit({ command: ['echo', 'right'] });
    await victim.api.waitFinal(id);
    await victim.stop();
    await changeState(victim, id);

    await victim.launch('up', []);
    expect((await victim.ended()).code, victim.logTail()).toBe(4);
    const expectedLog =
      /the state in .* differs from that of the majority.* in the table job at log index \d+.*quorate rejoin/;
    expect(victim.logTail()).toMatch(expectedLog);
    await victim.launch('up', []);
    expect((await victim.ended()).code).toBe(4);
    expect(victim.logTail()).toMatch(expectedLog);
    const other = await witness.api.submit({ command: ['true'], constraints: ['host == node-1'] });
    expect((await witness.api.waitFinal(other.id)).state).toBe('succeeded');

    await rejoin(victim);
    await victim.launch('up', []);
    await victim.ready();
    await cluster().settled();
    expect((await victim.api.job(id)).spec.command).toEqual(['echo', 'right']);
  });

  it('does not start under the old id when its whole log is gone', async () => {
    const victim = cluster().node(2);
    await victim.killMachine();
    const aside = join(cluster().folder, 'lost');
    await rename(join(victim.dataDir, 'log'), `${aside}-log`);
    await rename(join(victim.dataDir, 'state'), `${aside}-state`);
    await victim.launch('up', []);
    expect((await victim.ended()).code, victim.logTail()).toBe(1);
    expect(victim.logTail()).toMatch(/the log is missing.*must not vote/);
  });

  async function rejoin(victim: NodeProcess): Promise<Record<string, string>> {
    const { http } = await cluster().node(0).requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() };
    const prepared = await runQuorate(['rejoin', '--data', victim.dataDir, '--json'], { env });
    expect(prepared.code, prepared.stderr).toBe(0);
    return JSON.parse(prepared.stdout) as Record<string, string>;
  }

  /** As a bug or a defect could have changed it. */
  async function changeState(node: NodeProcess, id: string): Promise<void> {
    const store = await openStateStore(join(node.dataDir, 'state'));
    const job = await store.get('job', id);
    if (job === null) throw new Error(`there is no job ${id}`);
    const changed: Job = { ...job, spec: { ...job.spec, command: ['echo', 'wrong'] } };
    await store.write([{ table: 'job', key: id, value: changed }], store.applied);
    await store.close();
  }

  async function flipInLog(node: NodeProcess): Promise<void> {
    const folder = join(node.dataDir, 'log', 'entries');
    const [name = ''] = (await readdir(folder)).filter((file) => file.endsWith('.log'));
    const bytes = await readFile(join(folder, name));
    bytes[20] = (bytes[20] ?? 0) ^ 1;
    await writeFile(join(folder, name), bytes);
  }
});
