import { expect, it } from 'vitest';
import { hasImageOutsideKey } from '../../../../src/state/jobs/result-keys.ts';

it.each([
  [undefined, false],
  ['team/app:1', false],
  [`team/other@sha256:${'a'.repeat(64)}`, false],
  ['team/other:1', true],
])('the image %s of a child is outside the key of a parent with team/app:1: %s', (image, expected) => {
  const state = { jobs: new Map([['parent', { spec: { image: 'team/app:1' } }]]) };
  expect(hasImageOutsideKey(state as never, { spec: { image }, plan: { parent: 'parent' } } as never)).toBe(expected);
});
