import { type Secret, secretKey } from '../../../src/access/secret.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { ClusterKeys } from './cluster-keys.ts';
import { TextCipher, textKeysOf } from './text-cipher.ts';

type Of = Pick<Secret, 'project' | 'name'>;

/** Encrypts the values of secrets for the log. */
export class SecretSealer {
  readonly #keys: ClusterKeys;
  readonly #cipher: TextCipher;

  constructor(keys: ClusterKeys) {
    this.#keys = keys;
    this.#cipher = new TextCipher(keys, 'quorate secret 1');
  }

  seal(secret: Of, value: string): string {
    return this.#cipher.encrypt(secretKey(secret), value);
  }

  /** @returns as `TextCipher.renew` */
  renew(secret: Of, sealed: string): string | null {
    return this.#cipher.renew(secretKey(secret), sealed);
  }

  /** What a backup needs to decrypt everything in the state; `addRestoredKeys` accepts it. */
  exportKeys(): string[] {
    return textKeysOf(this.#keys).map((keys) => Buffer.from(keys).toString('base64url'));
  }

  /** @throws Fault `corrupt` when it was not sealed for this name, with this key */
  open(secret: Of, sealed: string): string {
    const value = this.#cipher.decrypt(secretKey(secret), sealed);
    if (value !== null) return value;
    const { project, name } = secret;
    throw new Fault('corrupt', `the secret ${name} of the project ${project} cannot be read: set it again`);
  }
}
