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
