import { expect, it, onTestFinished } from 'vitest';
import { connected, TestCluster } from './support.ts';

it('connects members that know no address of each other, if each is given that of one', async () => {
  const cluster = new TestCluster();
  onTestFinished(() => cluster.close());
  const limits = { redialMaxMs: 100, lookupIntervalMs: 100 };
  const networks = [await cluster.start({ limits })];
  while (networks.length < 3) {
    const seeds =
      networks
        .at(-1)
        ?.addresses()
        .map((address) => address.replace(/\/p2p\/.*/, '')) ?? [];
    networks.push(await cluster.start({ limits, seeds }));
  }
  for (const network of networks) network.setMembers(new Map(networks.map(({ self }) => [self, []])));
  await connected(networks);
  expect(networks[0]?.connected()).toHaveLength(2);
});
