import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AttemptKey } from '../../../../node/platform/attempts/attempt-layout.ts';
import type { LogOffsets, LogPiece } from '../../../../node/runner/protocol/ports.ts';
import { HostedFiles, type HostedFilesDependencies } from '../../../../node/server/hosted/hosted-files.ts';
import { JobTokens } from '../../../../node/server/identity/job-tokens.ts';
import type { TruncatedOutputs } from '../../../../node/server/logs/pushed-logs.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { SecretSealer } from '../../../../node/server/secrets/sealer.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { TestReplica } from '../../../src/builders.ts';

/** Tests may replace its methods. */
export type HostedTrees = { -readonly [Name in keyof Trees]: Trees[Name] };
type Trees = HostedFilesDependencies['trees'];

/** Where files are on their way. Tests that have any remove it. */
export const HOSTED_FOLDER = join(tmpdir(), `quorate-hosted-${process.pid}`);
const NO_TREES: HostedTrees = { materialise: async () => {}, keep: async () => null };

/** What hosted runners need besides the cluster. Logs are kept in memory, by the name of their job and attempt. */
export function hostingParts(logs = new Map<string, string>(), trees: HostedTrees = NO_TREES) {
  const cluster = { clusterKey: new Uint8Array(32), clusterId: 'cluster' };
  const nameOf = ({ job, attempt }: AttemptKey): string => `${job}/${attempt}`;
  return {
    tokens: new JobTokens(cluster),
    sealer: new SecretSealer(cluster),
    files: new HostedFiles({ trees, findJob: async () => null }, { dataDir: HOSTED_FOLDER }),
    ends: { withLogs: async <Commands>(commands: Commands) => commands },
    logs: {
      begin: async () => {},
      cuts: (): TruncatedOutputs => new Map(),
      append: async (key: AttemptKey, pieces: readonly LogPiece[], { stdout, stderr }: LogOffsets) => {
        if ((logs.get(nameOf(key)) ?? '').length < stdout + stderr) return 'gap' as const;
        const text = pieces.map(({ data }) => Buffer.from(data).toString('utf8')).join('');
        logs.set(nameOf(key), (logs.get(nameOf(key)) ?? '') + text);
        return 'stored' as const;
      },
      sizes: (key: AttemptKey) => ({ stdout: logs.get(nameOf(key))?.length ?? 0, stderr: 0 }),
    },
  };
}

/** The part of a replica that hosted runners need, of the node that leads. */
export function hostingReplica(replica: () => TestReplica): Pick<Replica, 'state' | 'propose' | 'leader'> {
  return {
    get state() {
      return replica().state;
    },
    leader: 'node' as NodeId,
    propose: async (principal, commands) => replica().propose(principal, commands),
  };
}
