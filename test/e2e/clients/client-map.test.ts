import { describe, expect, it } from 'vitest';
import { QuorateClient } from '../../../src/client/client.ts';
import type { MapOptions } from '../../../src/client/resources/map-jobs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const cluster = useCluster({ size: 3 });
const ITEMS = Array.from({ length: 40 }, (_, item) => item);

/** @param fetching in place of the platform's own */
async function clientOf(nodes: readonly number[], fetching: typeof fetch = fetch): Promise<QuorateClient> {
  const files = await Promise.all(nodes.map((at) => cluster().node(at).requireFile()));
  const urls = files.map(({ http }) => http);
  return new QuorateClient({ urls, token: await cluster().adminToken(), fetch: fetching });
}

/** On no machine that a test takes away. */
function mapOver(client: QuorateClient, options: MapOptions) {
  const constraints = [`host != ${cluster().node(1).name}`];
  return client.groups.map(
    ITEMS,
    (item) => ({ command: ['sh', '-c', `sleep 0.1; exit ${item % 2}`], resources: { cpu: 0.1 }, constraints }),
    options,
  );
}

async function jobsOf(name: string): Promise<number> {
  const client = await clientOf([0]);
  const { items } = await client.groups.list();
  const groups = items.filter((group) => group.name === name);
  expect(groups).toHaveLength(1);
  return Object.values(groups[0]?.counts ?? {}).reduce((sum, count) => sum + count, 0);
}

const inOrder = ITEMS.map((item) => [item, item % 2]);

describe('a map over items', () => {
  it('resumes when its program crashes and restarts with the same key', async () => {
    let alive = true;
    const dying = await clientOf([0], (...request) => (alive ? fetch(...request) : new Promise(() => undefined)));
    const options = { name: 'twice', idempotencyKey: 'nightly', ahead: 16, maxRunning: 8 };
    const first = mapOver(dying, options);
    for (let taken = 0; taken < 5; taken += 1) await first.next();
    alive = false;

    const results = [];
    for await (const { item, job } of mapOver(await clientOf([2]), options)) results.push([item, job.exitCode]);
    expect(results.toSorted(([a], [b]) => Number(a) - Number(b))).toEqual(inOrder);
    expect(await jobsOf('twice')).toBe(ITEMS.length);
  });

  it('loses and repeats nothing when the node that it is connected to is killed', async () => {
    const client = await clientOf([1, 2, 0]);
    const results = [];
    for await (const { item, job } of mapOver(client, { name: 'killed', ahead: 16, order: 'items' })) {
      results.push([item, job.exitCode]);
      if (results.length === 5) await cluster().node(1).killNode();
    }
    expect(results).toEqual(inOrder);
    expect(await jobsOf('killed')).toBe(ITEMS.length);
  });
});
