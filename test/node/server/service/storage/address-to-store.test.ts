import { describe, expect, it } from 'vitest';
import { addressToStore, type TargetContext } from '../../../../../node/server/service/storage/address-to-store.ts';
import { FEATURES } from '../../../../../src/base/features.ts';
import { awsFiles } from '../../../../support/backups/aws-files.ts';
import { ADDRESS, replicaAtLevel } from '../../../../support/bucket/bucket-state.ts';

const KEY = { accessKeyId: 'id', secretAccessKey: 'secret' };
const WITH_OPTION = `${ADDRESS}?endpoint=profile`;
const OLD_STATE = replicaAtLevel(FEATURES.s3Settings - 1).state;

async function contextWith(some: Partial<TargetContext> = {}): Promise<TargetContext> {
  const own = await awsFiles({ config: '[default]\nendpoint_url = http://127.0.0.1:1\n' });
  return { state: replicaAtLevel().state, current: null, own, ...some };
}

describe('a target on a member whose profile has an endpoint', () => {
  const request = { address: ADDRESS, credentials: undefined };

  it.each([
    ['is new', null, WITH_OPTION],
    ['replaces another one', { address: 's3://other', hasCredentials: false }, WITH_OPTION],
    ['had stored credentials', { address: ADDRESS, hasCredentials: true }, WITH_OPTION],
    ['had that endpoint', { address: WITH_OPTION, hasCredentials: false }, WITH_OPTION],
    ['worked without that endpoint', { address: ADDRESS, hasCredentials: false }, ADDRESS],
  ])('is stored correctly if it %s', async (_, current, stored) => {
    expect(await addressToStore(request, await contextWith({ current }))).toBe(stored);
  });

  it('does not get that endpoint with stored credentials, or while old members may run', async () => {
    expect(await addressToStore({ ...request, credentials: KEY }, await contextWith())).toBe(ADDRESS);
    expect(await addressToStore(request, await contextWith({ state: OLD_STATE }))).toBe(ADDRESS);
  });
});

it.each([
  { address: WITH_OPTION, credentials: undefined },
  { address: 's3://tenant:bucket/prefix', credentials: KEY },
  { address: ADDRESS, credentials: { ...KEY, caBundle: 'certificates' } },
])('refuses %j while old members may run', async (request) => {
  expect(await addressToStore(request, await contextWith())).toBe(request.address);
  const refused = addressToStore(request, await contextWith({ state: OLD_STATE }));
  await expect(refused).rejects.toMatchObject({ code: 'needsUpgrade' });
});
