import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { COMMON, MODULE, source } from './go-suites.ts';

const STATE = source(
  'state',
  'testing',
  `var dirty bool
func TestFirst(t *testing.T) { dirty = true }
func TestClean(t *testing.T) { if dirty { t.Error("left by a neighbour") } }
func TestNeedsFirst(t *testing.T) { if !dirty { t.Error("alone") } }`,
);

describe('with Go', needs('go'), () => {
  compareWithFramework('go test with planted failures', {
    ...COMMON,
    files: {
      ...MODULE,
      'state/a_test.go': STATE,
      'untested/a.go': 'package untested\nvar one int = "text"\n',
    },
    command: ['go', 'test', '-timeout', '7m', './...'],
    flags: ['--retries', '1'],
    ends: 'failed',
  });
});
