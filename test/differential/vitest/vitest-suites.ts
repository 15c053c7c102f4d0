export const VITEST = ['vitest', 'run', '--globals'];
export const configOf = (options: object) => ({
  'vitest.config.mjs': `export default { test: ${JSON.stringify(options)} }`,
});

export const SOURCE = `describe('d', () => {
  test('fails', () => { console.log('a clue'); expect(1).toBe(2); });
  test.each(['"ü\\n', '\\u2028'])('reads %s', () => {});
  test.skip('skipped', () => {});
});`;
