// Finds the endpoint and the region of S3. Variables come before the profile, as in AWS's SDK. Versions up to 0.5.0
// read only the variables, so a profile must not redirect a target that works without it:
//
// - The profile's endpoint is not used for a key from the variables, unless `AWS_PROFILE` selects that profile. Members
//   turn it off altogether (`environmentFor`). The option `endpoint=profile` of an address overrides both.
// - The profile's region is a candidate beside the default region, and the service decides between them.
import { checkEndpoint, checkRegion, isRegion, type S3Options, withOptions } from '../../../src/backups/s3-address.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { type ProfileLocation, readProfileLocation } from './aws-profile.ts';

const DEFAULT_REGION = 'us-east-1';

export interface S3Location {
  /** The URL of the service, or null for AWS. */
  readonly endpoint: string | null;
  /** The regions to try, in order, until the service accepts one. */
  readonly regions: readonly [string] | readonly [string, string];
}

export interface NamedLocation {
  readonly endpoint?: string;
  readonly region?: string;
}

/** @throws Rejection `invalidRequest` */
export async function locateS3(env: NodeJS.ProcessEnv, options: S3Options): Promise<S3Location> {
  const named = s3LocationIn(env);
  if (named.endpoint !== undefined && named.region !== undefined)
    return { endpoint: named.endpoint, regions: [named.region] };
  const profile = await readProfileLocation(env);
  const endpoint = named.endpoint ?? endpointOf(profile, env, options);
  if (named.region !== undefined) return { endpoint, regions: [named.region] };
  const { region = DEFAULT_REGION } = profile;
  const isOfOtherService = endpoint === null && profile.endpoint !== undefined;
  if (region === DEFAULT_REGION || isOfOtherService || !isRegion(region))
    return { endpoint, regions: [DEFAULT_REGION] };
  const prefersDefault = turnsOffProfileEndpoint(env) && options.endpoint !== 'profile';
  return { endpoint, regions: prefersDefault ? [DEFAULT_REGION, region] : [region, DEFAULT_REGION] };
}

/**
 * Returns the endpoint and the region, as far as the variables name them.
 * @throws Rejection `invalidRequest`
 */
export function s3LocationIn(env: NodeJS.ProcessEnv): NamedLocation {
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION'];
  return { ...(endpoint && { endpoint: checkEndpoint(endpoint) }), ...(region && { region: checkRegion(region) }) };
}

/**
 * Returns the location if its endpoint comes from the profile, and otherwise null.
 * @throws Rejection `invalidRequest`
 */
export async function locationFromProfile(env: NodeJS.ProcessEnv, options: S3Options): Promise<NamedLocation | null> {
  if (s3LocationIn(env).endpoint !== undefined) return null;
  const { endpoint, regions } = await locateS3(env, options);
  return endpoint === null ? null : { endpoint, region: regions[0] };
}

/**
 * Adds `endpoint=profile` to an address if the profile names the endpoint, so that members use it too.
 * @throws Rejection `invalidRequest`
 */
export async function withProfileEndpoint(address: string, env: NodeJS.ProcessEnv): Promise<string> {
  return (await locationFromProfile(env, {})) === null ? address : withOptions(address, { endpoint: 'profile' });
}

function endpointOf(profile: ProfileLocation, env: NodeJS.ProcessEnv, options: S3Options): string | null {
  if (options.endpoint === 'profile') {
    if (profile.endpoint !== undefined) return checkEndpoint(profile.endpoint);
    const next = 'add endpoint_url to the profile, or set AWS_ENDPOINT_URL';
    throw new Rejection('invalidRequest', `the target has endpoint=profile, but the AWS profile has none: ${next}`);
  }
  const hasOtherKey = Boolean(env['AWS_ACCESS_KEY_ID']) && !env['AWS_PROFILE'];
  const isIgnored = hasOtherKey || profile.ignoresEndpoint || turnsOffProfileEndpoint(env);
  return isIgnored || profile.endpoint === undefined ? null : checkEndpoint(profile.endpoint);
}

function turnsOffProfileEndpoint(env: NodeJS.ProcessEnv): boolean {
  return env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] === 'true';
}
