import { expect, test } from 'vitest';
import { reachableCode } from '../../../../../../layers/test-runs/run/frameworks/commands/reachable-code.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

const scripts = (all: Readonly<Record<string, string>>): string => JSON.stringify({ scripts: all });

const FILES = {
  'found.sh': '#!/bin/sh\necho FOUND',
  'other.sh': '#!/bin/sh\necho OTHER',
  'guarded.sh': '#!/bin/sh\n# ./other.sh\nshellcheck ./other.sh\nif timeout -k 5 10m npm test; then :; fi',
  'elsewhere.sh': '#!/bin/sh\ncd "web"\nA=1 npm run check',
  Makefile: `RUN = ./found.sh
.PHONY: all
all: lint unit
lint:
\ttrue
unit:
\t@$(RUN)
again:
\t$(MAKE) unit
serve:
\t./other.sh
`,
  'package.json': scripts({ test: 'run-s test:*', 'test:unit': './found.sh', start: './other.sh' }),
  'web/package.json': scripts({ precheck: 'echo FOUND', check: 'true', start: 'echo OTHER' }),
};

test.for([
  'make',
  'make -j2 all',
  'make again',
  './guarded.sh',
  './elsewhere.sh',
  "sh -c 'npm t && echo done'",
  'npm run check --workspaces',
  'npm --prefix=web run check',
  'uv run ./found.sh',
  'bash -ex found.sh',
])('`%s` reaches the scripts that it runs, and no others', async (command) => {
  const { path } = await projectFolder(FILES);
  const code = reachableCode(command.split(' '), path);
  expect(code).toContain('FOUND');
  expect(code).not.toContain('OTHER');
});
