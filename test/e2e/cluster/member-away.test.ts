import { describe, expect, it } from 'vitest';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { LONG_LEASE, STEADY_LEADER } from '../../support/nodes/cluster.ts';

describe('a voter that was down while the membership changed', () => {
  const cluster = useCluster({ size: 3, flags: STEADY_LEADER });

  it('finds a leader that it does not know yet', async () => {
    const gone = cluster().node(0);
    const witness = cluster().node(1);
    const away = cluster().node(2);
    const goneId = await idOf(gone);
    const awayId = await idOf(away);
    await away.killMachine();
    const joiner = await cluster().join();
    const joinerId = await idOf(joiner);
    await promote(witness, joinerId);
    await lead(witness, joinerId);
    expectStatus(await witness.api.removeMember(goneId), 200);
    await gone.killMachine();
    const { id } = await joiner.api.submit({ command: ['true'] });

    await cluster().restart(away);
    const members = await waitUntil('the node that was away to know the members', async () => {
      const view = await away.api.cluster();
      const ids = view.members.map((member) => member.id);
      return view.leader !== null && ids.includes(joinerId) && !ids.includes(goneId) ? ids : null;
    });
    expect(members.toSorted()).toEqual([await idOf(witness), awayId, joinerId].toSorted());
    expect((await away.api.waitFinal(id)).state).toBe('succeeded');
  });

  async function idOf(node: NodeProcess): Promise<string> {
    return (await node.requireFile()).nodeId;
  }

  async function promote(by: NodeProcess, id: string): Promise<void> {
    await waitUntil('the joiner to vote', async () => {
      const answer = await by.api.http.post('/v1/cluster/members', { id, role: 'voter' });
      return answer.status === 200 ? true : null;
    });
  }

  async function lead(by: NodeProcess, to: string): Promise<void> {
    await waitUntil('the joiner to lead', async () => {
      if ((await by.api.cluster()).leader === to) return true;
      await by.api.http.post('/v1/cluster/transfer', { to });
      return null;
    });
  }
});

describe('a member with a large state that restarts', () => {
  const cluster = useCluster({ size: 3, flags: [...STEADY_LEADER, ...LONG_LEASE] });

  it('is marked as stopped until it is back, and keeps its job', async () => {
    const { api } = cluster().node(0);
    const member = cluster().node(1);
    const runner = async () => (await api.runners()).find(({ labels }) => labels['host'] === member.name);
    const waiting = Array.from({ length: 5000 }, () => ({ command: ['true'], notBefore: '2099-01-01T00:00:00Z' }));
    for (let batch = 0; batch < 4; batch += 1) await api.submitBatch(waiting);
    const { id } = await api.submit({ command: ['sleep', '3600'], constraints: [`host == ${member.name}`] });
    await waitUntil('the job to run', async () => ((await member.api.job(id)).state === 'running' ? true : null));

    await member.stop();
    expect(await runner()).toMatchObject({ stopped: {} });
    await cluster().restart(member);
    await waitUntil('the runner to return', async () => ((await runner())?.stopped === undefined ? true : null));
    expect(await api.job(id)).toMatchObject({ state: 'running', attempts: [{ attempt: 1 }] });
    await api.cancel(id);
  });
});
