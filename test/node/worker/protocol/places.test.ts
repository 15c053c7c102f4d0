import { expect, it } from 'vitest';
import { PLACES_MAX, withPlace } from '../../../../node/worker/protocol/places.ts';

it('keeps the place that the cluster has accepted over many reboots without a connection', () => {
  let places: readonly string[] = ['accepted'];
  for (let boot = 1; boot <= 20; boot += 1) places = withPlace(places, `boot-${boot}`);
  expect(places).toHaveLength(PLACES_MAX);
  expect(places[0]).toBe('accepted');
  expect(places.at(-1)).toBe('boot-20');
});
