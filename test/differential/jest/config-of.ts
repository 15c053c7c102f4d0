export const configOf = (options: object) => ({
  'package.json': JSON.stringify({ jest: { cacheDirectory: 'cache', ...options } }),
});
