import { expect, it } from 'vitest';
import { readCalledScripts } from '../../../../../layers/gitlab/pipelines/run/called-scripts.ts';

const FILES: Readonly<Record<string, string>> = {
  Makefile: 'check:\n\tci/run',
  'ci/run': '#!/bin/sh\n. "$(dirname "$0")/lib.sh"',
  'ci/lib.sh': 'make check',
  'web/package.json': '{}',
  'docs/README': 'not a script',
  'tools/check.py': 'import os',
};

it.each([
  ['make check', ['Makefile', 'ci/run', 'ci/lib.sh']],
  ['python3 ./tools/check.py', ['tools/check.py']],
  ['python3 $CI_PROJECT_DIR/tools/check.py', ['tools/check.py']],
  ['python3 "${CI_PROJECT_DIR}/tools/check.py"', ['tools/check.py']],
  ['cd web && npm test', ['web/package.json']],
  ['cat docs/README ../Makefile', []],
])('finds the scripts of %j', async (code, expected) => {
  const scripts = await readCalledScripts(code, async (path) => FILES[path] ?? null);
  expect(scripts).toEqual(expected.map((path) => FILES[path]));
});
