import { parseS3Address, type StoredCredentials } from '../../../src/backups/s3-address.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { BUCKET_SECRETS_NAME, type BucketRecord } from '../../../src/space/bucket.ts';
import type { BucketAccess } from '../../blobs/index.ts';
import { locateS3 } from '../../platform/object-storage/s3-location.ts';
import { environmentFor } from '../../platform/object-storage/s3-settings.ts';
import type { SecretSealer } from '../secrets/sealer.ts';

/** Encrypts the bucket's credentials for the state, and turns credentials into environment variables. */
export class BucketCredentials {
  /** The environment of this member. */
  readonly own: NodeJS.ProcessEnv;
  readonly #sealer: Pick<SecretSealer, 'seal' | 'open'>;
  /** The access that the blob thread has, and where it led when the thread got it. */
  #inUse: { readonly access: BucketAccess; readonly endpoint: ReturnType<typeof endpointIfAny> } | null = null;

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

  /** Notes the access that the blob thread is given. That thread keeps its endpoint until the access changes. */
  noteInUse(access: BucketAccess): void {
    if (access.address === this.#inUse?.access.address && access.env === this.#inUse.access.env) return;
    this.#inUse = { access, endpoint: endpointIfAny(access) };
  }

  /** @throws Rejection `conflict` if a restart would take this member to another endpoint */
  async expectSameEndpoint(): Promise<void> {
    if (this.#inUse === null) return;
    const [used, present] = await Promise.all([this.#inUse.endpoint, endpointIfAny(this.#inUse.access)]);
    if (used === undefined || present === undefined || used === present) return;
    const problem = 'the AWS profile of this member names another endpoint than the one that it still uses';
    const next = 'change it back, and set the new endpoint with a key and AWS_ENDPOINT_URL, which copies the content';
    throw new Rejection('conflict', `${problem}: ${next}`);
  }
}

/**
 * Returns the URL of the service, or null for AWS.
 * @throws Rejection `invalidRequest`
 */
export async function endpointOf({ address, env }: BucketAccess): Promise<string | null> {
  return (await locateS3(env, parseS3Address(address) ?? {})).endpoint;
}

/** Returns undefined for settings that lead nowhere, as when a profile has lost its endpoint. */
export function endpointIfAny(access: BucketAccess): Promise<string | null | undefined> {
  // Every request with such settings fails, and reports the cause.
  return endpointOf(access).catch(() => undefined);
}
