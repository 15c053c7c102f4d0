import type { Identity, Principal } from '../../../../src/access/auth.ts';
import type { RotatedKey } from '../../../../src/api/endpoints/cluster.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import type { ClusterView } from '../../../../src/api/views/cluster-view.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { VERSION } from '../../../platform/version.ts';
import type { MemberInquiry } from '../../cluster/member-inquiry.ts';
import type { AccessNotes } from '../../identity/access-notes.ts';
import type { Member } from '../../member/member.ts';
import type { SecretSealer } from '../../secrets/sealer.ts';
import { encodeBackup } from '../../storage/backup-codec.ts';
import { describeCluster, withoutSelf } from './cluster-view.ts';
import type { ChangeMode, MemberService } from './member-service.ts';

export interface ClusterServiceDependencies {
  readonly inquiry: MemberInquiry;
  /** Whether the jobs of this node run as root because its operator configured no user. */
  readonly rootJobs: boolean;
  readonly members: Pick<MemberService, 'setRole' | 'remove' | 'transfer'>;
  readonly sealer: Pick<SecretSealer, 'exportKeys'>;
  readonly upgrade: (identity: Identity) => Promise<void>;
  readonly keys: { rotate(principal: Principal): Promise<RotatedKey> };
  readonly access: Pick<AccessNotes, 'record'>;
}

const WHOLE_CLUSTER = { kind: 'cluster', objects: [], project: null };

/** Describes and administers the cluster. Each change returns the description of the cluster after it. */
export class ClusterService {
  readonly #member: Member;
  readonly #dependencies: ClusterServiceDependencies;
  /** Only one backup may run at a time, because its database snapshot keeps overwritten data on the disk. */
  #backup: 'idle' | 'streaming' = 'idle';

  constructor(member: Member, dependencies: ClusterServiceDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /** Describes the cluster. With `stale` no other member is asked, and what only others know is null. */
  async view(consistency: Consistency): Promise<ClusterView> {
    const { self, replica, network, warnings } = this.#member;
    const { inquiry, rootJobs } = this.#dependencies;
    const local = { self, replica, rootJobs, warnings: warnings.list(), connected: network.connected() };
    const times = () => ({ now: Date.now(), monotonic: performance.now() });
    if (consistency === 'stale') {
      // The view is also useful without the leader's report.
      const report = replica.isLeader ? await inquiry.report().catch(() => null) : null;
      return describeCluster({ ...local, ...times(), report, positions: new Map() });
    }
    await replica.barrier();
    const { voters, learners, learnersNext } = replica.consensus.configuration;
    const others = [...voters, ...learners, ...learnersNext].filter((id) => id !== self);
    // The view is also useful if the leader does not answer.
    const [report, positions] = await Promise.all([inquiry.report().catch(() => null), inquiry.positions(others)]);
    return describeCluster({ ...local, ...times(), report, positions });
  }

  /**
   * Sets the role of a member. `voter` promotes a learner, `learner` demotes a voter permanently, and `automatic` lets
   * the leader decide again.
   */
  async setRole(
    identity: Identity,
    id: NodeId,
    role: 'voter' | 'learner' | 'automatic',
    mode: ChangeMode,
  ): Promise<ClusterView> {
    await this.#dependencies.members.setRole(identity, id, role, mode);
    return this.view('linearizable');
  }

  async remove(identity: Identity, id: NodeId, mode: ChangeMode): Promise<ClusterView> {
    await this.#dependencies.members.remove(identity, id, mode);
    return id === this.#member.self ? withoutSelf(await this.view('stale')) : await this.view('linearizable');
  }

  async transfer(identity: Identity, to: NodeId): Promise<ClusterView> {
    const { access, members } = this.#dependencies;
    await access.record(identity.principal, {
      action: 'transferLeadership',
      kind: 'member',
      objects: [to],
      project: null,
    });
    await members.transfer(identity, to);
    return this.view('linearizable');
  }

  /** Raises the level to that of the members' version. Older versions can no longer join. */
  async upgrade(identity: Identity): Promise<ClusterView> {
    await this.#dependencies.access.record(identity.principal, { action: 'upgradeCluster', ...WHOLE_CLUSTER });
    await this.#dependencies.upgrade(identity);
    return this.view('linearizable');
  }

  /** Rotates the cluster key, and resolves once every member refuses the old one. */
  rotateKey({ principal }: Identity): Promise<RotatedKey> {
    return this.#dependencies.keys.rotate(principal);
  }

  /**
   * Streams the whole replicated state in the format of backup-codec.ts, with all that was acknowledged before the
   * call.
   * @throws Fault `overloaded`, `noLeader`
   */
  async backup({ principal }: Identity): Promise<AsyncIterable<Uint8Array>> {
    await this.#dependencies.access.record(principal, { action: 'makeBackup', ...WHOLE_CLUSTER });
    if (this.#backup === 'streaming') throw new Fault('overloaded', 'another backup is in progress at this node');
    await this.#member.replica.barrier();
    return this.#streamBackup();
  }

  /** Returns the keys that decrypt the secrets of a backup. */
  async exportKeys({ principal }: Identity): Promise<string[]> {
    await this.#dependencies.access.record(principal, { action: 'exportKeys', ...WHOLE_CLUSTER });
    return this.#dependencies.sealer.exportKeys();
  }

  async *#streamBackup(): AsyncGenerator<Uint8Array, void> {
    if (this.#backup === 'streaming') throw new Fault('overloaded', 'another backup is in progress at this node');
    this.#backup = 'streaming';
    try {
      yield* this.#dumpState();
    } finally {
      this.#backup = 'idle';
    }
  }

  async *#dumpState(): AsyncGenerator<Uint8Array, void> {
    const { self, replica } = this.#member;
    const dump = await replica.applier.read((store) => store.dump());
    try {
      const head = {
        level: levelOf(replica.state),
        clusterId: replica.state.cluster?.clusterId ?? '',
        node: self,
        version: VERSION,
        madeAt: new Date().toISOString(),
        snapshot: replica.consensus.snapshotMeta(dump.applied),
      };
      yield* encodeBackup(head, dump.chunks);
    } finally {
      await dump.close();
    }
  }
}
