import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createPlainServer } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { credentialSourceFor, MachineCredentials } from '../../../../node/platform/object-storage/s3-credentials.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { removeFolder } from '../../../support/temp-folder.ts';

function setUp() {
  const machine = { key: 'first' as string | null, searches: 0, now: 0 };
  const createProvider = async () => {
    const { key } = machine;
    machine.searches += 1;
    return async () => {
      if (key === null) throw new Error('the source is down');
      return { accessKeyId: key, secretAccessKey: 'secret' };
    };
  };
  return { machine, credentials: new MachineCredentials(createProvider, () => machine.now) };
}

it('searches once for all requests that were refused together, and again only after a pause', async () => {
  const { machine, credentials } = setUp();
  const first = await credentials.find();
  machine.key = 'second';
  expect(await Promise.all([credentials.replace(first), credentials.replace(first)])).toEqual([true, true]);
  expect(machine.searches).toBe(2);

  const second = await credentials.find();
  machine.key = 'third';
  expect(await credentials.replace(second)).toBe(false);
  machine.now += 60_000;
  expect(await credentials.replace(second)).toBe(true);
});

it('keeps its credentials if a search finds none', async () => {
  const { machine, credentials } = setUp();
  const first = await credentials.find();
  machine.key = null;
  expect(await credentials.replace(first)).toBe(false);
  expect(await credentials.find()).toEqual(first);
});

it('assumes a role at a service that has a certificate of the given authority', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-role-'));
  onTestFinished(() => removeFolder(folder));
  const { certificateFile, keyFile } = makeCertificate(folder);
  const cert = readFileSync(certificateFile, 'utf8');
  const answer = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>WEB</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
  </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;
  const server = createServer({ cert, key: readFileSync(keyFile) }, (_request, response) => response.end(answer));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  writeFileSync(join(folder, 'identity'), 'a-token');
  const env = {
    HOME: folder,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, 'identity'),
    AWS_ROLE_ARN: 'arn:aws:iam::111122223333:role/quorate',
    AWS_ENDPOINT_URL_STS: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(credentialSourceFor(env, ['us-east-1'], undefined).find()).rejects.toThrow('certificate');
  expect(await credentialSourceFor(env, ['us-east-1'], cert).find()).toMatchObject({ accessKeyId: 'WEB' });
});

it('assumes the role of a profile in the region that the service accepts', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-role-'));
  onTestFinished(() => removeFolder(folder));
  const granted = `<AssumeRoleResponse><AssumeRoleResult><Credentials>
    <AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
  </Credentials></AssumeRoleResult></AssumeRoleResponse>`;
  const refused =
    '<ErrorResponse><Error><Code>AccessDenied</Code><Message>wrong region</Message></Error></ErrorResponse>';
  const server = createPlainServer((request, response) => {
    const isRight = request.headers.authorization?.includes('/us-east-1/') === true;
    response.writeHead(isRight ? 200 : 403).end(isRight ? granted : refused);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const profiles = `[default]
role_arn = arn:aws:iam::111122223333:role/quorate
source_profile = key
region = eu-north-1
[profile key]
aws_access_key_id = KEY
aws_secret_access_key = secret`;
  writeFileSync(join(folder, 'config'), profiles);
  const env = {
    HOME: folder,
    AWS_CONFIG_FILE: join(folder, 'config'),
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL_STS: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(credentialSourceFor(env, ['eu-north-1'], undefined).find()).rejects.toThrow('wrong region');
  const found = await credentialSourceFor(env, ['eu-north-1', 'us-east-1'], undefined).find();
  expect(found).toMatchObject({ accessKeyId: 'ROLE' });
});
