import type { ClusterView } from '../../../../src/api/views/cluster-view.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Consistency } from '../core.ts';
import type { PeerNetwork } from '../../p2p/network.ts';
import type { Replica } from '../../replica/replica.ts';
import { describeCluster } from './cluster-view.ts';
import type { MemberInquiry } from '../../cluster/member-inquiry.ts';

export interface ClusterServiceDependencies {
  readonly self: NodeId;
  readonly replica: Replica;
  readonly network: PeerNetwork;
  readonly inquiry: MemberInquiry;
  /** As in `MemberPosition`, for this node. */
  readonly rootJobs: boolean;
}

/** Describes the cluster; what changes its members is in `MemberService`. */
export class ClusterService {
  readonly #parts: ClusterServiceDependencies;

  constructor(dependencies: ClusterServiceDependencies) {
    this.#parts = dependencies;
  }

  /** `stale` asks no other member: what only others know is null then. */
  async view(consistency: Consistency): Promise<ClusterView> {
    const { self, replica, network, inquiry, rootJobs } = this.#parts;
    const local = { self, replica, rootJobs, connected: network.connected() };
    const times = () => ({ now: Date.now(), monotonic: performance.now() });
    if (consistency === 'stale') {
      const report = replica.isLeader ? await inquiry.report().catch(() => null) : null;
      return describeCluster({ ...local, ...times(), report, positions: new Map() });
    }
    await replica.barrier();
    const { voters, learners, learnersNext } = replica.consensus.configuration;
    const others = [...voters, ...learners, ...learnersNext].filter((id) => id !== self);
    const [report, positions] = await Promise.all([inquiry.report().catch(() => null), inquiry.positions(others)]);
    return describeCluster({ ...local, ...times(), report, positions });
  }
}
