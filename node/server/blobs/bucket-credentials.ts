import type { StoredCredentials } from '../../../src/backups/s3-address.ts';
import { Fault } from '../../../src/base/errors.ts';
import { BUCKET_SECRETS_NAME, type BucketRecord } from '../../../src/space/bucket.ts';
import { environmentFor } from '../../platform/object-storage/s3-settings.ts';
import type { SecretSealer } from '../secrets/sealer.ts';

/** Encrypts the bucket's credentials for the state, and turns credentials into environment variables. */
export class BucketCredentials {
  /** The environment of this member. */
  readonly own: NodeJS.ProcessEnv;
  readonly #sealer: Pick<SecretSealer, 'seal' | 'open'>;

  constructor(sealer: Pick<SecretSealer, 'seal' | 'open'>, own: NodeJS.ProcessEnv) {
    this.#sealer = sealer;
    this.own = own;
  }

  /**
   * Encrypts the credentials for the state. Returns null without credentials, in which case each member uses those of
   * its machine.
   */
  seal(credentials: StoredCredentials | undefined): BucketRecord['sealed'] {
    return credentials === undefined ? null : this.#sealer.seal(BUCKET_SECRETS_NAME, JSON.stringify(credentials));
  }

  environmentFor(credentials: StoredCredentials | undefined): NodeJS.ProcessEnv {
    return environmentFor(credentials, this.own);
  }

  /** Returns the environment variables for stored credentials, or null if this member has no key that decrypts them. */
  open(sealed: BucketRecord['sealed']): NodeJS.ProcessEnv | null {
    if (sealed === null) return this.environmentFor(undefined);
    try {
      return this.environmentFor(JSON.parse(this.#sealer.open(BUCKET_SECRETS_NAME, sealed)) as StoredCredentials);
    } catch (error) {
      if (error instanceof Fault) return null;
      throw error;
    }
  }
}
