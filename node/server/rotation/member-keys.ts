import { membersOf } from '../../../raft/index.ts';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { keysOf, type KeysRecord } from '../../../src/state/member.ts';
import type { Member } from '../member/member.ts';
import type { KeyRequest } from '../p2p/dispatch-messages.ts';
import { keyIdOf, type OtherKey } from '../secrets/cluster-keys.ts';
import type { KeyRing, Keys } from '../secrets/key-ring.ts';

export interface MemberKeysDependencies {
  readonly ring: Pick<KeyRing, 'clusterKey' | 'otherKeys' | 'replace'>;
  /** Makes both libp2p hosts use the keys of the ring. */
  readonly connectWithRing: () => Promise<void>;
  /** Disconnects every node that is not a member according to the log. */
  readonly dropStrangers: () => void;
}

/** Does the work of every member in a rotation. A request is answered once the keys are on disk and in use. */
export class MemberKeys {
  readonly #member: Member;
  readonly #dependencies: MemberKeysDependencies;
  readonly #lock = new KeyedLock<string>(String);

  constructor(member: Member, dependencies: MemberKeysDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /** @throws Rejection `wrongState` for a late request; Fault as `Replica.barrier` and `KeyRing.replace` */
  async answer(from: NodeId, request: KeyRequest): Promise<void> {
    const { replica } = this.#member;
    const { ring, connectWithRing, dropStrangers } = this.#dependencies;
    await replica.barrier();
    await this.#lock.run('ring', async () => {
      const record = keysOf(replica.state);
      const isMember = membersOf(replica.consensus.configuration).has(from);
      if (!isMember || record.rotations !== request.rotation || record.phase !== request.phase)
        throw new Rejection('wrongState', 'the rotation of the cluster key is in another phase');
      const held = { clusterKey: ring.clusterKey, otherKeys: ring.otherKeys };
      const desired = request.key === undefined ? desiredKeys(held, record) : withKey(held, request.key);
      if (!isSame(held, desired)) await ring.replace(desired);
      // Drop non-members before `connectWithRing`, so that the blob thread knows the current members when we answer.
      if (record.phase === 'closing') dropStrangers();
      await connectWithRing();
    });
  }
}

/**
 * Returns the keys that a member must have in a phase of a rotation.
 * @param record must be from the newest state, because an older one does not know the keys that came later
 * @throws Fault `corrupt` when the member has lost the new key
 */
function desiredKeys(keys: Keys, { phase, keyId, retired }: KeysRecord): Keys {
  if (phase === 'distributing') return keys;
  const held: OtherKey = { use: 'accepted', key: keys.clusterKey };
  const all = [held, ...keys.otherKeys];
  // After a restore, the record names a key of the original cluster, so we fall back to the member's current key.
  const current = all.find(({ key }) => keyIdOf(key) === keyId) ?? (phase === 'done' ? held : null);
  if (current === null) throw new Fault('corrupt', 'the new cluster key is missing from the data folder');
  const isKept = ({ key }: OtherKey): boolean => phase !== 'done' || retired.some(({ id }) => id === keyIdOf(key));
  const others = all.filter((other) => other !== current && isKept(other));
  return { clusterKey: current.key, otherKeys: phase === 'switching' ? others : others.map(retire) };
}

function retire(other: OtherKey): OtherKey {
  return other.use === 'accepted' ? { ...other, use: 'retired' } : other;
}

function withKey(keys: Keys, text: string): Keys {
  const key = Buffer.from(text, 'base64url');
  if (keys.otherKeys.some((other) => key.equals(other.key))) return keys;
  return { ...keys, otherKeys: [...keys.otherKeys, { use: 'accepted', key }] };
}

function isSame(a: Keys, b: Keys): boolean {
  const { length } = a.otherKeys;
  return (
    a.clusterKey === b.clusterKey &&
    length === b.otherKeys.length &&
    a.otherKeys.every((one, at) => one === b.otherKeys[at])
  );
}
