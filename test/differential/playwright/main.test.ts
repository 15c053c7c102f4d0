import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { FLAKY, IMPORT } from './playwright-suites.ts';

const REPORTER = `module.exports = class {
  onBegin(_, root) { this.root = root; }
  onEnd() { for (const test of this.root.allTests()) console.log('CASE', test.title, test.ok() ? 'passed' : 'failed'); }
}`;

describe('with Playwright', needs('playwright'), () => {
  compareWithFramework('Playwright', {
    files: {
      'reporter.js': REPORTER,
      'a.spec.js': `${IMPORT} ${FLAKY}`,
      'b.spec.js': `${IMPORT} test('is not in focus', () => expect(1).toBe(2));`,
    },
    command: ['playwright', 'test', '--retries=1'],
    flags: ['--retries', '0'],
    ends: 'passed',
    reference: { args: ['--reporter=./reporter.js'], read: (_, output) => output.match(/(?<=^CASE ).*/gm) ?? [] },
  });
});
