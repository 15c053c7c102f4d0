import { getCACertificates } from 'node:tls';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { errorMessage, Rejection } from '../../../src/base/errors.ts';
import { profileSourceIn } from './aws-profile.ts';
import type { S3Location } from './s3-location.ts';

const SEARCH_MS = 30_000;
/** The minimum time between two searches after refusals. A search can start a program or ask a service. */
const SEARCH_PAUSE_MS = 5000;

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface CredentialSource {
  /** @throws Rejection `unauthenticated` */
  find(): Promise<S3Credentials>;
  /** Reloads the credentials after the service has refused them. Returns whether `find` returns different ones. */
  replace(refused: S3Credentials): Promise<boolean>;
}

type Provider = () => Promise<S3Credentials>;

/**
 * Returns the key in the variables, or else the credentials of the machine.
 * @param regions the regions in which roles are assumed, in the order in which they are tried
 * @param ca certificates that are trusted besides those of the machine when a role is assumed
 * @throws Rejection `invalidRequest`
 */
export function credentialSourceFor(
  env: NodeJS.ProcessEnv,
  regions: S3Location['regions'],
  ca: string | undefined,
): CredentialSource {
  const given = s3CredentialsIn(env);
  if (given !== null) return { find: async () => given, replace: async () => false };
  return new MachineCredentials(async () => {
    const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
    const trust = ca === undefined ? {} : { requestHandler: { httpsAgent: { ca: [...getCACertificates(), ca] } } };
    const providerIn = (region: string): Provider =>
      defaultProvider({ ...profileSourceIn(env), clientConfig: { region, ...trust } });
    const [first, second] = regions;
    return second === undefined ? providerIn(first) : eitherOf(providerIn(first), providerIn(second));
  });
}

/** Returns a provider that asks the one that has last succeeded, and the other one if a service refuses that. */
function eitherOf(first: Provider, second: Provider): Provider {
  let preferred = first;
  return async () => {
    const tried = preferred;
    try {
      return await tried();
    } catch (error) {
      const isFromService = error instanceof Error && '$response' in error;
      if (!isFromService) throw error;
      const other = tried === first ? second : first;
      const credentials = await other().catch(() => Promise.reject(error));
      preferred = other;
      return credentials;
    }
  };
}

/** @throws Rejection `invalidRequest` */
export function s3CredentialsIn(env: NodeJS.ProcessEnv): S3Credentials | null {
  if (!env['AWS_ACCESS_KEY_ID'] && !env['AWS_SECRET_ACCESS_KEY']) return null;
  const read = (name: string): string => {
    const value = env[name]?.trim() ?? '';
    // The value is checked here, because the error for an invalid header would contain it.
    if (/^[!-~]+$/.test(value)) return value;
    throw new Rejection('invalidRequest', value === '' ? `${name} is not set` : `${name} must be one word of ASCII`);
  };
  return {
    accessKeyId: read('AWS_ACCESS_KEY_ID'),
    secretAccessKey: read('AWS_SECRET_ACCESS_KEY'),
    ...(env['AWS_SESSION_TOKEN'] && { sessionToken: read('AWS_SESSION_TOKEN') }),
  };
}

/**
 * The credentials of profiles, web identities and the roles of machines. A provider renews those that have an expiry,
 * but keeps all others forever, so a key that was rotated in a file takes a new provider.
 */
export class MachineCredentials implements CredentialSource {
  readonly #createProvider: () => Promise<Provider>;
  readonly #clock: () => number;
  #provider: Promise<Provider> | undefined;
  #search: Promise<void> = Promise.resolve();
  #noSearchUntil = Number.NEGATIVE_INFINITY;

  /** @param clock a monotonic clock in milliseconds */
  constructor(createProvider: () => Promise<Provider>, clock = (): number => performance.now()) {
    this.#createProvider = createProvider;
    this.#clock = clock;
  }

  async find(): Promise<S3Credentials> {
    this.#provider ??= this.#createProvider();
    return await ask(await this.#provider);
  }

  async replace(refused: S3Credentials): Promise<boolean> {
    if (this.#clock() >= this.#noSearchUntil) this.#search = this.#searchAgain();
    await this.#search;
    const { accessKeyId, secretAccessKey, sessionToken } = await this.find();
    return (
      accessKeyId !== refused.accessKeyId ||
      secretAccessKey !== refused.secretAccessKey ||
      sessionToken !== refused.sessionToken
    );
  }

  async #searchAgain(): Promise<void> {
    this.#noSearchUntil = Number.POSITIVE_INFINITY;
    try {
      const provider = await this.#createProvider();
      await ask(provider);
      this.#provider = Promise.resolve(provider);
    } catch {
      // The earlier credentials stay, because the refusal may concern only one request. The caller reports it.
    }
    this.#noSearchUntil = this.#clock() + SEARCH_PAUSE_MS;
  }
}

async function ask(provider: Provider): Promise<S3Credentials> {
  const none = (reason: string): never => {
    const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
    throw new Rejection('unauthenticated', `found no credentials for S3 (${reason}): ${advice}`);
  };
  const found = await withTimeout(provider(), SEARCH_MS).catch((error: unknown) => none(errorMessage(error)));
  return found === TIMED_OUT ? none('their source did not answer in time') : found;
}
