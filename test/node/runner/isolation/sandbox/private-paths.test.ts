import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { privatePaths } from '../../../../../node/runner/isolation/sandbox/private-paths.ts';
import { evaluateWithoutRoot, USER } from '../../../../support/user-without-root.ts';

const MODULE = join(import.meta.dirname, '../../../../../node/runner/isolation/sandbox/private-paths.ts');
const isRoot = process.getuid?.() === 0;

function makeFolder() {
  const root = mkdtempSync(join(tmpdir(), 'quorate-test-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  return root;
}

function add(path: string, mode: number, owner: number | null = null) {
  if (path.endsWith('/')) mkdirSync(path);
  else writeFileSync(path, '');
  chmodSync(path, mode);
  if (owner !== null) chownSync(path, owner, owner);
}

test('paths that only their owner may read are found at the top', () => {
  const root = makeFolder();
  add(`${root}/public`, 0o644);
  add(`${root}/secret`, 0o600);
  add(`${root}/open/`, 0o755);
  add(`${root}/open/secret`, 0o640);
  add(`${root}/closed/`, 0o700);
  add(`${root}/closed/secret`, 0o600);
  expect([...privatePaths(root)].toSorted()).toEqual([`${root}/closed`, `${root}/open/secret`, `${root}/secret`]);
  expect(privatePaths(`${root}/none`)).toEqual([]);
});

test.skipIf(!isRoot)('folders that cannot be listed or entered are left out', async () => {
  const root = makeFolder();
  add(`${root}/entered/`, 0o711);
  add(`${root}/entered/file`, 0o644);
  add(`${root}/listed/`, 0o744);
  add(`${root}/listed/file`, 0o644);
  add(`${root}/secret`, 0o600, USER.uid);
  const module = `console.log(String((await import('${MODULE}')).privatePaths('${root}')));`;
  expect(await evaluateWithoutRoot(makeFolder(), module)).toBe(`${root}/secret\n`);
});
