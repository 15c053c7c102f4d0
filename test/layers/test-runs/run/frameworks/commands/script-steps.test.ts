import { expect, it } from 'vitest';
import { shapeOf } from '../../../../../../layers/test-runs/run/frameworks/commands/script-steps.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';

const npm = (test: string, others = {}) => ({ 'package.json': JSON.stringify({ scripts: { test, ...others } }) });

it.each<[string, Record<string, string>, boolean]>([
  ['npm test', npm('jest --coverage'), true],
  ['npm test -- -t cart', npm(`cross-env TZ=UTC vitest run --exclude 'a|b'`), true],
  ['pnpm run test', npm('npm run unit', { unit: 'c8 --all mocha' }), true],
  ['yarn test', npm('node --import tsx --test'), true],
  ['npm test', npm('node --experimental-vm-modules node_modules/jest/bin/jest.js'), true],
  ['npm test', npm('tsc && jest'), false],
  ['npm test', npm('jest "$(./prepare)"'), false],
  ['npm test', npm('jest', { posttest: 'codecov' }), false],
  ['npm test', npm('node scripts/test.js jest'), false],
  ['npm test', npm('npm test'), false],
  ['yarn jest --ci', npm('tsc'), true],
  ['pnpm test --run', npm('vitest'), true],
  ['npm test', npm('node --no-warnings scripts/ci.js --test'), false],
  ['make test', { Makefile: 'define after\n./publish\nendef\ntest:\n\tpytest\n\t$(after)\n' }, false],
  ['make test', { Makefile: 'test:\n\t$(MAKE) pytest\n' }, false],
  ['make test', { Makefile: 'RUN =\nRUN += ./with-database\ntest:\n\t$(RUN) pytest\n' }, false],
  ['sh ci.sh', { 'ci.sh': '# old \\\n./reset\npytest\n' }, false],
  ['npm test', { ...npm('./pytest'), pytest: '#!/bin/sh\n./migrate\npython -m pytest' }, false],
  ['npm test', { ...npm('./pytest'), pytest: '#!/usr/bin/env python3\nmigrate()' }, false],
  ['uv run --directory backend make test', { Makefile: 'test:\n\tpytest\n' }, false],
  ['uv run --with pytest ./ci.sh', { 'ci.sh': '#!/bin/sh\n./migrate\npytest' }, false],
  ['uv run --with pytest --frozen ./ci.sh', { 'ci.sh': '#!/bin/sh\npytest' }, true],
  ['make test', { Makefile: 'test:\n\tuv run --group tests pytest\n' }, true],
  ['npm test --workspaces', npm('jest'), false],
  ['pnpm -r test', npm('jest'), false],
  [
    'make test',
    { Makefile: '.PHONY: test\nPY ?= python3\ntest: ## Run\n\t@echo tests\n\t$(PY) -m pytest \\\n\t $(ARGS)\n' },
    true,
  ],
  ['make test', { Makefile: 'all:\r\n\tcc a.c\r\ntest:\r\n\tgo test ./...\r\n\r\nlint:\r\n\tvet' }, true],
  ['make test', { Makefile: 'GIVEN ?= pytest\ntest:\n\t$(GIVEN)\n' }, false],
  ['make test', { Makefile: 'GIVEN = pytest\ntest:\n\t$(GIVEN)\n' }, true],
  ['env PYTEST=./wrap make test', { Makefile: 'PYTEST ?= pytest\ntest:\n\t$(PYTEST)\n' }, false],
  [
    'sh ci.sh',
    { 'ci.sh': 'export PYTEST=./wrap\nmake test', Makefile: 'PYTEST ?= pytest\ntest:\n\t$(PYTEST)\n' },
    false,
  ],
  ['make test ARGS=;rm', { Makefile: 'test:\n\tpytest $(ARGS)\n' }, false],
  ['make test', { Makefile: 'test: build\n\tpytest\n' }, false],
  ['make test', { Makefile: 'CHECKS = test\n$(CHECKS): lint\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: '$(addprefix t,est): lint\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'APP = app\n$(APP) $(OUT)/a.o: a.c\n\tcc $(shell flags)\ntest:\n\tpytest\n' }, true],
  ['make test', { Makefile: 'ifdef CI\n  test: lint\nendif\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n  ifdef CI\n\t./publish\n  endif\n' }, false],
  ['make test', { Makefile: 'Makefile: Makefile.in\n\t./configure\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'X := $(shell ./reset-db)\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: '.PHONY: test\nifeq ($(shell ./reset-db),ok)\nendif\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'X != ./reset-db\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'VERSION := $(shell git describe --tags)\ntest:\n\tpytest\n' }, true],
  ['make test', { Makefile: 'test:\n\tpytest\ntest: build\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n\n# Then\n\t./publish\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\nifdef CI\n\t./publish\nendif\n' }, false],
  ['make test', { Makefile: 'include more.mk\ntest:\n\tpytest\n' }, false],
  ['make lint test', { Makefile: 'test:\n\tpytest\n' }, false],
  ['./ci.sh', { 'ci.sh': '#!/bin/sh\n. scripts/activate\npytest\n' }, false],
  ['./ci.sh', { 'ci.sh': '#!/bin/sh\nset -e\n. .venv/bin/activate\nexport A=b\nexec uv run pytest "$@"\n' }, true],
  ['./ci.sh', { 'ci.sh': '#!/bin/sh\npytest\necho done >>log\n' }, false],
  ['./ci.sh', { 'ci.sh': '#!/bin/sh\n./with-database pytest\n' }, false],
  ['sh ci.sh', { 'ci.sh': 'echo-version\npytest\n' }, false],
  ['make test', { Makefile: 'SHELL := ./with-database\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'SHELL := /usr/bin/env bash -eu -o pipefail\ntest:\n\tpytest\n' }, true],
  ['sh ci.sh', { 'ci.sh': '. tools/bin/activate\npytest', 'tools/bin/activate': './migrate' }, false],
  ['sh ci.sh', { 'ci.sh': '. v/bin/activate\npytest', 'v/bin/activate': '', 'v/pyvenv.cfg': '' }, true],
  ['make test', { Makefile: 'test:\n\tpytest\n%: FORCE\n\t./migrate\nFORCE: ;\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n%:\n\t@:\n' }, true],
  ['make test', { Makefile: 'export BASH_ENV=env.sh\ntest:\n\tpytest\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n%:: FORCE\n\t./migrate\nFORCE: ;\n' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n%: Makefile\n\tsphinx-build\n%: %.c\n\tcc\n' }, true],
  ['sh ci.sh', { 'ci.sh': '. "$PWD"/tools/bin/activate\npytest', 'tools/bin/activate': './migrate' }, false],
  ['make test', { Makefile: 'test:\n\tpytest\n%: %.in\n\t./configure\n', 'Makefile.in': '' }, false],
  ['env WORKSPACE=/jenkins npm test', npm('jest'), true],
  ['env npm_config_workspaces=true npm test', npm('jest'), false],
  ['npm test', { ...npm('jest'), '.npmrc': 'workspaces=true' }, false],
  ['npm test', { ...npm('jest'), '.npmrc': 'workspaces-update=false' }, true],
  ['npm test', { ...npm('jest'), '.npmrc': 'script-shell=./with-database' }, false],
  ['npm test', { ...npm('jest'), '.npmrc': 'script-shell = "/bin/bash"' }, true],
  ['sh ci.sh', { 'ci.sh': 'trap cleanup EXIT\npytest\n' }, false],
])('%s with %j: %s', async (command, files, expected) => {
  const { path } = await projectFolder(files);
  expect(!shapeOf(command.split(' '), { folder: path, env: { GIVEN: './wrap' } }).hasOtherSteps).toBe(expected);
});

it.each([
  ['.PHONY: test\ntest:\n\t./unit_tests --fast\n', ['./unit_tests', '--fast']],
  ['export MODE = strict\ntest:\n\t./unit_tests\n', null],
  ['test:\n\tMODE=strict ./unit_tests\n', null],
  ['test:\n\t./unit_tests data/*\n', null],
  ['test:\n\t./unit_tests; echo done\n', null],
  ['test:\n\t./unit_tests # quick\n', null],
])('the program that %j stands for is %j', async (Makefile, expected) => {
  const { path } = await projectFolder({ Makefile });
  expect(shapeOf(['make', 'test'], { folder: path }).equivalent).toEqual(expected);
});

it.each([
  ['npm run build && npx playwright test', 'playwright test'],
  ['jest && ./publish', null],
  ['jest && ./check && jest', null],
  ['trap ./publish EXIT; jest', null],
  ['./build || exit; jest', null],
])('the script %j ends with the start %j', async (script, expected) => {
  const { path } = await projectFolder(npm(script, { build: 'tsc' }));
  expect(shapeOf(['npm', 'test'], { folder: path }).lastStart).toBe(expected);
});
