import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteOf } from '../suite-of.ts';

test.each([
  ['tox', '  py399: SKIP (0.01 seconds)'],
  ['tox', 'SKIPPED:  py399: InterpreterNotFound: python3.99'],
  ['nox', 'nox > Session tests-3.99 skipped: Python interpreter 3.99 not found.'],
])("passes only if the user's %s also prints `%s`", async (tool, line) => {
  const errorOf = async (command: readonly string[], env: NodeJS.ProcessEnv) => {
    const suite = await suiteOf({ [tool]: `#!/bin/sh\n[ -n "$FOUND" ] || echo '${line}'` }, command, { env });
    chmodSync(join(suite.root, tool), 0o755);
    return (await suite.run()).error;
  };
  expect(await errorOf([`./${tool}`], {})).toBeUndefined();
  expect(await errorOf([`./${tool}`], { FOUND: '1' })).toContain('install its Python');
  expect(await errorOf(['sh', tool], {})).toContain('without a script');
});
