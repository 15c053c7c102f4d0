import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { runScript, runUnasked } from '../commands/run-script.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { runWithQuarantine, UNCONFIRMED } from '../run-with-quarantine.ts';

function application(helper = '', database = 'db/test.sqlite3'): Record<string, string> {
  return {
    'bin/rails':
      'APP_PATH = File.expand_path("../config/application", __dir__)\nrequire "pathname"\nrequire "rails/commands"',
    Rakefile: 'require_relative "config/application"\nRails.application.load_tasks',
    'config.ru': '',
    'config/application.rb': `require "rails"
%w[active_record/railtie action_controller/railtie rails/test_unit/railtie].each { |name| require name }
class Shop < Rails::Application
  config.eager_load = false
  config.active_record.maintain_test_schema = false
  config.secret_key_base = "test"
end`,
    'config/environment.rb': 'require_relative "application"\nRails.application.initialize!',
    'config/database.yml': `test: { adapter: sqlite3, database: ${database} }`,
    'db/schema.rb':
      'ActiveRecord::Schema.define(version: 0) { create_table(:carts, force: true) { |t| t.string :name } }',
    'app/models/cart.rb': 'class Cart < ActiveRecord::Base; end',
    'test/test_helper.rb': `require_relative "../config/environment"
ActiveRecord::Migration.suppress_messages { load Rails.root.join("db/schema.rb").to_s } if ${database.startsWith('db/')}
require "rails/test_help"
class ActiveSupport::TestCase
  ${helper}
end`,
  };
}

function testFile(name: string, body: string): string {
  return `require "test_helper"\nclass ${name} < ActiveSupport::TestCase\n${body}\nend\n`;
}

const TESTS = {
  'test/models/cart_test.rb':
    testFile(
      'CartTest',
      `test("adds ü") { Cart.create!; assert_equal 1, Cart.count }
test("pays") { assert_equal 1, 2 }
test("ships") { skip "later" }`,
    ) +
    testFile('ShelfTest', 'test("holds") { flunk "no shelf \\xff" }') +
    testFile('KeyTest', 'setup { skip }; teardown { raise }; test("opens") { }'),
  'test/models/tax_test.rb': `${testFile('TaxTest', 'test("is fixed") { assert true }')}
require "minitest/spec"
describe("a rate") { it("is low") { assert true } }`,
  'test/system/browser_test.rb': testFile('BrowserTest', 'test("opens") { flunk }'),
};
const RAILS_TEST = ['ruby', 'bin/rails', 'test'];
const runDivided = (files: Record<string, string>, flags: string[] = []) =>
  runScript(files, RAILS_TEST.join(' '), ['--framework', 'rails', ...flags]);
const STATUSES: Record<string, string> = { '.': 'passed', F: 'failed', E: 'failed', S: 'skipped' };

