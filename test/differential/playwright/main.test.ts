import { describe } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework, type PlantedSuite } from '../compare-with-framework.ts';
import { application, FLAKY, IMPORT } from './playwright-suites.ts';

const REPORTER = `module.exports = class {
  onBegin(_, root) { this.root = root; }
  onEnd() { for (const test of this.root.allTests()) console.log('CASE', test.title, test.ok() ? 'passed' : 'failed'); }
}`;

const REFERENCE: PlantedSuite['reference'] = {
  args: ['--reporter=./reporter.js'],
  read: (_, output) => output.match(/(?<=^CASE ).*/gm) ?? [],
};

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
    reference: REFERENCE,
  });

  compareWithFramework('Playwright with tests that only its global setup brings about', {
    files: {
      'reporter.js': REPORTER,
      'playwright.config.js': `module.exports = { globalSetup: './setup.js', fullyParallel: true }`,
      'setup.js': `module.exports = () => { process.env.PAGES = 'home,cart'; }`,
      'a.spec.js': `${IMPORT} test('a', () => {}); if (process.env.PAGES) test('late', () => {});`,
      '[slug]/b.spec.js': `${IMPORT} test('b', () => {});`,
      'pages.spec.js': `${IMPORT}
        for (const page of process.env.PAGES?.split(',') ?? []) test(page, () => expect(page).toBe('home'));`,
    },
    command: ['playwright', 'test'],
    flags: ['--retries', '0', '--split', 'test'],
    ends: 'failed',
    reference: REFERENCE,
  });

  compareWithFramework('Playwright with a server and setup projects', {
    files: { ...application(String.raw`wait: { stdout: /port (?<port>\d+)/ }`), 'reporter.js': REPORTER },
    command: ['playwright', 'test'],
    flags: ['--retries', '0', '--split', 'file'],
    ends: 'passed',
    reference: REFERENCE,
  });
});
