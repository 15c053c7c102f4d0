import { linesIn } from '../../../layers/test-runs/run/frameworks/common/step-files.ts';
import { readTap } from '../../../layers/test-runs/run/frameworks/generic/read-tap.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { IMPORT } from './import-line.ts';

const FILES = {
  'setup.js': 'globalThis.isSetUp = true',
  'test/[id].js': `${IMPORT} let state;
    describe('outer', () => {
      describe('inner', () => test('leaves state', () => { state = isSetUp; }));
      test('is a victim', () => { if (state) throw new Error('polluted'); });
    });
    test('parent', async (t) => { await t.test('good', () => {}); await t.test('bad', () => { throw 1; }); });
    test('skipped', { skip: 'why' }, () => {});
    test('unfinished', { todo: true }, () => { throw new Error('no'); });`,
  'test/hooks.js': `${IMPORT}
    describe('cannot start', () => { before(() => { throw new Error('no'); }); test('cancelled', () => {}); });
    describe('cannot end', () => { after(() => { throw new Error('no'); }); test('ran', () => {}); });`,
  'test/late.js': `${IMPORT} test('early', () => { process.on('exit', () => { process.exitCode = 3; }); });`,
  'test/plain.js': '',
  'broken.test.js': 'missing()',
};

compareWithFramework('node --test', {
  files: FILES,
  command: ['node', '--require', './setup.js', '--test'],
  ends: 'failed',
  reference: {
    args: ['--test-reporter=tap', '--test-reporter-destination=own.tap'],
    read: async (folder) =>
      (await readTap(linesIn(`${folder}/own.tap`)))?.cases.map(
        (one) => `${one.name.replace(`${folder}/`, '')} ${one.status}`,
      ) ?? [],
  },
});
