import { setImmediate } from 'node:timers/promises';
import { membersOf } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { errorMessage, Fault, unreachable } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import {
  isKeyNeeded,
  keysOf,
  type KeysRecord,
  type ResealCommand,
  type RotationStep,
  sealedTexts,
  sealedTagOf,
} from '../../../src/state/member.ts';
import { createClusterKey } from '../../platform/libp2p/cluster-key.ts';
import { SigningKeys } from '../identity/signing-keys.ts';
import type { Member } from '../member/member.ts';
import type { KeyRequest } from '../p2p/dispatch-messages.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { type ClusterKeys, type IssuingKeys, keyAt, keyIdOf } from '../secrets/cluster-keys.ts';
import { SecretSealer } from '../secrets/sealer.ts';

/** How often the leader looks for retired keys to forget, and for members that still have them. */
const TIDY_MS = 60_000;

/** The most texts and characters that are decrypted without yielding to the event loop, and proposed together. */
const RESEAL_BATCH = { texts: 128, length: 256 * 1024 } as const;

/** Sends a request to the `MemberKeys` of a member, which may be this one. */
type AskMember = (member: NodeId, request: KeyRequest) => Promise<void>;

/**
 * Does the leader's work in a rotation, and after a restore with secrets. Each step follows from the state and can be
 * repeated, so the next leader can continue.
 */
export class KeyRotator {
  readonly #member: Member;
  readonly #keys: IssuingKeys;
  readonly #ask: AskMember;
  #isBusy = false;
  /**
   * The new key that this leader distributes. Other leaders may have offered other keys, and the one that reaches all
   * members first is used.
   */
  #offer: { readonly rotation: number; readonly key: Uint8Array } | null = null;
  #tidyAt = 0;
  /** The members known to have only the keys that this record names. */
  #tidied: { readonly record: KeysRecord; readonly members: Set<NodeId> } | null = null;

  constructor(member: Member, keys: IssuingKeys, ask: AskMember) {
    this.#member = member;
    this.#keys = keys;
    this.#ask = ask;
  }

  async review(): Promise<void> {
    if (this.#isBusy) return;
    const { replica, warnings, logger } = this.#member;
    this.#isBusy = true;
    try {
      while (keysOf(replica.state).phase !== 'done') await this.#advance(keysOf(replica.state));
      warnings.set('keyRotationWaits', null);
      await this.#tidy();
    } catch (error) {
      const { message } = error as Error;
      const detail = `the rotation of the cluster key has not ended, and no node can join until it has: ${message}`;
      if (keysOf(replica.state).phase === 'done') logger.debug({ reason: message }, 'old keys were not removed yet');
      else warnings.set('keyRotationWaits', detail);
    } finally {
      this.#isBusy = false;
    }
  }

  async #advance(record: KeysRecord): Promise<void> {
    const { replica, logger } = this.#member;
    const keys = this.#keys;
    const { phase, rotations: rotation } = record;
    switch (phase) {
      case 'distributing': {
        if (this.#offer?.rotation !== rotation) this.#offer = { rotation, key: createClusterKey() };
        const { key } = this.#offer;
        await this.#askAll(keyHolders(replica), { rotation, phase, key: Buffer.from(key).toString('base64url') });
        return await this.#propose(record, { kind: 'switch', keyId: keyIdOf(key), previousId: keyIdOf(keyAt(keys)) });
      }
      case 'switching':
        await this.#askAll(keyHolders(replica), { rotation, phase });
        return await this.#propose(record, { kind: 'close', signingKey: new SigningKeys(keys).create() });
      case 'closing':
        await this.#askAll(keyHolders(replica), { rotation, phase });
        await resealAll(replica, keys);
        await this.#propose(record, { kind: 'finish' });
        this.#tidyAt = 0;
        return logger.info({ keyId: record.keyId }, 'rotated the cluster key');
      case 'done':
        return;
      default:
        return unreachable(phase);
    }
  }

  /** Removes the keys that nothing needs: retired ones, those of a backup, and those of abandoned rotations. */
  async #tidy(): Promise<void> {
    const { replica, clock } = this.#member;
    const keys = this.#keys;
    if (performance.now() < this.#tidyAt) return;
    this.#tidyAt = performance.now() + TIDY_MS;
    const before = keysOf(replica.state);
    const keyIds = before.retired.filter((key) => !isKeyNeeded(replica.state, key, clock.now())).map(({ id }) => id);
    // Re-encrypt before keys are dropped, because a text that a member encrypted just before the switch may have
    // reached the log after the rotation.
    if (keyIds.length > 0 || keys.otherKeys?.some(({ use }) => use === 'restored')) await resealAll(replica, keys);
    if (keyIds.length > 0) await this.#propose(before, { kind: 'forget', keyIds });
    const record = keysOf(replica.state);
    if (this.#tidied?.record !== record) this.#tidied = { record, members: new Set() };
    const { members } = this.#tidied;
    const others = keyHolders(replica).filter((member) => !members.has(member));
    await this.#askAll(others, { rotation: record.rotations, phase: 'done' }, members);
  }

  /**
   * Sends the request to all these members.
   * @param answered receives the members that have answered
   * @throws Fault `peerUnreachable` that names the members whose request failed
   */
  async #askAll(members: readonly NodeId[], request: Omit<KeyRequest, 'kind'>, answered = new Set<NodeId>()) {
    const failures = await Promise.all(
      members.map(async (member) => {
        try {
          await this.#ask(member, { kind: 'updateKeys', ...request });
          answered.add(member);
          return [];
        } catch (error) {
          return [`${member} (${errorMessage(error)})`];
        }
      }),
    );
    if (failures.flat().length > 0)
      throw new Fault('peerUnreachable', `start or remove these members: ${failures.flat().join(', ')}`);
  }

  async #propose({ rotations: rotation }: KeysRecord, step: RotationStep): Promise<void> {
    throwIfRefused(await this.#member.replica.propose(SYSTEM, [{ kind: 'advanceKeyRotation', rotation, step }]));
  }
}

/** Returns every node that must have the new key, including one that is just joining. */
export function keyHolders({ state, consensus }: Pick<Replica, 'state' | 'consensus'>): NodeId[] {
  return [...new Set([...membersOf(consensus.configuration), ...state.nodes.keys()])];
}

/**
 * Encrypts with the current key everything in the state that another key of the ring can read.
 * @throws as `propose`
 */
async function resealAll(replica: Pick<Replica, 'state' | 'propose'>, keys: ClusterKeys): Promise<void> {
  const sealer = new SecretSealer(keys);
  const signingKeys = new SigningKeys(keys);
  let commands: ResealCommand[] = [];
  let count = 0;
  let length = 0;
  const flush = async (): Promise<void> => {
    if (commands.length > 0) throwIfRefused(await replica.propose(SYSTEM, commands));
    else await setImmediate();
    commands = [];
    count = 0;
    length = 0;
  };
  // The texts are copied into an array, because the state changes during the loop.
  const texts = [...sealedTexts(replica.state)];
  for (const { table, key, name, sealed: old } of texts) {
    if (count >= RESEAL_BATCH.texts || length + old.length > RESEAL_BATCH.length) await flush();
    count += 1;
    length += old.length;
    const sealed = name === null ? signingKeys.renew(key, old) : sealer.renew(name, old);
    if (sealed !== null) commands.push({ kind: 'reseal', table, key, tag: sealedTagOf(old), sealed });
  }
  await flush();
}
