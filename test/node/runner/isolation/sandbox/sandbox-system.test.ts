import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keepCurrent } from '../../../../../node/runner/isolation/sandbox/sandbox-system.ts';

it('is listed again once a path that it hides is gone', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const secret = join(folder, 'secret');
  writeFileSync(secret, '');
  const lists = [[secret], [folder]];
  const system = keepCurrent(() => {
    const needed = lists.shift() ?? expect.fail('it was listed too often');
    return { options: needed, needed };
  });
  expect([system(), system()]).toEqual([[secret], [secret]]);
  rmSync(secret);
  expect([system(), system()]).toEqual([[folder], [folder]]);
});
