import { beforeAll, expect, it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { buildWith, CACHE_PROJECT, CCACHE, SCCACHE } from '../../support/workloads/build-cache-clients.ts';

// test/extra/build-cache.test.ts has all clients, and kills a member.
const cluster = useSharedCluster({ size: 3 });
let token = '';

beforeAll(async () => {
  token = await cluster().node(0).api.teamToken(CACHE_PROJECT);
  // The other members accept the token once they have applied it.
  for (const { api } of cluster().nodes) await api.runners();
});

for (const client of [CCACHE, SCCACHE]) {
  it(`gives ${client.name} a hit in a second folder, at another member`, needs(...client.needs), async () => {
    expect(await buildWith(client, cluster().node(0), token)).not.toMatch(client.hit);
    expectShownOutput('docs/guides/build-cache.md', client.name, await buildWith(client, cluster().node(1), token));
  });
}

it('discards the entries of one project at every member', async () => {
  const { api } = cluster().node(0);
  for (const project of ['broken', 'broken~below'])
    await api.http.send('PUT', `/cache/${project}/key`, { body: 'content' });
  const statuses = (project: string) =>
    Promise.all(cluster().nodes.map(async (node) => (await node.api.http.get(`/cache/${project}/key`)).status));
  expect(await statuses('broken')).toEqual([200, 200, 200]);
  expect((await api.http.send('DELETE', '/v1/projects/broken/build-cache', {})).status).toBe(204);
  expect(await statuses('broken')).toEqual([404, 404, 404]);
  expect(await statuses('broken~below')).toEqual([200, 200, 200]);
});

it('gives a job in a sandbox the address of its cache', needs('sandboxes', 'curl'), async () => {
  await cluster().untilOffered('sandbox');
  const team = await cluster().node(0).withToken(token);
  const script = 'curl -fsS -u "x:$QUORATE_TOKEN" -X PUT -d "from a job" "$QUORATE_CACHE_URL/key"';
  const { id } = await team.submit({ command: ['sh', '-c', script], isolation: 'sandbox', access: 'project' });
  expect((await team.waitFinal(id)).state, await team.logs(id)).toBe('succeeded');
  expect((await team.http.get('/cache/acme~web/key')).text).toBe('from a job');
});
