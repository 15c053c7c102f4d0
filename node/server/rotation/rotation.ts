import type { Principal } from '../../../src/access/auth.ts';
import type { RotatedKey } from '../../../src/api/endpoints/cluster.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { FEATURES } from '../../../src/base/features.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { keysOf } from '../../../src/state/member.ts';
import { refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import type { MemberInquiry } from '../cluster/member-inquiry.ts';
import type { Member } from '../member/member.ts';
import { dispatch, type KeyRequest } from '../p2p/dispatch-messages.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import type { IssuingKeys } from '../secrets/cluster-keys.ts';
import { keyHolders, KeyRotator } from './key-rotator.ts';
import { MemberKeys, type MemberKeysDependencies } from './member-keys.ts';

// Overview: the rotation of the cluster key.
//
// The cluster key admits nodes to the network, and the keys for secrets and for several kinds of tokens are derived
// from it (docs/internals/formats.md#keys). A rotation replaces it while members stay connected and jobs keep running.
//
// `requestRotation` checks that all members are reachable and none is leaving, and proposes `rotateKey`, which also
// revokes all join tokens (`src/state/commands/key-rotation.ts`). The leader then works through the following phases
// (`key-rotator.ts`). In each, it sends `updateKeys` to every member (`member-keys.ts`) and waits for all answers.
//
// 1. `distributing`: The leader creates a key. Each member stores and accepts it, but still uses the old one.
// 2. `switching`: Each member uses the new key, and still accepts the old one. The command that ends this phase also
//    replaces the keys that sign the identities of jobs, because the old cluster key can decrypt those.
// 3. `closing`: Each member disconnects the nodes that are not members, and refuses the old key on the network. The
//    leader then encrypts the stored secrets and credentials again, with `reseal` commands.
// 4. `done`: The old key is retired. It only decrypts, and verifies what was issued before the rotation. The leader has
//    the members delete it once no attempt, machine or exchanged token can depend on it (`isKeyNeeded`).
//
// Invariants:
// - The log contains the phase and the ids of cluster keys, but never such a key.
// - No member uses the new key before all have stored it, and none refuses the old key before all use the new one. So
//   any two members can connect in every phase.
// - A member answers only when the keys are on its disk and in use. It first catches up with the log, and refuses a
//   request for another rotation or phase. `advanceKeyRotation` refuses a late step in the same way.
// - `reseal` replaces a text only if it is unchanged, so it cannot undo a concurrent change of a secret.
// - No join token is issued during a rotation. If a member is removed during one, the rotation begins again with
//   another key, because that member may know the new one (`src/state/cluster/keys.ts`).
//
// If the leader dies, the next one repeats the current phase. In `distributing` it offers a key of its own, and keys
// that were offered but not chosen are deleted after the rotation. If another member dies, the rotation waits until
// that member returns or is removed, and the cluster's status shows a warning. A member that dies while it changes its
// key files loses neither key, because of the order of the writes in `node/server/secrets/key-ring.ts`.

/** The timeout of a request to update keys. The member catches up and writes to its disk before it answers. */
const UPDATE_MS = 10_000;

const POLL_MS = 50;

type Inquiry = Pick<MemberInquiry, 'positions'>;

interface RotationDependencies extends MemberKeysDependencies {
  readonly inquiry: Inquiry;
  readonly keys: IssuingKeys;
}

/**
 * Connects the three roles that a node has in a rotation: receiving the user's request, leading, and being a member.
 */
export function createRotation(member: Member, parts: RotationDependencies) {
  const { self, network } = member;
  const memberKeys = new MemberKeys(member, parts);
  const ask = async (to: NodeId, request: KeyRequest): Promise<void> => {
    await (to === self ? memberKeys.answer(self, request) : dispatch(network, to, request, UPDATE_MS));
  };
  const request = (principal: Principal) => requestRotation(member, parts.inquiry, principal, LIMITS.keyRotationWaitMs);
  return { request, leader: new KeyRotator(member, parts.keys, ask), member: memberKeys };
}

/**
 * Begins a rotation and waits for its end.
 * @throws Rejection `needsUpgrade`, `memberUnreachable`, `changeInProgress`; as `propose`
 */
export async function requestRotation(
  member: Member,
  inquiry: Inquiry,
  principal: Principal,
  waitMs: number,
): Promise<RotatedKey> {
  const { replica } = member;
  await replica.barrier();
  const tooOld = refuseBelowLevel(FEATURES.keyRotation, replica.state);
  if (tooOld !== null) throw new Rejection(tooOld.code, tooOld.message);
  await expectAllMembers(member, inquiry);
  throwIfRefused(await replica.propose(principal, [{ kind: 'rotateKey' }]));
  for (const end = performance.now() + waitMs; performance.now() < end; await sleep(POLL_MS)) {
    const { phase, keyId = '' } = keysOf(replica.state);
    if (phase === 'done') return { keyId, members: keyHolders(replica).toSorted() };
  }
  const next = 'it continues by itself, and quorate cluster status shows what it waits for';
  throw new Rejection(
    'changeInProgress',
    `the rotation has begun but not ended, so the old key may still work: ${next}`,
  );
}

async function expectAllMembers({ self, replica }: Member, inquiry: Inquiry): Promise<void> {
  const members = keyHolders(replica);
  const leaving = members.filter((id) => replica.state.nodes.get(id)?.desiredRole === 'leave');
  if (leaving.length > 0) {
    const message = `these members would receive the new key: ${leaving.join(', ')}; wait until their removal has ended`;
    throw new Rejection('changeInProgress', message);
  }
  const others = members.filter((id) => id !== self);
  const answered = await inquiry.positions(others);
  const silent = others.filter((id) => !answered.has(id));
  if (silent.length === 0) return;
  throw new Rejection(
    'memberUnreachable',
    `a rotation needs all members, and these are unreachable: ${silent.join(', ')}; start them, or use quorate cluster remove ID`,
  );
}
