import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { type ClusterKeys, deriveKey, perKey } from './cluster-keys.ts';

/**
 * The version of the format, which is the base64url of: version u8 · nonce · AES-256-GCM of the text in UTF-8 · tag.
 */
const VERSION = 1;
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The purposes of encryption, each of which has a key of its own. Backups contain the keys in this order. */
const PURPOSES = ['quorate secret 1', 'quorate identity key 1'] as const;
export const TEXT_KEYS_BYTES = PURPOSES.length * KEY_BYTES;

/**
 * Derives the keys of all purposes. The cluster's id is not used as salt, so that the texts can still be read after a
 * recovery has changed it.
 */
const derive = perKey((key) => Buffer.concat(PURPOSES.map((purpose) => deriveKey(key, '', purpose))));

/**
 * Returns the keys that decrypt texts for each cluster key, the current one first. They give no access to the network.
 */
export function textKeysOf({ clusterKey, otherKeys = [] }: ClusterKeys): Uint8Array[] {
  return [derive(clusterKey), ...otherKeys.map(({ use, key }) => (use === 'restored' ? key : derive(key)))];
}

/** Encrypts texts for the log, under a key that every member derives from that of the cluster. */
export class TextCipher {
  readonly #keys: ClusterKeys;
  readonly #offset: number;

  constructor(keys: ClusterKeys, purpose: (typeof PURPOSES)[number]) {
    this.#keys = keys;
    this.#offset = PURPOSES.indexOf(purpose) * KEY_BYTES;
  }

  /**
   * Encrypts a text with the current key.
   * @param label authenticated as associated data, so that the ciphertext cannot be decrypted under another label
   */
  encrypt(label: string, text: string): string {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv('aes-256-gcm', this.#ownPart(derive(this.#keys.clusterKey)), nonce, {
      authTagLength: TAG_BYTES,
    });
    cipher.setAAD(Buffer.from(`${VERSION} ${label}`));
    const parts = [Buffer.of(VERSION), nonce, cipher.update(text, 'utf8'), cipher.final(), cipher.getAuthTag()];
    return Buffer.concat(parts).toString('base64url');
  }

  /** Returns the text, or null if it was not encrypted under this label with one of the keys. */
  decrypt(label: string, encrypted: string): string | null {
    for (const keys of textKeysOf(this.#keys)) {
      const text = decryptWith(this.#ownPart(keys), label, encrypted);
      if (text !== null) return text;
    }
    return null;
  }

  /** Returns the text encrypted with the current key, or null if it has that key already or cannot be read. */
  renew(label: string, encrypted: string): string | null {
    if (decryptWith(this.#ownPart(derive(this.#keys.clusterKey)), label, encrypted) !== null) return null;
    const text = this.decrypt(label, encrypted);
    return text === null ? null : this.encrypt(label, text);
  }

  #ownPart(keys: Uint8Array): Uint8Array {
    return keys.subarray(this.#offset, this.#offset + KEY_BYTES);
  }
}

function decryptWith(key: Uint8Array, label: string, encrypted: string): string | null {
  const bytes = Buffer.from(encrypted, 'base64url');
  const nonceEnd = 1 + NONCE_BYTES;
  const tagStart = bytes.length - TAG_BYTES;
  if (bytes[0] !== VERSION || tagStart < nonceEnd) return null;
  const nonce = bytes.subarray(1, nonceEnd);
  const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
  decipher.setAAD(Buffer.from(`${VERSION} ${label}`));
  decipher.setAuthTag(bytes.subarray(tagStart));
  try {
    return Buffer.concat([decipher.update(bytes.subarray(nonceEnd, tagStart)), decipher.final()]).toString('utf8');
  } catch {
    // The tag does not match: the key or the label is another one, or the text was altered.
    return null;
  }
}
