import { homedir } from 'node:os';
import { join } from 'node:path';

/** The profile that an environment selects, in the form that AWS's libraries accept. */
export interface ProfileSource {
  readonly profile: string;
  readonly filepath: string;
  readonly configFilepath: string;
  /** The libraries otherwise read each file only once in the life of the process. */
  readonly ignoreCache: true;
}

/** What a profile says about the location of S3. The values are not validated. */
export interface ProfileLocation {
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** Whether the profile sets `ignore_configured_endpoint_urls`. */
  readonly ignoresEndpoint: boolean;
}

export function profileSourceIn(env: NodeJS.ProcessEnv): ProfileSource {
  const inHome = (name: string): string => join(env['HOME'] || homeOfUser(), '.aws', name);
  return {
    profile: env['AWS_PROFILE'] || 'default',
    filepath: env['AWS_SHARED_CREDENTIALS_FILE'] || inHome('credentials'),
    configFilepath: env['AWS_CONFIG_FILE'] || inHome('config'),
    ignoreCache: true,
  };
}

/** Reads a profile with the precedence of AWS's SDK. A file that is missing or unreadable counts as empty. */
export async function readProfileLocation(env: NodeJS.ProcessEnv): Promise<ProfileLocation> {
  const { loadSharedConfigFiles } = await import('@smithy/core/config');
  const source = profileSourceIn(env);
  const { configFile, credentialsFile } = await loadSharedConfigFiles(source);
  const profile = { ...credentialsFile[source.profile], ...configFile[source.profile] };
  const services = profile['services'] === undefined ? undefined : configFile[`services.${profile['services']}`];
  return {
    endpoint: services?.['s3.endpoint_url'] ?? profile['endpoint_url'],
    region: credentialsFile[source.profile]?.['region'] ?? profile['region'],
    ignoresEndpoint: profile['ignore_configured_endpoint_urls'] === 'true',
  };
}

function homeOfUser(): string {
  try {
    return homedir();
  } catch {
    // A container can run with a user id that has no account, and so no profiles.
    return '/nonexistent';
  }
}
