import { afterAll, afterEach, beforeAll, test } from 'vitest';
import { TestCluster, type ClusterOptions } from './cluster.ts';

/** One cluster for the tests of a file; when one of them fails, the ends of all logs are shown. */
export function useCluster(options: ClusterOptions): () => TestCluster {
  let cluster: TestCluster | null = null;

  beforeAll(async () => {
    cluster = await TestCluster.start(options);
  });

  afterEach(({ task }) => {
    if (task.result?.state === 'fail' && cluster !== null) process.stderr.write(`${cluster.logTails()}\n`);
  });

  afterAll(async () => {
    await cluster?.close();
  });

  return () => {
    if (cluster === null) throw new Error('the cluster is not started');
    return cluster;
  };
}

/** The clusters of this process by their size. They end with the process. */
// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of other fixtures from this pattern.
const withClusters = test.extend('clusters', { scope: 'worker' }, ({}, { onCleanup }) => {
  const clusters = new Map<number, TestCluster>();
  onCleanup(async () => {
    await Promise.all(Array.from(clusters.values(), (cluster) => cluster.close()));
  });
  return clusters;
});

/**
 * A cluster with default settings that earlier and later files use too. Its tests stop no node, change no setting, and
 * expect the jobs and names of others. After a failed test, the next file gets a new one.
 */
export function useSharedCluster({ size }: { readonly size: 1 | 3 }): () => TestCluster {
  let cluster: TestCluster | null = null;
  let hasFailed = false;

  withClusters.beforeAll(async ({ clusters }) => {
    cluster = clusters.get(size) ?? (await TestCluster.start({ size }));
    clusters.set(size, cluster);
  });

  afterEach(({ task }) => {
    if (task.result?.state !== 'fail' || cluster === null) return;
    hasFailed = true;
    process.stderr.write(`${cluster.logTails()}\n`);
  });

  withClusters.afterAll(async ({ clusters }) => {
    if (cluster === null) return;
    if (!hasFailed) return await cancelUnfinishedJobs(cluster);
    clusters.delete(size);
    await cluster.close();
  });

  return () => {
    if (cluster === null) throw new Error('the cluster is not started');
    return cluster;
  };
}

/** Cancels the jobs that are left, which would otherwise take processors from the jobs of the next test file. */
async function cancelUnfinishedJobs(cluster: TestCluster): Promise<void> {
  const client = await cluster.client(...cluster.nodes);
  const { api } = cluster.node(0);
  for (const state of ['waiting', 'queued', 'assigned', 'running'] as const)
    for await (const { id } of client.jobs.all({ state })) await api.cancelUnlessEnded(id);
}
