import { expect, it } from 'vitest';
import { specOfPlatform, withoutNetworkLabel } from '../../../../../layers/bazel/grpc/translation/platform.ts';

function secondSpec(platform: Readonly<Record<string, string>>) {
  const properties = withoutNetworkLabel(Object.entries(platform).map(([name, value]) => ({ name, value })));
  return properties && specOfPlatform(properties);
}

it('a network that is no label of a runner is given to an action that names no isolation', () => {
  expect(secondSpec({ dockerNetwork: 'off' })).toEqual({ isolation: 'sandbox', network: 'none' });
  expect(secondSpec({ dockerNetwork: 'standard', OSFamily: 'Linux' })).toEqual({ constraints: ['os == linux'] });
});

it.each([{}, { dockerNetwork: 'host' }, { dockerNetwork: 'off', isolation: 'process' }])(
  'an action with %j has no second job',
  (platform) => expect(secondSpec(platform)).toBeNull(),
);
