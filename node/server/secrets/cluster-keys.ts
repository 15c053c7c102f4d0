import { createHash, hkdfSync } from 'node:crypto';
import type { Timestamp } from '../../../src/base/time.ts';
import type { ClusterState } from '../../../src/state/index.ts';

const KEY_BYTES = 32;
const ID_DIGITS = 16;

/**
 * A key beside the current one. `accepted`: the next or the previous key during a rotation, valid for everything.
 * `retired`: it decrypts, and verifies what was issued before its rotation. `restored`: from a backup; it only
 * decrypts, and consists of the keys that `textKeysOf` returns.
 */
export interface OtherKey {
  readonly use: 'accepted' | 'retired' | 'restored';
  readonly key: Uint8Array;
}

/** The keys of a member. They change during a rotation, so read them at each use. */
export interface ClusterKeys {
  /** The current key, with which the member encrypts, signs and connects. */
  readonly clusterKey: Uint8Array;
  readonly otherKeys?: readonly OtherKey[];
}

/** The keys of a member, and the state that says when each was replaced. */
export interface IssuingKeys extends ClusterKeys {
  readonly clusterId: string;
  readonly state?: Pick<ClusterState, 'cluster' | 'jobs' | 'machines'>;
}

const cachedKeyId = perKey(keyIdOf);

/** Returns an id that names a key without revealing it. */
export function keyIdOf(key: Uint8Array): string {
  return createHash('sha256').update('quorate key id 1').update(key).digest('hex').slice(0, ID_DIGITS);
}

export function deriveKey(clusterKey: Uint8Array, salt: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', clusterKey, salt, purpose, KEY_BYTES));
}

/** Returns `derive` with its result cached for each key. */
export function perKey<T>(derive: (key: Uint8Array) => T): (key: Uint8Array) => T {
  const known = new WeakMap<Uint8Array, T>();
  return (key) => known.getOrInsertComputed(key, derive);
}

/**
 * Returns the cluster key that was current when an attempt or a machine began, from which its tokens are derived. The
 * replicated state decides which key that is, so every member gets the same one, even after a rotation.
 */
export function keyAt(keys: Omit<IssuingKeys, 'clusterId'>, began: Timestamp = Infinity): Uint8Array {
  const record = keys.state?.cluster?.keys;
  if (record === undefined) return keys.clusterKey;
  const id = record.retired.find(({ at }) => began <= at)?.id ?? record.keyId;
  return keys.otherKeys?.find(({ key }) => cachedKeyId(key) === id)?.key ?? keys.clusterKey;
}

/**
 * Returns the keys that may verify the tokens of an attempt or a machine. A retired key is included only if the attempt
 * or machine began before the key was retired.
 */
export function keysSince(keys: Omit<IssuingKeys, 'clusterId'>, began: Timestamp = Infinity): Uint8Array[] {
  const { clusterKey, otherKeys = [], state } = keys;
  const isValid = (key: Uint8Array): boolean =>
    state?.cluster?.keys?.retired.some(({ id, at }) => began <= at && id === cachedKeyId(key)) === true;
  const others = otherKeys.filter(({ use, key }) => use === 'accepted' || (use === 'retired' && isValid(key)));
  return [clusterKey, ...others.map(({ key }) => key)];
}
