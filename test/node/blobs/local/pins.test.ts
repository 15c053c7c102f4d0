import { expect, it } from 'vitest';
import { Pins } from '../../../../node/blobs/local/pins.ts';
import { digestOf } from '../../../support/digest-of.ts';

it('pins blobs for some time and then forgets them', () => {
  let now = 0;
  const pins = new Pins(() => now);
  const names = Array.from({ length: 100 }, (_, at) => digestOf(Buffer.of(at)));
  for (const name of names) pins.add(name, 1000);
  pins.add(names[1]!, 10);
  now = 999;
  expect(names.every((name) => pins.has(name))).toBe(true);
  now = 1000;
  expect(names.some((name) => pins.has(name))).toBe(false);
  pins.add(names[0]!, 1000);
  expect(pins.size).toBe(1);
});
