import { type ClusterOptions, TestCluster } from '../../support/nodes/cluster.ts';
import type { BenchRun } from './table.ts';

/** Measures a cluster of its own; when that fails, the tails of all its logs are printed. */
export async function withCluster<Result>(
  run: BenchRun,
  options: ClusterOptions,
  measure: (cluster: TestCluster) => Promise<Result>,
): Promise<Result> {
  const cluster = await TestCluster.start(options);
  try {
    return await measure(cluster);
  } catch (error) {
    run.progress(cluster.logTails());
    throw error;
  } finally {
    cluster.end();
    run.removeAtTheEnd({ remove: () => cluster.removeFolder() });
  }
}
