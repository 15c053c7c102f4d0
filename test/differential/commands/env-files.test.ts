import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { packageWith, runScript } from './run-script.ts';

describe('NODE_OPTIONS in an environment file', () => {
  const files = {
    'strict.vars': 'NODE_OPTIONS=--throw-deprecation',
    'a.test.js': `require('node:test')('is strict', () => require('node:assert')(!process.throwDeprecation));`,
    'check.js': 'process.exit(process.throwDeprecation ? 1 : 0);',
  };

  test.for(['node --env-file=strict.vars --test', 'node --env-file strict.vars check.js'])(
    'applies to `%s`',
    async (command) => {
      const direct = await runScript(files, command, ['--retries', '0']);
      expect(direct.code, direct.printed).toBe(1);
      const inScript = await runScript({ ...files, ...packageWith(command) }, 'npm test', ['--retries', '0']);
      expect(inScript.code, inScript.printed).toBe(1);
    },
  );
});

test.for(['3>&1', '3>>log', '9>>log'])('Node keeps the descriptor of `%s`', async (redirection) => {
  const files = {
    '.env': 'NODE_OPTIONS=--throw-deprecation',
    'write.js': `require('node:fs').writeSync(${redirection[0]}, 'written');`,
    run: `node --env-file=.env write.js ${redirection}`,
  };
  const run = await runScript(files, 'sh run', ['--retries', '0']);
  expect(run.code, run.printed).toBe(0);
});

test("the options in Node's configuration file apply in a script", async () => {
  const source = `require('node:test')('is strict', () => require('node:assert')(process.throwDeprecation));`;
  const files = {
    ...packageWith('node --experimental-config-file=node.config.json --test'),
    'node.config.json': JSON.stringify({ nodeOptions: { 'throw-deprecation': true } }),
    'a.test.js': source,
    'b.test.js': source,
  };
  const run = await runScript(files, 'npm test', ['--retries', '0']);
  expect(run.code, run.printed).toBe(0);
  expect(run.printed).toContain('2 passed');
});

test('a filter applies behind a program that Node starts with a configuration file', async () => {
  const files = {
    ...packageWith('node --experimental-config-file=node.config.json --run unit', { unit: 'node --test' }),
    'node.config.json': '{}',
    'a.test.js': "require('node:test')('a', () => {});",
    'b.test.js': "require('node:test')('b', () => missing());",
  };
  const run = await runScript(files, 'npm test', ['--filter', 'a.test.js']);
  expect(run.cases, run.printed).toEqual(['a.test.js#a passed']);
});

test('a filter applies although a step gives NODE_OPTIONS a default', async () => {
  const files = {
    run: 'export NODE_OPTIONS=${NODE_OPTIONS:---no-warnings}\nnode --test',
    'a.test.js': "require('node:test')('a', () => {});",
    'b.test.js': "require('node:test')('b', () => missing());",
  };
  const run = await runScript(files, 'sh run', ['--filter', 'a.test.js']);
  expect(run.cases, run.printed).toEqual(['a.test.js#a passed']);
  expect(run.printed).toContain('default for NODE_OPTIONS does not apply');
});

test('a notice names the default that keeps a framework from being noticed', async () => {
  const files = { run: 'export NODE_OPTIONS=${NODE_OPTIONS:---no-warnings}\nnode --test', 'a.test.js': '' };
  const run = await runScript(files, 'sh run');
  expect(run.printed).toContain('because it gives NODE_OPTIONS a default');
});

test('an environment file with other variables does not keep tests from being divided', async () => {
  const source = `require('node:test')('has it', () => require('node:assert')(process.env.MODE));`;
  const run = await runScript(
    { '.env': 'MODE=test', 'a.test.js': source, 'b.test.js': source },
    'node --env-file=.env --test',
  );
  expect(run.code, run.printed).toBe(0);
  expect(run.report.batches).toHaveLength(2);
});

test.for(['dotenv -- mocha', 'npm test', 'make'])(
  'dotenv gives NODE_OPTIONS to the tests of `%s`, which are still divided',
  needs('dotenv', 'mocha'),
  async (command) => {
    const source = "it('is strict', () => require('node:assert')(process.throwDeprecation));";
    const files = {
      ...packageWith('dotenv -- mocha'),
      Makefile: 'all:\n\tnpm test\n',
      '.env': 'NODE_OPTIONS=--throw-deprecation',
      'test/a.js': source,
      'test/b.js': source,
    };
    const run = await runScript(files, command, ['--retries', '0']);
    expect(run.cases, run.printed).toEqual(['test/a.js#is strict passed', 'test/b.js#is strict passed']);
    expect(run.report.batches).toHaveLength(2);
  },
);
