import { createHmac } from 'node:crypto';
import { type Secret, secretKey } from '../../../src/access/secret.ts';
import { Fault } from '../../../src/base/errors.ts';
import { POOL_SECRETS_PROJECT } from '../../../src/pools/pool.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import type { RevealedSecret } from '../../worker/index.ts';
import { type ClusterKeys, deriveKey, perKey } from './cluster-keys.ts';
import { TextCipher, textKeysOf } from './text-cipher.ts';

type NamedSecret = Pick<Secret, 'project' | 'name'>;

const fingerprintKey = perKey((key) => deriveKey(key, '', 'quorate secret fingerprint 1'));

export interface RevealDependencies {
  readonly state: Pick<ClusterState, 'secrets'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
}

/** Encrypts the values of secrets for the log. */
export class SecretSealer {
  readonly #keys: ClusterKeys;
  readonly #cipher: TextCipher;

  constructor(keys: ClusterKeys) {
    this.#keys = keys;
    this.#cipher = new TextCipher(keys, 'quorate secret 1');
  }

  seal(secret: NamedSecret, value: string): string {
    return this.#cipher.encrypt(secretKey(secret), value);
  }

  /** Returns a keyed hash of the value of a secret, which reveals nothing to those who lack the cluster key. */
  fingerprint(secret: NamedSecret, value: string): string {
    return createHmac('sha256', fingerprintKey(this.#keys.clusterKey))
      .update(`${secretKey(secret)} ${value}`)
      .digest('base64url');
  }

  /** Returns the secret sealed with the current key, or null as `TextCipher.renew` does. */
  renew(secret: NamedSecret, sealed: string): string | null {
    return this.#cipher.renew(secretKey(secret), sealed);
  }

  /**
   * Returns the keys that a backup needs to decrypt everything in the state, in the form that `addRestoredKeys`
   * accepts.
   */
  exportKeys(): string[] {
    return textKeysOf(this.#keys).map((keys) => Buffer.from(keys).toString('base64url'));
  }

  /**
   * Returns the value of a sealed secret.
   * @throws Fault `corrupt` when it was not sealed for this name with one of this member's keys
   */
  open(secret: NamedSecret, sealed: string): string {
    const value = this.#cipher.decrypt(secretKey(secret), sealed);
    if (value !== null) return value;
    const { project, name } = secret;
    throw new Fault('corrupt', `the secret ${name} of the project ${project} cannot be read: set it again`);
  }
}

/**
 * Returns the value of a secret for a job. A job never gets a secret that is reserved for pools, even if the job was
 * submitted before the secret was set.
 */
export function revealSecret(dependencies: RevealDependencies, secret: NamedSecret): RevealedSecret {
  return reveal(dependencies, secret, 'jobs');
}

/** Returns the value of a secret for the driver of a pool. */
export function revealPoolSecret(dependencies: RevealDependencies, name: string): RevealedSecret {
  return reveal(dependencies, { project: POOL_SECRETS_PROJECT, name }, 'pools');
}

function reveal(
  { state, sealer }: RevealDependencies,
  { project, name }: NamedSecret,
  user: 'jobs' | 'pools',
): RevealedSecret {
  const { sealed = null, forPools } = state.secrets.get(secretKey({ project, name })) ?? {};
  if (sealed !== null && user !== (forPools ? 'pools' : 'jobs'))
    return { kind: 'missing', reason: `the secret ${name} of the project ${project} is not for ${user}` };
  if (sealed === null) return { kind: 'missing', reason: `the project ${project} has no secret ${name} any more` };
  try {
    return { kind: 'ready', value: sealer.open({ project, name }, sealed) };
  } catch (error) {
    if (error instanceof Fault) return { kind: 'missing', reason: error.message };
    throw error;
  }
}
