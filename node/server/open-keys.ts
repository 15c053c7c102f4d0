import type { Principal } from '../../src/access/auth.ts';
import type { RotatedKey } from '../../src/api/endpoints/cluster.ts';
import type { NodeId } from '../../src/base/ids.ts';
import { clusterHas } from '../../src/state/tables/cluster-level.ts';
import type { BlobMembership } from '../blobs/index.ts';
import type { MemberInquiry } from './cluster/member-inquiry.ts';
import type { MemberSearch } from './cluster/member-search.ts';
import type { Foundation } from './foundation.ts';
import type { KeyRequest } from './p2p/dispatch-messages.ts';
import type { Replica } from './replica/replica.ts';
import type { createRotation } from './rotation/rotation.ts';
import type { IssuingKeys } from './secrets/cluster-keys.ts';

export interface KeyService {
  rotate(principal: Principal): Promise<RotatedKey>;
  answer(from: NodeId, request: KeyRequest): Promise<void>;
  /** Continues a rotation. Call it regularly while this node leads. */
  review(): void;
  /** Clears the warning about a waiting rotation. Call it when this node no longer leads. */
  stop(): void;
}

export function issuingKeys({ founding }: Pick<Foundation, 'founding'>, replica: Pick<Replica, 'state'>): IssuingKeys {
  const { clusterId, keys } = founding;
  return {
    clusterId,
    get clusterKey() {
      return keys.clusterKey;
    },
    get otherKeys() {
      return keys.otherKeys;
    },
    get state() {
      return replica.state;
    },
  };
}

/** Returns the service that rotates the cluster key. Its code is loaded when it is first needed. */
export function openKeys(
  member: Foundation,
  parts: {
    readonly inquiry: MemberInquiry;
    readonly search: Pick<MemberSearch, 'forget'>;
    readonly blobs: Pick<BlobMembership, 'setKeys'>;
  },
): KeyService {
  const { replica, founding, network, warnings, fatal } = member;
  const ring = founding.keys;
  let loaded: Promise<ReturnType<typeof createRotation>> | null = null;
  const load = () =>
    (loaded ??= import('./rotation/rotation.ts').then((module) =>
      module.createRotation(member, {
        inquiry: parts.inquiry,
        ring,
        keys: issuingKeys(member, replica),
        // Only the blob thread needs the new keys: the libp2p host of this thread reads the ring for each connection.
        connectWithRing: () => parts.blobs.setKeys(ring.networkKeys()),
        dropStrangers() {
          parts.search.forget();
          network.dropStrangers();
        },
      }),
    ));
  return {
    rotate: async (principal) => (await load()).request(principal),
    answer: async (from, request) => (await load()).member.answer(from, request),
    review() {
      const { state } = replica;
      const isUsed = state.cluster?.keys !== undefined || ring.otherKeys.length > 0;
      if (!isUsed || !clusterHas(state, 'keyRotation')) return;
      void load()
        .then(({ leader }) => leader.review())
        .then(() => replica.isLeader || warnings.set('keyRotationWaits', null), fatal);
    },
    stop: () => warnings.set('keyRotationWaits', null),
  };
}
