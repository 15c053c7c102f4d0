import { Fault } from '../../../src/base/errors.ts';
import { type Secret, secretKey } from '../../../src/access/secrets/secret.ts';
import { TextCipher } from './text-cipher.ts';

type Of = Pick<Secret, 'project' | 'name'>;

/** Encrypts the values of secrets for the log. */
export class SecretSealer {
  readonly #cipher: TextCipher;

  constructor(founding: { readonly clusterKey: Uint8Array }) {
    this.#cipher = new TextCipher(founding, 'quorate secret 1');
  }

  seal(secret: Of, value: string): string {
    return this.#cipher.encrypt(secretKey(secret), value);
  }

  /** @throws Fault `corrupt` when it was not sealed for this name, with this key */
  open(secret: Of, sealed: string): string {
    const value = this.#cipher.decrypt(secretKey(secret), sealed);
    if (value !== null) return value;
    const { project, name } = secret;
    throw new Fault('corrupt', `the secret ${name} of the project ${project} cannot be read: set it again`);
  }
}
