import type { StoredCredentials } from '../../../src/backups/s3-address.ts';
import { UsageError } from '../../client/usage-error.ts';
import { s3CredentialsIn, s3LocationIn } from '../../platform/object-storage/s3-settings.ts';

/**
 * Returns the credentials for S3 that the cluster should store, or undefined if the members are to use those of their
 * own machines.
 */
export function credentialsToStore(
  env: NodeJS.ProcessEnv,
  { memberCredentials }: { readonly memberCredentials?: boolean | undefined },
): StoredCredentials | undefined {
  if (memberCredentials === true) return undefined;
  const found = s3CredentialsIn(env);
  if (found !== null && found.sessionToken === undefined) return { ...found, ...s3LocationIn(env) };
  throw new UsageError(
    found === null ? 'the cluster needs credentials for S3' : 'credentials with AWS_SESSION_TOKEN expire',
    'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a permanent key, or add --member-credentials',
  );
}
