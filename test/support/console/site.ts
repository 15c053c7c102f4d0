import { ROLES } from '../../../src/access/grants.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import type { TestCluster } from '../nodes/cluster.ts';
import type { Site } from './area.ts';

export const MACHINE_FLAGS = ['--cpu', '8', '--memory', '16GiB'];

export async function openSite(cluster: TestCluster): Promise<Site> {
  await cluster.runnerOf(await cluster.launchWorker({ flags: MACHINE_FLAGS }));
  const admin = await cluster.client(...cluster.nodes);
  // Plain processes too, so that the tests also run where sandboxes do not work.
  const isolation = ['process', 'sandbox', 'image'] as const;
  const grants = [{ projects: ['shop'], scopes: [...ROLES.maintainer], isolation: [...isolation] }];
  const { token } = await admin.tokens.create({ name: 'shop-team', grants });
  const { http, grpc } = await cluster.node(0).requireFile();
  return {
    cluster,
    url: `http://${http}`,
    grpc: grpc ?? '',
    tokens: { admin: await cluster.adminToken(), team: token },
    admin,
    team: new QuorateClient({ urls: await cluster.urls(), token }),
  };
}
