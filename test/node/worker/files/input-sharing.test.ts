import { expect, test } from 'vitest';
import { inputSharingOf } from '../../../../node/worker/attempts/starter.ts';

test('only isolated jobs that could change the input files of others get copies', () => {
  expect(inputSharingOf('process', null)).toBe('shared');
  expect(inputSharingOf('image', null)).toBe('own');
  expect(inputSharingOf('image', 'daemon')).toBe('own');
  expect(inputSharingOf('sandbox', 'root')).toBe('own');
  const ofRoot = process.getuid?.() === 0 ? 'shared' : 'own';
  for (const user of [null, 'daemon']) expect(inputSharingOf('sandbox', user)).toBe(ofRoot);
});
