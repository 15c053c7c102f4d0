export const matches = (pattern: RegExp) => (_: string, output: string) =>
  Array.from(output.matchAll(pattern), ([, name, status = '']) => `${name} ${STATUS[status] ?? 'failed'}`);
const STATUS: Readonly<Record<string, string>> = {
  passed: 'passed',
  OK: 'passed',
  success: 'passed',
  SKIP: 'skipped',
  skipped: 'skipped',
};

/** Each case prints its verdict, so the reference needs no flags that a script would have to pass on. */
export const PRINTED = { read: matches(/CASE (\S+) (passed|failed)/g) };
export const nodeTests = (cases: Readonly<Record<string, string>>): string =>
  Object.entries(cases)
    .map(
      ([name, check]) => `require('node:test')('${name}', () => {
  const { env } = process, ok = ${check};
  console.log('CASE ${name}', ok ? 'passed' : 'failed');
  require('node:assert')(ok);
});`,
    )
    .join('\n');
export const IS_BUILT = (path: string): string => `require('node:fs').existsSync('${path}')`;
export const onlyPrinted = ({ name }: { readonly name: string }): string | null => (/^\w+$/.test(name) ? name : null);
