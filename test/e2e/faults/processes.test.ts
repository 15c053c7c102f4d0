import { describe, it } from 'vitest';
import { useFaultCluster } from '../../support/lab/use-fault-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

const BEYOND_THE_LEASE_MS = 5_000;

describe('three nodes whose processes are killed or suspended', needs('networks'), () => {
  const faults = useFaultCluster({ size: 3 });

  it('stay available when the leader is killed, and it catches up after its restart', async () => {
    const { cluster } = faults();
    await faults().run('leader killed', async (run) => {
      const leader = await cluster.leader();
      const since = performance.now();
      await leader.killNode();
      await run.servesAgain(since, 'the leader was killed');
      await run.last(since);
      await cluster.restart(leader);
    });
  });

  it('lose nothing when all of them are killed at once', async () => {
    const { cluster } = faults();
    await faults().run('all killed', async (run) => {
      await Promise.all(cluster.nodes.map((node) => node.killNode()));
      const since = performance.now();
      await Promise.all(cluster.nodes.map((node) => cluster.restart(node)));
      await run.servesAgain(since, 'all were started again');
    });
  });

  it('lose nothing when two of three lose all their processes', async () => {
    const { cluster } = faults();
    await faults().run('majority of machines killed', async (run) => {
      const lost = cluster.nodes.slice(0, 2);
      await Promise.all(lost.map((node) => node.killMachine()));
      const since = performance.now();
      await Promise.all(lost.map((node) => cluster.restart(node)));
      await run.servesAgain(since, 'two machines were started again');
    });
  });

  it('stay available when the leader is suspended beyond every lease, and consistent when it resumes', async () => {
    const { cluster } = faults();
    await faults().run('leader paused', async (run) => {
      const leader = await cluster.leader();
      const others = await cluster.followers();
      const since = performance.now();
      leader.pause();
      await run.servesAgain(since, 'the leader was stopped', others);
      await run.last(since, BEYOND_THE_LEASE_MS);
      leader.resume();
    });
  });

  it('acknowledge nothing while a majority is suspended, and continue when it resumes', async () => {
    const { cluster } = faults();
    await faults().run('followers paused', async (run) => {
      const followers = await cluster.followers();
      for (const node of followers) node.pause();
      await run.last(performance.now());
      const since = performance.now();
      for (const node of followers) node.resume();
      await run.servesAgain(since, 'the followers went on');
    });
  });

  it('stay available during a rolling restart', async () => {
    const { cluster } = faults();
    await faults().run('rolling restart', async (run) => {
      for (const node of cluster.nodes) {
        const since = performance.now();
        await node.stop();
        await run.servesAgain(since, `${node.name} was asked to stop`);
        await cluster.restart(node);
      }
    });
  });
});
