import { expect, test } from 'vitest';
import { suiteOf } from './frameworks/suite-of.ts';

const FILES = { 'package.json': JSON.stringify({ scripts: { both: 'tsc; jest' } }) };

test.each([
  ['python3.12 -m pytest -k vitest', 'pytest'],
  ['env A=b uv run pytest', 'pytest'],
  ['poetry run pytest', 'pytest'],
  ['npx vitest run', 'vitest'],
  ['npx vitest run test/pytest', 'vitest'],
  ['pnpm vitest', 'command'],
  ['uv run make pytest', 'command'],
  ['node node_modules/.bin/jest test/pytest', 'jest'],
  ['npx jest test/vitest', 'jest'],
  ['node --experimental-vm-modules node_modules/jest/bin/jest.js', 'jest'],
  ['pnpm exec playwright test', 'playwright'],
  ['timeout -s KILL 10m uv run --with httpx python -m pytest', 'pytest'],
  ['node -r ./setup.js node_modules/.bin/jest', 'jest'],
  ['timeout 600 with-database pytest', 'command'],
  ['time -p with-database pytest', 'command'],
  ['time -p pytest', 'pytest'],
  ['uv run --with pytest ./ci.sh', 'command'],
  ['conda run -n pytest ./ci.sh', 'command'],
  ['uv run --with pytest python -m pytest', 'pytest'],
  ['uv run --frozen ./with-database.sh pytest', 'command'],
  ['python run.py pytest', 'command'],
  ['uv run --no-sync bin/with-database pytest', 'command'],
  ['uv run -n bin/with-database pytest', 'command'],
  ['uv run -m tools.release pytest', 'command'],
  ['npx --no-install with-database jest', 'command'],
  ['conda run -n tests pytest', 'pytest'],
  ['uv run --group test --frozen pytest', 'pytest'],
  ['python -m tools.guard pytest', 'command'],
  ['env -u CI python -u bin/guard pytest', 'command'],
  ['coverage run -m tools.guard pytest', 'command'],
  ['env -u CI python -X dev -W error -m pytest', 'pytest'],
  ['uv run --python python3.12 --with httpx pytest', 'pytest'],
  ['node with-database.js jest', 'command'],
])('detects `%s`', async (command, name) => {
  expect((await suiteOf(FILES, command.split(' '))).framework.name).toBe(name);
});

test.each([
  ['scripts/pytest', 'command'],
  ['node --no-warnings run.js --test', 'command'],
  ['node --import ./setup.js --test', 'node'],
  ['uv run ./scripts/pytest -q', 'command'],
  ['node scripts/mocha.js', 'command'],
  ['scripts/go test', 'command'],
  ['env/bin/pytest', 'pytest'],
  ['node_modules/.bin/mocha', 'mocha'],
  ['bin/rspec', 'rspec'],
])('tells a script of the project from the framework whose name it has in `%s`', async (command, name) => {
  const script = '#!/bin/sh\nreset-database\nexec "$@"\n';
  const paths = ['scripts/pytest', 'scripts/go', 'env/bin/pytest', 'env/bin/python', 'node_modules/.bin/mocha'];
  const files = {
    ...Object.fromEntries(paths.map((path) => [path, script])),
    'scripts/mocha.js': 'deploy()',
    'bin/rspec': '#!/usr/bin/env ruby\n',
  };
  expect((await suiteOf(files, command.split(' '))).framework.name).toBe(name);
});

test('runs tox whole if a variable makes it stop after a failure', async () => {
  const { notices } = (await suiteOf({}, ['env', 'TOX_FAIL_FAST=true', 'tox'])).framework;
  expect(notices?.join()).toContain('it stops after a failed environment');
});

test('uploads the virtual environment that the command names', async () => {
  expect((await suiteOf({}, ['.venv/bin/pytest'])).framework.installed).toEqual(['.venv']);
});

test('runs a script for each batch if its framework is named', async () => {
  const { framework } = await suiteOf(FILES, ['npm', 'run', 'both'], { name: 'jest' });
  expect(framework.list.script).toMatch(/'npm' 'run' 'both'/);
});

test.each([
  ['pytest', { name: 'nose' }, /one of pytest/],
  ['run {test}', {}, /--list/],
  ['run {test} {file}', { list: 'ls' }, /remove one/],
] as const)('rejects `%s` with %j', async (command, options, next) => {
  await expect(suiteOf(FILES, command.split(' '), options)).rejects.toMatchObject({
    name: 'UsageError',
    next: expect.stringMatching(next),
  });
});
