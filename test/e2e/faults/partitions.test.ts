import { describe, it } from 'vitest';
import { lose, narrow, cutOneWay, partition } from '../../support/lab/links.ts';
import { useFaultCluster } from '../../support/lab/use-fault-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

describe('three nodes in a bad network', needs('networks'), () => {
  const faults = useFaultCluster({ size: 3 });

  it('elect another leader when theirs is isolated', async () => {
    const { cluster, lab, hostOf } = faults();
    await faults().run('leader cut off', async (run) => {
      const others = await cluster.followers();
      const since = performance.now();
      partition(lab.hosts, [others.map(hostOf)]);
      await run.servesAgain(since, 'the leader was cut off', others);
      await run.last(since);
    });
  });

  it('stay available when a follower is isolated', async () => {
    const { cluster, lab, hostOf } = faults();
    await faults().run('follower cut off', async (run) => {
      const [lone] = await cluster.followers();
      const rest = cluster.nodes.filter((node) => node !== lone);
      const since = performance.now();
      partition(lab.hosts, [rest.map(hostOf)]);
      await run.servesAgain(since, 'a follower was cut off', rest);
      await run.last(since);
    });
  });

  it('elect another leader when theirs can send but not receive', async () => {
    const { cluster, hostOf } = faults();
    await faults().run('deaf leader', async (run) => {
      const leader = await cluster.leader();
      const others = await cluster.followers();
      const since = performance.now();
      for (const other of others) cutOneWay(hostOf(other), hostOf(leader));
      await run.servesAgain(since, 'the leader went deaf', others);
      await run.last(since);
    });
  });

  it('elect another leader when theirs can receive but not send', async () => {
    const { cluster, hostOf } = faults();
    await faults().run('mute leader', async (run) => {
      const leader = await cluster.leader();
      const others = await cluster.followers();
      const since = performance.now();
      for (const other of others) cutOneWay(hostOf(leader), hostOf(other));
      await run.servesAgain(since, 'the leader went mute', others);
      await run.last(since);
    });
  });

  it('keep their leader when a follower cannot receive', async () => {
    const { cluster, hostOf } = faults();
    await faults().run('deaf follower', async (run) => {
      const [deaf] = await cluster.followers();
      const others = cluster.nodes.filter((node) => node !== deaf);
      const since = performance.now();
      for (const other of others) if (deaf) cutOneWay(hostOf(other), hostOf(deaf));
      await run.servesAgain(since, 'a follower went deaf', others);
      await run.last(since);
    });
  });

  it('acknowledge nothing while all are isolated, and everything afterwards', async () => {
    const { lab } = faults();
    await faults().run('all apart', async (run) => {
      const since = performance.now();
      partition(lab.hosts, []);
      await run.last(since);
    });
  });

  it.each([
    ['packets are lost', lose],
    ['the bandwidth is low', narrow],
  ])('stay available when %s', needs('trafficControl'), (name, treat) =>
    faults().run(name, (run) => run.servesWithLinks(treat)),
  );
});
