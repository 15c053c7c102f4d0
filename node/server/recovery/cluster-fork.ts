import { randomBytes } from 'node:crypto';
import type { Configuration, Entry, HardState, Index, NodeId, Term } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { encodeEntry } from '../../../src/state/member.ts';

/** The end of a log that continues as the log of another cluster. */
export interface LogEnd {
  readonly index: Index;
  readonly term: Term;
}

export interface NewCluster {
  readonly self: NodeId;
  readonly clusterId: string;
  /** `forget`: the new cluster has another key and cannot decrypt the values. */
  readonly secrets: 'keep' | 'forget';
  /** The level to which the cluster is raised. If it is absent, the level stays. */
  readonly level?: number;
}

export interface ClusterFork {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/**
 * Returns the entries to append to a log so that one node continues as a new cluster: a configuration in which it is
 * the only voter, and the command that gives the state the new cluster's id and removes the other nodes from it.
 * @param committed the index up to which the entries were known to be committed
 */
export function forkCluster(
  { self, clusterId, secrets, level }: NewCluster,
  end: LogEnd,
  committed: Index,
): ClusterFork {
  const term = end.term + 1;
  const data = encodeEntry({
    at: Date.now(),
    proposals: [
      {
        principal: SYSTEM,
        origin: `fork-${randomBytes(9).toString('base64url')}`,
        sequence: 1,
        commands: [
          { kind: 'forkCluster', clusterId, keep: self, ...(secrets === 'forget' ? { secrets } : {}) },
          ...(level === undefined ? [] : [{ kind: 'raiseLevel', level } as const]),
        ],
      },
    ],
  });
  return {
    hardState: { term, vote: self, commit: committed },
    entries: [
      { kind: 'configuration', index: end.index + 1, term, configuration: onlyVoter(self) },
      { kind: 'data', index: end.index + 2, term, data },
    ],
  };
}

export function onlyVoter(self: NodeId): Configuration {
  return { voters: [self], outgoing: [], learners: [], learnersNext: [] };
}
