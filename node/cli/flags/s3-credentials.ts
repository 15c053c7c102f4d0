import { X509Certificate } from 'node:crypto';
import { parseS3Address, type StoredCredentials } from '../../../src/backups/s3-address.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { FEATURES, FIRST_LEVEL, levelHas } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { UsageError } from '../../client/usage-error.ts';
import { s3CredentialsIn } from '../../platform/object-storage/s3-credentials.ts';
import { locationFromProfile, s3LocationIn } from '../../platform/object-storage/s3-location.ts';
import { readCaBundle } from '../../platform/object-storage/s3-settings.ts';
import type { ActionContext } from '../terminal/result.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\w+/=]+-----END CERTIFICATE-----/g;

export interface CredentialsRequest {
  /** The address in S3 that the credentials are for. */
  readonly address: string;
  readonly memberCredentials?: boolean | undefined;
  /** Returns the level of the cluster. It is called only if the level matters. */
  readonly level: () => Promise<number>;
}

/**
 * Returns the credentials for S3 that the cluster should store, or undefined if the members are to use those of their
 * own machines. A profile's region is stored only with its endpoint: on its own it is a guess, which the members could
 * not correct.
 */
export async function credentialsToStore(
  context: Pick<ActionContext, 'env' | 'print'>,
  { address, memberCredentials, level }: CredentialsRequest,
): Promise<StoredCredentials | undefined> {
  const { env } = context;
  if (memberCredentials === true) {
    const note =
      'quorate: warning: with --member-credentials, the members use their own endpoint, not that of your shell';
    if (env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']) await context.print({ note });
    return undefined;
  }
  const { AWS_ENDPOINT_URL_S3: ofS3, AWS_ENDPOINT_URL: general } = env;
  if (ofS3 && general && ofS3 !== general)
    await context.print({ note: 'quorate: warning: AWS_ENDPOINT_URL is ignored, because AWS_ENDPOINT_URL_S3 is set' });
  const key = s3CredentialsIn(env);
  if (key === null || key.sessionToken !== undefined)
    throw new UsageError(
      key === null ? 'the cluster needs credentials for S3' : 'credentials with AWS_SESSION_TOKEN expire',
      'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a permanent key, or add --member-credentials',
    );
  const location = (await locationFromProfile(env, parseS3Address(address) ?? {})) ?? s3LocationIn(env);
  const credentials = { ...key, ...location };
  if (!env['AWS_CA_BUNDLE'] || location.endpoint?.startsWith('http:') === true) return credentials;
  const bundle = await bundleToStore(env, await level());
  if (bundle.kind === 'stored') return { ...credentials, caBundle: bundle.certificates };
  // This is no error, because the members may trust the service already.
  const next = 'If the members do not trust the service, set AWS_CA_BUNDLE on each of them';
  await context.print({ note: `quorate: warning: the cluster does not get AWS_CA_BUNDLE: ${bundle.reason}. ${next}.` });
  return credentials;
}

export async function levelOfCluster(client: QuorateClient): Promise<number> {
  return (await client.call('GET /v1/cluster')).level ?? FIRST_LEVEL;
}

type Bundle =
  | { readonly kind: 'stored'; readonly certificates: string }
  | { readonly kind: 'omitted'; readonly reason: string };

async function bundleToStore(env: NodeJS.ProcessEnv, level: number): Promise<Bundle> {
  if (!levelHas(level, 's3Settings')) return { kind: 'omitted', reason: `that needs level ${FEATURES.s3Settings}` };
  try {
    // Only the certificates are taken, because such a file can also have comments and a private key.
    const found = (await readCaBundle(env))?.match(CERTIFICATE) ?? [];
    const certificates = found.map((text) => new X509Certificate(text).toString()).join('');
    if (certificates !== '' && certificates.length <= LIMITS.s3CaBundleLength) return { kind: 'stored', certificates };
    return { kind: 'omitted', reason: `it must have certificates of at most ${LIMITS.s3CaBundleLength} bytes in all` };
  } catch (error) {
    return { kind: 'omitted', reason: errorMessage(error) };
  }
}
