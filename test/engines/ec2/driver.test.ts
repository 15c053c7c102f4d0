import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, vi } from 'vitest';
import type { Driver } from '../../../node/pools/driver.ts';
import { openDriver } from '../../../node/pools/ec2/driver.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import { programFolder } from '../../node/pools/program-context.ts';
import { REGION, ROLE_KEY_ID, serve, TestCloud } from './cloud.ts';

const { signal } = new AbortController();

it('is understood by moto, with each source of credentials', { timeout: 300_000 }, async () => {
  const cloud = await TestCloud.start();
  const folder = await programFolder();
  const open = (options: Partial<Ec2Options> = {}, profile?: string): Driver =>
    openDriver({
      clusterId: 'c1',
      pool: 'aws',
      settings: {} as PoolSettings,
      options: { region: REGION, ...options },
      engine: { endpoint: cloud.endpoint, profile },
      secret: async () => '',
      folder,
      logger: pino({ enabled: false }),
    });
  const keyWith = async (
    variables: Readonly<Record<string, string>>,
    profile?: string,
  ): Promise<string | undefined> => {
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    await open({}, profile).list(signal);
    return /Credential=(\w+)/.exec(cloud.ec2.requests.at(-1)?.headers.authorization ?? '')?.[1];
  };
  cloud.giveRole(folder);

  // Each source takes precedence over those before it.
  const nothing = await serve((_request, response) => response.writeHead(404).end());
  await expect(keyWith({ AWS_EC2_METADATA_SERVICE_ENDPOINT: nothing })).rejects.toMatchObject({ kind: 'refused' });
  expect(await keyWith({ AWS_EC2_METADATA_SERVICE_ENDPOINT: cloud.metadataUrl })).toBe(ROLE_KEY_ID);
  const rest = {
    SecretAccessKey: 'key',
    Token: 'session',
    SessionToken: 'session',
    Expiration: '2100-01-01T00:00:00Z',
  };
  const container = await serve((_request, response) => response.end(JSON.stringify({ AccessKeyId: 'TASK', ...rest })));
  expect(await keyWith({ AWS_CONTAINER_CREDENTIALS_FULL_URI: container })).toBe('TASK');
  const fields = Object.entries({ AccessKeyId: 'WEB', ...rest }).map(([name, value]) => `<${name}>${value}</${name}>`);
  const within = (name: string, xml: string): string =>
    `<AssumeRoleWithWebIdentity${name}>${xml}</AssumeRoleWithWebIdentity${name}>`;
  const assumed = within('Response', within('Result', `<Credentials>${fields.join('')}</Credentials>`));
  writeFileSync(join(folder, 'identity'), 'a-token');
  const webIdentity = {
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, 'identity'),
    AWS_ROLE_ARN: 'arn:aws:iam::111122223333:role/quorate',
    AWS_ENDPOINT_URL_STS: await serve((_request, response) => response.end(assumed)),
  };
  expect(await keyWith(webIdentity)).toBe('WEB');
  writeFileSync(join(folder, 'profiles'), '[ci]\naws_access_key_id=PROFILE\naws_secret_access_key=key\n');
  expect(await keyWith({ AWS_SHARED_CREDENTIALS_FILE: join(folder, 'profiles') }, 'ci')).toBe('PROFILE');
  expect(await keyWith({ AWS_ACCESS_KEY_ID: 'VARIABLE', AWS_SECRET_ACCESS_KEY: 'key' })).toBe('VARIABLE');

  await cloud.createLaunchTemplate('workers');
  const driver = open({ launchTemplate: 'workers', launchTemplateVersion: '$Latest', spot: true });
  const request = { name: 'm1', token: 'token', workerArguments: [] };
  await driver.check(request, signal);
  expect(await cloud.alive()).toEqual([]);
  const { id = '' } = await driver.start(request, signal);
  expect(await driver.list(signal)).toEqual([{ id, name: 'm1', state: 'running' }]);
  await cloud.terminate(id);
  expect(await driver.list(signal)).toEqual([{ id, name: 'm1', state: 'ended', message: expect.any(String) }]);
  for (const each of [id, 'i-0123456789abcdef0']) await driver.stop({ id: each, name: 'm1' }, signal);
  expect(await driver.list(signal)).toEqual([]);
});
