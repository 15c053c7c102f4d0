import { expect, test } from 'vitest';
import { reachableCode } from '../../../../../../layers/test-runs/run/frameworks/commands/reachable-code.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

const scripts = (all: Readonly<Record<string, string>>): string => JSON.stringify({ scripts: all });

const FILES = {
  'found.sh': '#!/bin/sh\necho FOUND',
  'other.sh': '#!/bin/sh\necho OTHER',
  'guarded.sh': '#!/bin/sh\n# ./other.sh\nshellcheck ./other.sh\nif timeout -k 5 10m npm test; then :; fi',
  'elsewhere.sh': '#!/bin/sh\ncd "web"\nA=1 npm run check',
  'quoted.sh': '#!/bin/sh\nCI=1 timeout 60 env OPTIONS="-x -q" "$PWD/found.sh"',
  'tools/beside.sh': '#!/bin/sh\nsource "$(dirname "$0")/settings"',
  'wrapped.sh': '#!/bin/sh\nrun() { "$@"; }\nrun ./found.sh',
  'ci.mk': '.DEFAULT_GOAL := test\nserve:\n\t./other.sh\ntest:\n\t./found.sh\n',
  'two-folders.sh': '#!/bin/sh\nmake -f /dev/stdin\n(cd tools && true)\n(cd web && npm run check)',
  'tools/settings': 'echo FOUND',
  'web/Makefile': 'export FOUND ?= 1\nall:\n\ttrue\n',
  Makefile: `RUN = ./found.sh
.PHONY: all
all: lint unit
lint:
\ttrue
unit:
\t@$(RUN)
again:
\t$(MAKE) unit
run:
\t$(S)
inline: ; ./found.sh
test-%:
\t./found.sh
serve:
\t./other.sh
`,
  'package.json': scripts({ test: 'run-s test:*', 'test:unit': './found.sh', start: './other.sh' }),
  'web/package.json': scripts({ precheck: 'echo FOUND', check: 'true', start: 'echo OTHER' }),
};

const COMMANDS = [
  'make',
  'make -j2 all',
  'make again',
  './guarded.sh',
  './elsewhere.sh',
  'npm run check --workspaces',
  'npm --prefix=web run check',
  'uv run ./found.sh',
  'bash -euo pipefail found.sh',
  'make run S=./found.sh',
  'make -C web',
  'make inline',
  'make test-unit',
  'make -f ci.mk',
  './wrapped.sh',
  './two-folders.sh',
  'make -w unit',
  'make > log',
  'timeout -s KILL 60 ./found.sh',
  'npm test -- start',
  './quoted.sh',
  'tools/beside.sh',
];

test.for([
  ...COMMANDS.map((text) => ({ command: text.split(' ') })),
  { command: ['sh', '-c', 'npm t && echo done'] },
  { command: ['sh', '-c', 'npm test'] },
])('$command reaches the scripts that it runs, and no others', async ({ command }) => {
  const { path } = await projectFolder(FILES);
  const code = reachableCode(command, path);
  expect(code).toContain('FOUND');
  expect(code).not.toContain('OTHER');
});
