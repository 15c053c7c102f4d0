import { expect, it } from 'vitest';
import { resourceObstacle } from '../../../../node/worker/machine/machine-offer.ts';
import { ZERO } from '../../../../src/resources/resources.ts';

const declared = {
  total: { ...ZERO, custom: { phone: 1000, pixel: 1000, license: 1000 } },
  devices: [
    { kind: 'phone', labels: {}, env: { SERIAL: 'a' } },
    { kind: 'pixel', labels: {}, env: { ANDROID_SERIAL: 'b' } },
  ],
};

it.each([
  ['phone', 2, undefined],
  ['phone', 1, 'outdated'],
  ['pixel', 3, 'outdated'],
  ['pixel', 4, undefined],
  ['license', 1, undefined],
  ['tablet', 2, 'missing'],
])('a %s at a runner process of level %i has the obstacle %s', (name, level, kind) => {
  const spec = { command: ['true'], resources: { custom: { [name]: 1 } } };
  expect(resourceObstacle(spec, declared, level)?.kind).toBe(kind);
});

it('leaves the devices of an adb server to a runner process that knows them', () => {
  const spec = { command: ['true'], resources: { custom: { android: 1 } } };
  const following = { ...declared, adbServer: { host: 'adb.example', port: 1 } };
  expect([3, 4].map((level) => resourceObstacle(spec, following, level)?.kind)).toEqual(['outdated', undefined]);
});
