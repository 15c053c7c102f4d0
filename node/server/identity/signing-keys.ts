import { createPrivateKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto';
import type { SigningKey } from '../../../src/access/signing-key.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { ClusterKeys } from '../secrets/cluster-keys.ts';
import { TextCipher } from '../secrets/text-cipher.ts';

/** Creates the keys that identity tokens of jobs are signed with, and reads them from the state. */
export class SigningKeys {
  readonly #cipher: TextCipher;

  constructor(keys: ClusterKeys) {
    this.#cipher = new TextCipher(keys, 'quorate identity key 1');
  }

  create(): Omit<SigningKey, 'until'> {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const { x = '', y = '', d = '' } = privateKey.export({ format: 'jwk' });
    const id = hash('sha256', JSON.stringify(publicJwk({ x, y })), 'base64url');
    return { id, x, y, sealed: this.#cipher.encrypt(id, d) };
  }

  /** Returns the result of `TextCipher.renew` for a sealed key. */
  renew(id: string, sealed: string): string | null {
    return this.#cipher.renew(id, sealed);
  }

  /**
   * Decrypts a private key.
   * @throws Fault `corrupt` if this cluster did not create the key
   */
  open(key: SigningKey): KeyObject {
    const d = this.#cipher.decrypt(key.id, key.sealed);
    if (d === null)
      throw new Fault('corrupt', 'the key that signs identity tokens cannot be read: set the issuer URL again');
    return createPrivateKey({ format: 'jwk', key: { ...publicJwk(key), d } });
  }
}

/** Returns the public key, with its members in the order that the thumbprint of RFC 7638 needs. */
export function publicJwk({ x, y }: Pick<SigningKey, 'x' | 'y'>) {
  return { crv: 'P-256', kty: 'EC', x, y };
}
