import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';

/**
 * Sealed keys are salt · nonce · AES-256-GCM of the keys as JSON · tag, in base64url. The encryption key is scrypt of
 * the passphrase in NFC.
 */
const SALT_BYTES = 16;

const NONCE_BYTES = 12;

const TAG_BYTES = 16;

const KEY_BYTES = 32;

/** The cost of scrypt: one guess of the passphrase takes 128 MiB. Changing it would need a new manifest format. */
const COST = { N: 2 ** 17, r: 8, p: 1, maxmem: 256 * 1024 * 1024 };

export async function sealKeys(keys: readonly string[], passphrase: string): Promise<string> {
  const salt = randomBytes(SALT_BYTES);
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', await deriveKey(passphrase, salt), nonce, { authTagLength: TAG_BYTES });
  const parts = [salt, nonce, cipher.update(JSON.stringify(keys), 'utf8'), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(parts).toString('base64url');
}

/** @throws Rejection `forbidden` */
export async function openKeys(sealed: string, passphrase: string): Promise<readonly string[]> {
  const bytes = Buffer.from(sealed, 'base64url');
  const start = SALT_BYTES + NONCE_BYTES;
  const key = await deriveKey(passphrase, bytes.subarray(0, SALT_BYTES));
  try {
    const nonce = bytes.subarray(SALT_BYTES, start);
    const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    const text = Buffer.concat([decipher.update(bytes.subarray(start, -TAG_BYTES)), decipher.final()]);
    return z.array(z.string()).parse(JSON.parse(text.toString()));
  } catch {
    // The manifest's checksum rules out damage, so a failed decryption means a wrong passphrase.
    throw new Rejection('forbidden', 'the passphrase is not the one with which this backup was made');
  }
}

function deriveKey(passphrase: string, salt: Uint8Array): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(passphrase.normalize('NFC'), salt, KEY_BYTES, COST, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
