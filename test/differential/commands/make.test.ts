import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { PRINTED } from './printed-cases.ts';

describe('JavaScript behind make', needs('make'), () => {
  compareWithFramework('a target that passes, with the name of its framework', {
    files: {
      Makefile: 'test:\n\tvitest run --globals\n',
      'a.test.js': `test('good', () => console.log('CASE good passed'))`,
    },
    command: ['make', 'test'],
    flags: ['--framework', 'vitest'],
    ends: 'passed',
    reference: PRINTED,
  });

  compareWithFramework('a target with the name of a folder, into which a failing test writes', {
    files: {
      Makefile: 'test: program\n\tsh test/check\n',
      program: '',
      'test/check': 'touch test/scratch; rm test/scratch; echo CASE check failed; exit 1',
    },
    install: (folder) => utimesSync(join(folder, 'test'), 1e9, 1e9),
    command: ['make', 'test'],
    ends: 'failed',
    reference: PRINTED,
    nameOf: () => 'check',
  });

  test('takes the exit code of make in a script as that of a failed test', async () => {
    const files = {
      Makefile: 'test:\n\tvitest run --globals\n',
      run: 'make test',
      'a.test.js': `test('planted', () => { throw new Error('no'); })`,
    };
    const { summary, error, output } = await (await suiteOf(files, ['sh', 'run'], { name: 'vitest' })).run();
    expect(summary, output).toEqual(['failed a.test.js#planted']);
    expect(error, output).toBeUndefined();
  });
});
