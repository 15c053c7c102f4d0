import { type ClusterOptions, TestCluster } from '../../support/nodes/cluster.ts';
import type { BenchRun } from './table.ts';

/** Measures a cluster of its own; when that fails, the ends of all its logs are told. */
export async function withCluster<Result>(
  run: BenchRun,
  options: ClusterOptions,
  measure: (cluster: TestCluster) => Promise<Result>,
): Promise<Result> {
  const cluster = await TestCluster.start(options);
  try {
    return await measure(cluster);
  } catch (error) {
    run.tell(cluster.logTails());
    throw error;
  } finally {
    cluster.end();
    run.removeAtTheEnd({ remove: () => cluster.removeFolder() });
  }
}
