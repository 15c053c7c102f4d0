import fc from 'fast-check';
import { expect, it } from 'vitest';

it('refuses a pattern that toMatchObject would not apply, at any depth and also if it matches', async () => {
  const error = new Error('disk full');
  expect(() => expect(error).toMatchObject({ message: /other/ })).toThrow('write expect.stringMatching(/other/)');
  expect(() => expect({ list: [{ text: 'a' }] }).toMatchObject({ list: [{ text: /a/ }] })).toThrow('stringMatching');
  await expect(expect(Promise.reject(error)).rejects.toMatchObject({ message: /full/ })).rejects.toThrow(
    'stringMatching',
  );
  expect({ pattern: /a/, text: 'a' }).toMatchObject({ pattern: /a/, text: expect.stringMatching(/a/) });
});

it('gives properties the same cases in every run', () => {
  expect(fc.sample(fc.string())).toEqual(fc.sample(fc.string()));
});
