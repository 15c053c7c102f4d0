import { expect, it } from 'vitest';
import { clipOutput } from '../../../../node/test-runs/results/clip-output.ts';

it('keeps the beginning and the end, also of a text that comes in pieces', () => {
  const pieces = ['first', 'x'.repeat(100), 'y'.repeat(100), 'la', 'st'];
  const expected = 'firstx\n[… output left out …]\nyylast';
  expect(clipOutput(pieces.join(''), 35)).toBe(expected);
  expect(pieces.reduce((text, piece) => clipOutput(text + piece, 35))).toBe(expected);
});

it('does not cut a character in half', () => {
  expect(clipOutput('🙂'.repeat(100), 33).isWellFormed()).toBe(true);
});
