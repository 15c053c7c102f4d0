import { describe, expect, it } from 'vitest';
import { partition } from '../../support/lab/links.ts';
import { useFaultCluster } from '../../support/lab/use-fault-cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { needs } from '../../support/needs/needs.ts';

describe('five nodes', needs('networks'), () => {
  const faults = useFaultCluster({ size: 5 });

  it('stay available on the majority side when the leader is in the minority', async () => {
    const { cluster, lab, hostOf } = faults();
    await faults().run('leader in the minority', async (run) => {
      const leader = await cluster.leader();
      const [companion, ...majority] = await cluster.followers();
      const minority = [leader, companion as NodeProcess];
      const since = performance.now();
      partition(lab.hosts, [minority.map(hostOf), majority.map(hostOf)]);
      await run.servesAgain(since, 'the leader lost its majority', majority);
      await run.last(since);
    });
  });

  it('stay available while one node is the only bridge between two halves', async () => {
    const { cluster, lab, hostOf } = faults();
    await faults().run('bridge', async (run) => {
      const leader = await cluster.leader();
      const [a, bridge, c, d] = (await cluster.followers()).map(hostOf);
      if (!a || !bridge || !c || !d) throw new Error('not five nodes');
      const since = performance.now();
      partition(lab.hosts, [
        [hostOf(leader), a, bridge],
        [bridge, c, d],
      ]);
      await run.servesAgain(since, 'one node became the bridge');
      await run.last(since);
    });
  });

  it('stay available while each reaches only its two neighbours', async () => {
    const { lab } = faults();
    await faults().run('ring', async (run) => {
      const { hosts } = lab;
      const since = performance.now();
      partition(
        hosts,
        hosts.map((host, index) => [host, hosts[(index + 1) % hosts.length] ?? host]),
      );
      await run.servesAgain(since, 'the ring was closed');
      await run.last(since);
    });
  });

  it('stay available without two of them, including the leader', async () => {
    const { cluster } = faults();
    await faults().run('two killed', async (run) => {
      const leader = await cluster.leader();
      const killed = [leader, cluster.nodes.find((node) => node !== leader) as NodeProcess];
      const since = performance.now();
      await Promise.all(killed.map((node) => node.killNode()));
      await run.servesAgain(since, 'two were killed');
      await run.last(since);
      await Promise.all(killed.map((node) => cluster.restart(node)));
    });
  });

  it('stay available while members join and leave, including the leader', async () => {
    const { cluster } = faults();
    await faults().run('members come and go', async (run) => {
      const joiner = await cluster.join();
      await run.use(joiner);
      const [follower] = await cluster.followers();
      await remove(follower as NodeProcess, joiner);
      const leader = await cluster.leader();
      const since = performance.now();
      await remove(leader, joiner === leader ? cluster.node(0) : joiner);
      await run.servesAgain(since, 'the leader was removed');

      async function remove(node: NodeProcess, by: NodeProcess): Promise<void> {
        const { nodeId } = await node.requireFile();
        run.forget(node);
        expectStatus(await by.api.removeMember(nodeId), 200, 404);
        await node.killMachine();
        cluster.nodes.splice(cluster.nodes.indexOf(node), 1);
      }
    });
    expect(cluster.nodes).toHaveLength(4);
  });
});
