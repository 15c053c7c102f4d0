import type { ClusterStore } from './cluster/cluster-store.ts';
import { logsAccount } from './local/stored-keeping.ts';
import { type LogArchives, storeLogs } from './log-archives.ts';

/** Returns the part of the store that archives the logs of this machine. */
export function blobsForLogs(cluster: Pick<ClusterStore, 'put'>): LogArchives {
  return {
    storeLogs: (folder, attempts, { project, retentionMs }) =>
      storeLogs(folder, attempts, (digest, bytes) => {
        const keepUntil = Date.now() + retentionMs;
        return cluster.put(digest, bytes, { size: digest.size, keepUntil, project: logsAccount(project) });
      }),
  };
}
