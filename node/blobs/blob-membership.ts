import { levelHas } from '../../src/base/features.ts';
import type { NodeId } from '../../src/base/ids.ts';
import type { NetworkKeys } from '../platform/libp2p/cluster-key.ts';
import type { BulkAddresses, HandOver } from './api/blob-store.ts';
import type { LocalStore } from './local/local-store.ts';
import type { NeededBlobs } from './needed/needed-blobs.ts';
import type { LazyNetwork } from './network/lazy-network.ts';
import type { BlobMembers } from './peers/holders.ts';
import type { Replication } from './replication.ts';
import type { ResultTable } from './results/result-table.ts';

export interface BlobMembershipDependencies {
  readonly self: NodeId;
  readonly local: Pick<LocalStore, 'allowPacks' | 'index'>;
  readonly replication: Pick<Replication, 'holders' | 'peers' | 'setMembers' | 'handOver'>;
  readonly network: LazyNetwork;
  readonly needed: Pick<NeededBlobs, 'budgetsChanged'>;
  readonly resultTable: Pick<ResultTable, 'allowChecksums' | 'missed'>;
  /** Resolves once the index lists every blob of the folder. */
  readonly checked: Promise<void>;
}

/** The store as a member of the cluster: it follows the other members, the level and the keys, and it can leave. */
export class BlobMembership {
  readonly #dependencies: BlobMembershipDependencies;
  readonly #resultCopies: number;

  constructor(dependencies: BlobMembershipDependencies, { resultCopies }: { readonly resultCopies: number }) {
    this.#dependencies = dependencies;
    this.#resultCopies = resultCopies;
  }

  async setMembers(known: BlobMembers): Promise<void> {
    const { replication, network, needed, resultTable } = this.#dependencies;
    const { members } = known;
    const before = replication.holders.members;
    const gone = before.filter(
      ({ id, connected }) => connected && members.find((member) => member.id === id)?.connected === false,
    );
    if (members.length !== before.length) needed.budgetsChanged();
    network.setMembers(members);
    replication.setMembers(known);
    resultTable.missed.membersChanged();
    if (members.length > 0 || network.isStarted) {
      const listening = await network.listen();
      for (const { id } of gone) listening.drop(id);
    }
  }

  /** Enables the formats and features of a cluster level. The data folder must already be prepared for that level. */
  async setLevel(level: number): Promise<void> {
    const { local, replication, resultTable } = this.#dependencies;
    if (levelHas(level, 'valueChecksums')) resultTable.allowChecksums();
    if (levelHas(level, 'missedResults')) resultTable.missed.allowMarks();
    if (!levelHas(level, 'packs')) return;
    local.allowPacks();
    replication.peers.allowBatches();
    if (levelHas(level, 'localBuildLookups')) replication.holders.spreadResults(this.#resultCopies);
  }

  async setKeys(keys: NetworkKeys): Promise<void> {
    this.#dependencies.network.setKeys(keys);
  }

  /** Returns the address at which this node accepts blobs, and starts to listen there. */
  async bulkAddresses(): Promise<BulkAddresses> {
    const { network, local } = this.#dependencies;
    return { addresses: (await network.listen()).addresses(), store: local.index.storeId };
  }

  /**
   * Returns whether a member answers requests for blobs, knows no holder that this node does not know, and has the
   * address from which it fetches copies of this node's large blobs.
   * @throws Fault `peerUnreachable`, `timedOut`
   */
  async reaches(id: NodeId): Promise<boolean> {
    const { self, replication } = this.#dependencies;
    const { holders, peers } = replication;
    if (!holders.reachable().includes(id)) return false;
    const { disagrees, unlocated = [] } = await peers.report(id, holders.view(), []);
    return disagrees !== true && !unlocated.includes(self);
  }

  /** Copies blobs, for a limited time, to the members that should hold them once this node has left. */
  async handOver(): Promise<HandOver> {
    const { replication, checked } = this.#dependencies;
    // The index may lack blobs until the folder check has finished, so the hand-over waits for the check.
    await checked;
    return { left: await replication.handOver() };
  }
}
