import { expect, test } from 'vitest';
import { chooseInputSharing } from '../../../../node/worker/attempts/starter.ts';

test('only isolated jobs that could change the input files of others get copies', () => {
  expect(chooseInputSharing('process', null)).toBe('shared');
  expect(chooseInputSharing('image', null)).toBe('own');
  expect(chooseInputSharing('image', 'daemon')).toBe('own');
  expect(chooseInputSharing('sandbox', 'root')).toBe('own');
  const ofRoot = process.getuid?.() === 0 ? 'shared' : 'own';
  for (const user of [null, 'daemon']) expect(chooseInputSharing('sandbox', user)).toBe(ofRoot);
});
