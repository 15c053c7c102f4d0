import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { CLUSTER_KEY_BYTES, type NetworkKeys } from '../../platform/libp2p/cluster-key.ts';
import type { DataFolder } from '../storage/data-folder.ts';
import type { ClusterKeys, OtherKey } from './cluster-keys.ts';
import { TEXT_KEYS_BYTES } from './text-cipher.ts';

const CLUSTER_KEY = 'cluster.key';
const OTHER_KEYS = 'other-keys.json';

type Folder = Pick<DataFolder, 'readSecret' | 'writeSecret' | 'removeSecret'>;
/** The current key of a member together with its other keys. */
export type Keys = Required<ClusterKeys>;

/** The format of the other keys in their file, and in the answer to a node that joins. */
export const otherKeysSchema = z.array(
  z
    .object({
      use: z.enum(['accepted', 'retired', 'restored']),
      key: z.base64url().transform((text): Uint8Array => Buffer.from(text, 'base64url')),
    })
    .refine(({ use, key }) => key.length === (use === 'restored' ? TEXT_KEYS_BYTES : CLUSTER_KEY_BYTES)),
);

export function formatOtherKeys(keys: readonly OtherKey[]): z.input<typeof otherKeysSchema> {
  return keys.map(({ use, key }) => ({ use, key: encodeKey(key) }));
}

/** The keys of this member, and their two files in the data folder; see docs/internals/formats.md#keys. */
export class KeyRing implements Keys {
  readonly #folder: Folder;
  #keys: Keys;

  constructor(folder: Folder, keys: Keys) {
    this.#folder = folder;
    this.#keys = keys;
  }

  /** @throws Fault `corrupt` */
  static async read(folder: Folder): Promise<KeyRing> {
    return new KeyRing(folder, await readKeys(folder));
  }

  get clusterKey(): Uint8Array {
    return this.#keys.clusterKey;
  }

  get otherKeys(): readonly OtherKey[] {
    return this.#keys.otherKeys;
  }

  networkKeys(): NetworkKeys {
    return [this.clusterKey, ...this.otherKeys.flatMap(({ use, key }) => (use === 'accepted' ? [key] : []))];
  }

  /** Stores the keys, and then uses them. Calls must not overlap. */
  async replace(keys: Keys): Promise<void> {
    const { clusterKey, otherKeys } = keys;
    // Write the old and the new key to the file of other keys first, so that a crash while `cluster.key` changes loses
    // neither.
    if (Buffer.compare(clusterKey, this.clusterKey) !== 0)
      await writeOthers(this.#folder, [...otherKeys, { use: 'accepted', key: clusterKey }]);
    await this.#folder.writeSecret(CLUSTER_KEY, encodeKey(clusterKey));
    await writeOthers(this.#folder, otherKeys);
    this.#keys = keys;
  }
}

/**
 * Lets a restored cluster decrypt the secrets of its backup.
 * @param exported results of `SecretSealer.exportKeys`, in any order and with repetitions
 * @throws Rejection `invalidRequest`
 */
export async function addRestoredKeys(folder: Folder, exported: readonly string[]): Promise<void> {
  const keys = [...new Set(exported)].map((text) => Buffer.from(text, 'base64url'));
  if (keys.some(({ length }) => length !== TEXT_KEYS_BYTES))
    throw new Rejection('invalidRequest', 'the keys of the backup have an unknown format');
  const restored = keys.map((key): OtherKey => ({ use: 'restored', key }));
  await writeOthers(folder, [...(await readOthers(folder)), ...restored]);
}

/** @throws Fault `corrupt` */
export async function readKeys(folder: Pick<Folder, 'readSecret'>): Promise<Keys> {
  const text = await folder.readSecret(CLUSTER_KEY);
  if (text === null) throw new Fault('corrupt', `${CLUSTER_KEY} is missing from the data folder`);
  const clusterKey = Buffer.from(text, 'base64url');
  if (clusterKey.length !== CLUSTER_KEY_BYTES) throw new Fault('corrupt', `${CLUSTER_KEY} is damaged`);
  return { clusterKey, otherKeys: (await readOthers(folder)).filter(({ key }) => !clusterKey.equals(key)) };
}

async function readOthers(folder: Pick<Folder, 'readSecret'>): Promise<OtherKey[]> {
  const text = await folder.readSecret(OTHER_KEYS);
  try {
    return otherKeysSchema.parse(JSON.parse(text ?? '[]'));
  } catch {
    // The cause is left out, because it could quote a key.
    throw new Fault('corrupt', `${OTHER_KEYS} in the data folder cannot be read`);
  }
}

async function writeOthers(folder: Folder, keys: readonly OtherKey[]): Promise<void> {
  if (keys.length === 0) return await folder.removeSecret(OTHER_KEYS);
  await folder.writeSecret(OTHER_KEYS, JSON.stringify(formatOtherKeys(keys)));
}

function encodeKey(key: Uint8Array): string {
  return Buffer.from(key).toString('base64url');
}
