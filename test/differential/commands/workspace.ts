import { compareWithFramework } from '../compare-with-framework.ts';
import { IS_BUILT, nodeTests, onlyPrinted, PRINTED } from './printed-cases.ts';

export const WORKSPACE = {
  'package.json': JSON.stringify({ private: true, workspaces: ['p/*'] }),
  'pnpm-workspace.yaml': 'packages: [p/*]\nverifyDepsBeforeRun: false',
  'p/a/package.json': JSON.stringify({
    name: 'a',
    version: '1.2.3',
    scripts: { pretest: 'mkdir built', test: 'MODE="x y" node --test' },
  }),
  'p/a/a.test.js': nodeTests({
    built: IS_BUILT('built'),
    variables: `[env.MODE, env.npm_package_version, env.npm_lifecycle_event].join() === 'x y,1.2.3,test'`,
  }),
  'p/b/package.json': JSON.stringify({
    name: 'b',
    version: '1.0.0',
    scripts: { test: 'node --test-reporter=tap t.js' },
  }),
  'p/b/t.js': nodeTests({ whole: `env.npm_package_name === 'b'` }),
  'p/c/package.json': JSON.stringify({ name: 'c', version: '1.0.0', scripts: { test: 'node --test *.test.js' } }),
  'p/c/a.test.js': nodeTests({ planted: 'false', folder: `process.cwd().endsWith('/p/c')` }),
};

/** @param read the cases that the reports must have; by default, all that were printed */
export function compareWorkspace(command: readonly string[], read = PRINTED.read): void {
  compareWithFramework(`${command.join(' ')} in a workspace`, {
    files: WORKSPACE,
    command,
    flags: ['--retries', '0'],
    ends: 'failed',
    reference: { read },
    nameOf: onlyPrinted,
  });
}
