import { describe, expect, test } from 'vitest';
import { succeeds } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { IS_BUILT, nodeTests, onlyPrinted, PRINTED } from './printed-cases.ts';
import { meeting, packageWith, runScript } from './run-script.ts';
import { compareWorkspace } from './workspace.ts';

compareWorkspace(['npm', 'test', '--workspaces']);

test('two workers share the tests of a script, and only one goes on after them', async () => {
  const note = (text: string): string => `echo ${text} >>"$SHARED/log"`;
  const scripts = packageWith('node --test', { pretest: note('before'), posttest: note('after') });
  const run = await runScript({ ...scripts, 'a.test.js': meeting('a'), 'b.test.js': meeting('b') }, 'npm test');
  expect(run.cases, run.printed).toEqual(['a.test.js#a passed', 'b.test.js#b passed']);
  expect(run.log).toEqual(['before', 'before', 'after']);
});

describe('make', needs('make'), () => {
  compareWithFramework('a check that fails after the tests', {
    files: {
      Makefile: 'export MODE := a\n.PHONY: test\ntest: built.txt\n\tnode --test\n\t./eslint\nbuilt.txt:\n\tmkdir $@\n',
      eslint: '#!/bin/sh\nexit 1',
      'a.test.js': nodeTests({ built: IS_BUILT('built.txt'), variable: `env.MODE === 'a'` }),
    },
    install: (folder) => void succeeds(`chmod +x '${folder}/eslint'`),
    command: ['make', 'test'],
    ends: 'failed',
    reference: PRINTED,
    nameOf: onlyPrinted,
  });
});
