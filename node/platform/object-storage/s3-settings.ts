import { readFile } from 'node:fs/promises';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { checkEndpoint, checkRegion, type StoredCredentials } from '../../../src/backups/s3-address.ts';
import { errorMessage, Rejection } from '../../../src/base/errors.ts';

const CREDENTIALS_MS = 30_000;

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface S3Settings {
  /** The URL of the service, or null for AWS. */
  readonly endpoint: string | null;
  readonly region: string;
  readonly ca: string | undefined;
  /** The environment with the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  /** @throws Rejection `unauthenticated` */
  readonly findCredentials: () => Promise<S3Credentials>;
}

/**
 * Reads the variables that AWS's own tools use.
 * @throws Rejection `invalidRequest`
 */
export async function readS3Settings(env: NodeJS.ProcessEnv): Promise<S3Settings> {
  const { endpoint, region = 'us-east-1' } = s3LocationIn(env);
  const given = s3CredentialsIn(env);
  const bundle = env['AWS_CA_BUNDLE'] || undefined;
  return {
    endpoint: endpoint ?? null,
    region,
    ca: bundle === undefined ? undefined : await readBundle(bundle),
    env,
    findCredentials: given === null ? credentialsOfMachine(region) : async () => given,
  };
}

/** Returns the endpoint and the region, as far as the environment names them. */
export function s3LocationIn(env: NodeJS.ProcessEnv): { readonly endpoint?: string; readonly region?: string } {
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION'];
  return { ...(endpoint && { endpoint: checkEndpoint(endpoint) }), ...(region && { region: checkRegion(region) }) };
}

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
 * Returns the environment in which a target is opened: the member's own, or one in which stored credentials replace its
 * AWS settings. The two are never mixed, so that a member's credentials go only to the endpoint that the member itself
 * names.
 */
export function environmentFor(credentials: StoredCredentials | undefined, own: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (credentials === undefined) return { ...own };
  const kept = Object.entries(own).filter(([name]) => !name.startsWith('AWS_') || name === 'AWS_CA_BUNDLE');
  return {
    ...Object.fromEntries(kept),
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_REGION: credentials.region,
    AWS_ENDPOINT_URL: credentials.endpoint,
  };
}

async function readBundle(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    throw new Rejection('invalidRequest', `AWS_CA_BUNDLE cannot be read: ${errorMessage(error)}`);
  }
}

/**
 * Returns a function that finds credentials in profiles, web identities and the roles of machines. The provider renews
 * them before they expire.
 */
function credentialsOfMachine(region: string): () => Promise<S3Credentials> {
  let provider: (() => Promise<S3Credentials>) | undefined;
  const none = (reason: string): never => {
    const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
    throw new Rejection('unauthenticated', `found no credentials for S3 (${reason}): ${advice}`);
  };
  return async () => {
    const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
    provider ??= defaultProvider({ clientConfig: { region } });
    const found = await withTimeout(provider(), CREDENTIALS_MS).catch((error: unknown) => none(errorMessage(error)));
    return found === TIMED_OUT ? none('their source did not answer in time') : found;
  };
}
