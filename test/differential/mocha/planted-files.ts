export const FILES = {
  '.mocharc.json': JSON.stringify({ require: 'hooks.js', file: 'first.js', 'check-leaks': true, reporter: 'tap' }),
  'hooks.js': 'exports.mochaHooks = { beforeEach() { this.plugin = {}; } };',
  'first.js': 'global.first = {};',
  'test/a.js': `beforeEach(function () { this.root = {}; });
    it('is at the top', () => {});
    describe('a', () => {
      it('prints', () => console.log('noise'));
      it('fails (1)', () => { console.log('a clue'); throw new Error('no'); });
      it('fails (1) too', () => { throw new Error('no'); });
      it('is pending');
    });`,
  'test/b.mjs': `await 0;
    describe('b', () => {
      it('has all hooks', function () { [first.x, this.plugin.x, this.root.x]; });
      it('has the usual variables', () => { if (process.env.NODE_OPTIONS) throw new Error('changed'); });
    });
    describe('c', () => { before(() => { throw new Error('no'); }); it('never runs', () => {}); });`,
};