const common = {
  reference: {
    args: ['--verbose'],
    read: (_: string, output: string) =>
      Array.from(output.matchAll(/^(.+#.+) = [\d.]+ s = (.)$/gm), ([, name, code]) => `${name} ${STATUSES[code!]}`),
  },
  nameOf: ({ suite, name, outside }: { suite: string; name: string; outside?: true }) =>
    outside ? null : `${suite}#${name}`,
  flags: ['--framework', 'rails', '--batch-size', '1', '--retries', '0'],
  env: { LANG: 'C.UTF-8' },
};

describe('with Rails', needs('rails'), () => {
  test('a worker uses a database that only it has with its seeds, unless the application parallelizes', async () => {
    const seeded = (name: string) => testFile(name, 'Cart.create!\ntest("has seeds") { assert Cart.any? }');
    const tests = { 'test/a_test.rb': seeded('ATest'), 'test/b_test.rb': seeded('BTest') };
    const runWith = (helper: string, database?: string, command = 'ruby bin/rails test') =>
      runScript({ ...application(helper, database), ...tests }, command, ['--framework', 'rails']);
    expect((await runWith('')).cases).toEqual(['ATest#test_has_seeds passed', 'BTest#test_has_seeds passed']);
    expect((await runWith('parallelize(workers: 2)')).code).toBe(1);
    expect((await runWith('parallelize_setup { Cart.delete_all }')).code).toBe(1);
    // SQLite ignores the host, which stands for a server.
    const withServices = 'env QUORATE_TEST_OWN_SERVICES=1 ruby bin/rails test';
    expect((await runWith('', 'db/test.sqlite3, host: 127.0.0.1', withServices)).code).toBe(0);
    expect((await runWith('', 'db/test.sqlite3, host: 127.0.0.1')).code).toBe(1);
    expect((await runWith('', 'db/test.sqlite3, host: 192.0.2.1', withServices)).code).toBe(1);
  });

  for (const helper of ['', 'parallelize(workers: 2)', 'parallelize(workers: 2, with: :threads)'])
    compareWithFramework(`failures, errors and skips, after \`${helper}\``, {
      ...common,
      files: { ...application(helper), ...TESTS },
      command: RAILS_TEST,
      ends: 'failed',
    });

  compareWithFramework('a line and another file', {
    ...common,
    // Whether Rails 6 applies a line to a plain class of Minitest depends on the random order, so there is none.
    files: { ...application(), ...TESTS, 'test/models/tax_test.rb': testFile('TaxTest', 'test("is fixed") { }') },
    command: [...RAILS_TEST, 'test/models/cart_test.rb:3', 'test/models/tax_test.rb'],
    ends: 'passed',
  });

  compareWithFramework('a name that only one file has, in the processes of Rails', {
    ...common,
    files: { ...application('parallelize(workers: 2)'), ...TESTS },
    command: [...RAILS_TEST, '-n', '/fixed/'],
    ends: 'passed',
  });

  test('each worker has a database and the hooks of its number', { timeout: 120_000 }, async () => {
    const { path: shared } = await projectFolder({});
    const hooks = `parallelize_setup { |worker| $worker = worker }
parallelize_teardown { |worker| File.write("${shared}/ended-#{worker}", Cart.pluck(:name).join) }
self.use_transactional_tests = false`;
    // Each test waits for the other, so they run on two workers at once.
    const meet = `test("meets") do
  Cart.create!(name: "worker #{$worker}")
  File.write("${shared}/began-#{$worker}", "")
  sleep 0.05 until Dir["${shared}/began-*"].size == 2
end`;
    const { path } = await projectFolder({
      ...application(hooks, join(shared, 'test')),
      'test/a_test.rb': testFile('ATest', meet),
      'test/b_test.rb': testFile('BTest', meet),
    });
    const flags = ['-C', path, '--local', '--no-history', '--workers', '2', '--batch-size', '1', '--retries', '0'];
    flags.push('--framework', 'rails');
    const ran = await startHere(['test', ...flags, '--', ...RAILS_TEST], { PATH: process.env['PATH']! }).ended;
    expect(ran.code, ran.stdout + ran.stderr).toBe(0);
    expect(readdirSync(shared).filter((name) => /^test[-_]\d$/.test(name))).toHaveLength(2);
    for (const worker of [0, 1]) expect(readFileSync(join(shared, `ended-${worker}`), 'utf8')).toBe(`worker ${worker}`);
  });

  test('with --workers alone it runs whole, and reports its cases', async () => {
    const suite = await suiteOf({ ...application(), ...TESTS }, [...RAILS_TEST, 'test/models/tax_test.rb'], {
      hasConsent: true,
    });
    expect(suite.framework.notices).toEqual([expect.stringContaining('--framework rails divides it')]);
    expect((await suite.run()).summary.toSorted()).toEqual([
      'passed TaxTest#test_is_fixed',
      'passed a rate#test_0001_is low',
    ]);
  });

  test('reports its cases behind make', needs('make'), async () => {
    const recipe = '\truby bin/rails test test/models/tax_test.rb\n\tenv RUBY""LIB=lib ruby -e 0\n';
    const run = await runScript({ ...application(), ...TESTS, Makefile: `check:\n${recipe}` }, 'make check');
    expect(run.cases, run.printed).toEqual(['TaxTest#test_is_fixed passed', 'a rate#test_0001_is low passed']);
  });

  test('keeps the order of a seed if it is not divided', { timeout: 120_000 }, async () => {
    const body = 'test("a") { puts "ran #{self.class}" }; test("b") { }';
    const classes = ['A', 'B', 'C', 'D', 'E'].map((name) => testFile(name, body));
    const command = [...RAILS_TEST, '--seed', '5'];
    const suite = await suiteOf({ ...application(), 'test/a_test.rb': classes.join('') }, command, { needsList: true });
    const alone = await suite.execute({ script: command.join(' ') });
    expect(alone.output.match(/ran \w/g)).toHaveLength(5);
    expect((await suite.run()).output.match(/ran \w/g)).toEqual(alone.output.match(/ran \w/g));
  });

  test('runs a block of after_run once, after all tests', async () => {
    const helper = `Minitest.after_run { File.write("#{ENV['SHARED']}/log", "#{$count}\\n", mode: "a") }`;
    const counting = (name: string) => testFile(name, 'test("counts") { assert($count = $count.to_i + 1) }');
    const files = { ...application(helper), 'test/a_test.rb': counting('A'), 'test/b_test.rb': counting('B') };
    expect((await runDivided(files)).log).toEqual(['2']);
  });

  test('lets a reporter of the application judge all tests', async () => {
    const helper = `class Gate < Minitest::AbstractReporter
        def record(_) = @count = @count.to_i + 1
        def report = File.write("#{ENV['SHARED']}/log", "#{@count}\\n", mode: "a")
      end
      def Minitest.plugin_gate_init(_) = reporter << Gate.new
      Minitest.load_plugins
      Minitest.extensions << "gate"`;
    const passing = (name: string) => testFile(name, 'test("passes") { assert true }');
    const files = { ...application(helper), 'test/a_test.rb': passing('A'), 'test/b_test.rb': passing('B') };
    expect((await runDivided(files)).log).toEqual(['2']);
  });

  test('a filter is no request to divide', async () => {
    const suite = await suiteOf({ ...application(), ...TESTS }, RAILS_TEST, { split: 'test', needsList: true });
    expect(await suite.list()).toMatchObject([
      { id: 'test/models/cart_test.rb', unit: 'all files' },
      { id: 'test/models/tax_test.rb', unit: 'all files' },
    ]);
  });

  test('the quarantine applies to single tests', { timeout: 120_000 }, async () => {
    const files = { ...application(), ...TESTS, 'test/models/cart_test.rb': testFile('A', 'test("known") { flunk }') };
    expect(await runWithQuarantine(RAILS_TEST.join(' '), files, 'A#test_known')).toMatch(UNCONFIRMED);
  });

  test.for([
    ['a class', (body: string) => testFile('A', `test${body}`)],
    ['a description', (body: string) => `require "test_helper"\nrequire "minitest/spec"\ndescribe("A") { it${body} }`],
  ] as const)('a test belongs to its own file, although another has %s with that name', async ([, fileWith]) => {
    const files = {
      ...application(),
      'test/a_test.rb': fileWith('("passes") { }'),
      'test/b_test.rb': fileWith('("fails") { flunk }'),
    };
    const runWith = async (...flags: string[]) => {
      const { report } = await runDivided(files, ['--retries', '0', ...flags]);
      return report.cases.map((one) => `${one.test} ${one.verdict}`).toSorted();
    };
    expect(await runWith()).toEqual(['test/a_test.rb passed', 'test/b_test.rb failed']);
    expect(await runWith('--exclude', 'a_test')).toEqual(['test/b_test.rb failed']);
  });

  test.for([
    ['a class that another file has opened first', testFile('A', 'include Shared')],
    ['a nested description', 'require "minitest/spec"\ndescribe("B") { describe("inner") { include Shared } }'],
  ] as const)('the test of a module belongs to the file that includes it in %s', async ([, source]) => {
    const files = {
      ...application('module ::Shared; def test_shared = flunk; end'),
      'test/a_test.rb': testFile('A', 'test("passes") { }'),
      'test/b_test.rb': source,
    };
    const { report, printed } = await runDivided(files, ['--retries', '0', '--filter', 'b_test']);
    expect(
      report.cases.map((one) => `${one.test} ${one.verdict}`),
      printed,
    ).toEqual(['test/b_test.rb failed']);
  });

  test('the quarantine of a file does not excuse a test that it shares with an equally named description', async () => {
    const described = (value: boolean) =>
      `require "test_helper"\nrequire "minitest/spec"\ndescribe("A") { include Shared; def value = ${value} }`;
    const files = {
      ...application('module ::Shared; def test_shared = assert(value); end'),
      'test/a_test.rb': described(true),
      'test/b_test.rb': described(false),
    };
    expect(await runWithQuarantine(RAILS_TEST.join(' '), files, 'test/a_test.rb')).toMatch(/^1 .*1 failed/s);
  });

  test('reports the tests of processes that name only their class, as from Rails 7.2', async () => {
    const helper = `parallelize(workers: 2)
Minitest::CompositeReporter.prepend(Module.new { def prerecord(one, name) = super(Struct.new(:name).new(one.name), name) })`;
    const files = { ...application(helper), 'test/a_test.rb': testFile('A', 'test("fails") { flunk }') };
    const run = await runUnasked(files, RAILS_TEST.join(' '), ['--retries', '0', '--filter', 'a_test']);
    expect(run.cases, run.printed).toEqual(['A#test_fails failed']);
  });

  test('a file has no result if its process is interrupted', async () => {
    const files = { ...application(), 'test/a_test.rb': testFile('A', 'test("stops") { raise Interrupt }') };
    const suite = await suiteOf(files, RAILS_TEST, { name: 'rails' });
    const { results, unfinished, output } = await suite.run();
    expect(unfinished, output).toEqual({ test: 'test/a_test.rb', name: 'test_stops' });
    expect(results.size).toBe(0);
  });

  test('reports selectors that Rails accepts', async () => {
    const files = { ...application(), ...TESTS };
    const { cases } = await (await suiteOf(files, RAILS_TEST)).run();
    const failure = cases.find(({ name }) => name === 'test_pays')!;
    expect(failure.message).toBe('Expected: 1 Actual: 2');
    const selected = await (await suiteOf(files, [...RAILS_TEST, ...failure.selector!])).run();
    expect(selected.summary[0]).toBe('failed CartTest#test_pays');
  });

  test.for([
    ['stops after a failure', ['--fail-fast'], ''],
    ['measures the coverage', [], 'require "coverage"; Coverage.start'],
    ['did not list', [], 'raise'],
  ] as const)('runs whole and says `%s`', async ([reason, args, helper]) => {
    const suite = await suiteOf({ ...application(helper), ...TESTS }, [...RAILS_TEST, ...args], { name: 'rails' });
    await suite.list();
    expect(suite.framework.configured?.().notices).toEqual([expect.stringContaining(reason)]);
  });
});
