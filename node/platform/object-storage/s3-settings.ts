import { readFile } from 'node:fs/promises';
import { devNull } from 'node:os';
import { getCACertificates } from 'node:tls';
import type { S3Options, StoredCredentials } from '../../../src/backups/s3-address.ts';
import { errorMessage, Rejection } from '../../../src/base/errors.ts';
import { type CredentialSource, credentialSourceFor } from './s3-credentials.ts';
import { locateS3, type S3Location } from './s3-location.ts';

/** The entry with which `environmentFor` passes on stored certificates. Unlike `AWS_CA_BUNDLE`, it names no file. */
const STORED_CA = 'AWS_STORED_CA_CERTIFICATES';

export interface S3Settings extends S3Location {
  readonly ca: string | undefined;
  /** The environment with the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  readonly credentials: CredentialSource;
}

/**
 * Reads the variables and the profile that AWS's own tools use.
 * @throws Rejection `invalidRequest`
 */
export async function readS3Settings(env: NodeJS.ProcessEnv, options: S3Options = {}): Promise<S3Settings> {
  const location = await locateS3(env, options);
  const ca = await trustedCertificates(env);
  return { ...location, ca, env, credentials: credentialSourceFor(env, location.regions, ca) };
}

/**
 * Returns the environment in which a member opens a target: its own, or one in which stored credentials replace its AWS
 * settings. The two are never mixed, so that a member's credentials go only to the endpoint that the member itself
 * names, and stored ones only to the endpoint that was stored with them.
 */
export function environmentFor(credentials: StoredCredentials | undefined, own: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  // All members must agree on whether profiles name the endpoint, so the stored address decides that.
  if (credentials === undefined) return { ...own, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' };
  const kept = Object.entries(own).filter(([name]) => !name.startsWith('AWS_') || name === 'AWS_CA_BUNDLE');
  return {
    ...Object.fromEntries(kept),
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_REGION: credentials.region,
    AWS_ENDPOINT_URL: credentials.endpoint,
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    [STORED_CA]: credentials.caBundle,
  };
}

/**
 * Returns the text of the file that `AWS_CA_BUNDLE` names, or undefined if that variable is not set.
 * @throws Rejection `invalidRequest`
 */
export async function readCaBundle(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const path = env['AWS_CA_BUNDLE'];
  try {
    return path ? await readFile(path, 'utf8') : undefined;
  } catch (error) {
    throw new Rejection('invalidRequest', `AWS_CA_BUNDLE cannot be read: ${errorMessage(error)}`);
  }
}

/**
 * Stored certificates are trusted in addition to those of the machine, because they may be meant only for a proxy in
 * the network of the operator who stored them.
 */
async function trustedCertificates(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const own = await readCaBundle(env);
  const stored = env[STORED_CA];
  if (stored === undefined) return own;
  return [...(own === undefined ? getCACertificates() : [own]), stored].join('\n');
}
