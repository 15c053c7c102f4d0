import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { shellSuite } from './shell-suite.ts';

const CHANGES = `
test "$(cat data/a data/b 'odd
name' data/link node_modules/p/index node_modules/.cache/results)" = aboapr || exit 7
test ! -e made && test ! -x data/a || exit 7
test "$QUORATE_TEST_WORKER/$QUORATE_TEST_WORKERS" = 1/1 || exit 7
echo "$PWD" >>"$SHARED/clean starts"
printf x >data/a; chmod +x data/a; test "$(cat data/twin)" = a || exit 7
rm -r data 'odd
name'; ln -s t data
mkdir -p made/closed; echo log >made/closed/log.txt; chmod 500 made/closed
: >node_modules/p/new; printf r >node_modules/.cache/results || exit 7
exit 1`;

/** Checks on any site that a test may change all its files, and that neither its retries nor the user see that. */
export async function expectCleanRetries(
  env: Readonly<Record<string, string>>,
  ...flags: readonly string[]
): Promise<void> {
  const suite = await shellSuite({ changes: CHANGES }, env);
  const at = (path: string): string => join(suite.project.path, path);
  const files = {
    'data/a': 'a',
    'data/twin': 'a',
    'data/b': 'b',
    'odd\nname': 'o',
    'node_modules/p/index': 'p',
    'node_modules/.cache/results': 'r',
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), text);
  }
  symlinkSync('a', at('data/link'));
  const ended = await suite.run('--workers', '1', '--retries', '2', '--list', ': >made; ls t', ...flags);
  expect(suite.verdicts(), JSON.stringify(ended)).toEqual({ changes: 'failed' });
  const starts = suite.shared.read('clean starts').trim().split('\n');
  expect(starts).toEqual([starts[0], starts[0], starts[0]]);
  expect(Object.keys(files).map((path) => readFileSync(at(path), 'utf8'))).toEqual(Object.values(files));
  expect(existsSync(at('made'))).toBe(false);
  expect(existsSync(at('node_modules/p/new'))).toBe(false);
  const [attachment] = suite.report().batches[0]?.attachments ?? [];
  expect(attachment).toEqual({ name: 'made/closed/log.txt', path: 'attachments/1/made/closed/log.txt' });
  expect(readFileSync(at(`.quorate-test/${attachment?.path}`), 'utf8')).toBe('log\n');
}
