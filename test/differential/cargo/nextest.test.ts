import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { LIBRARY, WITH_PATHS } from './crates.ts';

describe('with cargo-nextest', needs('cargo', 'nextest'), () => {
  compareWithFramework('cargo nextest with planted failures', {
    files: { ...WITH_PATHS, 'src/lib.rs': LIBRARY },
    command: ['cargo', 'nextest', 'run', '--no-fail-fast', '-P', 'default', '-E', 'not test(excluded)'],
    flags: ['--retries', '1'],
    reference: {
      args: ['--color', 'never', '--final-status-level', 'none', '--status-level', 'skip'],
      read: (_folder, output) =>
        Array.from(output.matchAll(/^ +(PASS|FAIL|SKIP) \[.* (\S+)(?<!excluded)$/gm), ([, status, name]) => {
          return `${name} ${status === 'PASS' ? 'passed' : status === 'SKIP' ? 'skipped' : 'failed'}`;
        }),
    },
    ends: 'failed',
  });
});
