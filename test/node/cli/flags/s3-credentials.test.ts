import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { credentialsToStore } from '../../../../node/cli/flags/s3-credentials.ts';
import type { Result } from '../../../../node/cli/terminal/result.ts';
import { environmentFor, readS3Settings } from '../../../../node/platform/object-storage/s3-settings.ts';
import { s3Credentials } from '../../../../src/api/fields/s3-credentials.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { awsFiles } from '../../../support/backups/aws-files.ts';

const KEY = { accessKeyId: 'id', secretAccessKey: 'secret' };
const CERTIFICATE = new X509Certificate(rootCertificates[0] ?? '').toString();

async function store(variables: NodeJS.ProcessEnv, level: number = FEATURES.s3Settings) {
  const notes: unknown[] = [];
  const env = { AWS_ACCESS_KEY_ID: KEY.accessKeyId, AWS_SECRET_ACCESS_KEY: KEY.secretAccessKey, ...variables };
  const print = async ({ note }: Result): Promise<void> => void notes.push(note);
  const credentials = await credentialsToStore({ env, print }, { address: 's3://b', level: async () => level });
  return { credentials, notes };
}

async function withBundle(text: string): Promise<NodeJS.ProcessEnv> {
  const { HOME } = await awsFiles({ credentials: text });
  return { HOME: join(HOME, 'empty'), AWS_CA_BUNDLE: join(HOME, '.aws/credentials') };
}

describe('the credentials that the cluster stores', () => {
  it('have the endpoint and the region of a chosen profile', async () => {
    const env = await awsFiles({ config: '[profile p]\nregion = garage\nendpoint_url = http://127.0.0.1:1\n' });
    const { credentials } = await store({ ...env, AWS_PROFILE: 'p' });
    expect(credentials).toEqual({ ...KEY, region: 'garage', endpoint: 'http://127.0.0.1:1' });
  });

  it.each(['region = eu-north-1', 'endpoint_url = http://127.0.0.1:1'])('lack a default %s', async (setting) => {
    expect((await store(await awsFiles({ config: `[default]\n${setting}\n` }))).credentials).toEqual(KEY);
  });

  it('have only the certificates of AWS_CA_BUNDLE, which members trust besides their own', async () => {
    const { credentials } = await store(await withBundle(`# a comment\n${CERTIFICATE}a private key\n`));
    expect(s3Credentials.parse(credentials)).toEqual({ ...KEY, caBundle: CERTIFICATE });
    const ownBundle = await readS3Settings(environmentFor(credentials, await withBundle('own')));
    expect(ownBundle.ca).toBe(`own\n${CERTIFICATE}`);
    const noBundle = await readS3Settings(environmentFor(credentials, {}));
    expect(noBundle.ca?.split('BEGIN CERTIFICATE').length).toBeGreaterThan(rootCertificates.length);
  });

  it.each([
    ['is too large', CERTIFICATE.repeat(100), FEATURES.s3Settings],
    ['has no certificate', 'text', FEATURES.s3Settings],
    ['would be refused by old members', CERTIFICATE, FEATURES.s3Settings - 1],
  ])('lack a bundle that %s, with a warning', async (_, text, level) => {
    const { credentials, notes } = await store(await withBundle(text), level);
    expect(credentials).toEqual(KEY);
    expect(notes).toEqual([expect.stringContaining('does not get AWS_CA_BUNDLE')]);
  });
});
