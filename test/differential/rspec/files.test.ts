import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { runUnasked } from '../commands/run-script.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { EXCUSED, FAILED_OUTSIDE, runWithQuarantine } from '../run-with-quarantine.ts';

const FILES = {
  '.rspec': '--require spec_helper',
  'spec/spec_helper.rb': `RSpec.configure { |config| config.filter_run_when_matching :focus }
RSpec.shared_examples("a list") { it("is empty") { } }`,
  'spec/cart_spec.rb': `RSpec.describe("cart") do
  it("adds \\"ü\\"") { puts "rate printed" }
  it("pays") { puts "a clue"; expect(1).to eq 2 }
  it("ships") { skip "later" }
  it_behaves_like "a list"
end
RSpec.describe("shelf") do
  before(:context) { raise "no shelf" }
  it("holds") { }
end`,
  'spec/tax_spec.rb': 'RSpec.describe("tax") { it("is fixed") { pending } }',
  'spec/browser_spec.rb': 'RSpec.describe("browser", :slow) { it("opens") { raise } }',
};

interface JsonReport {
  readonly examples: readonly { readonly full_description: string; readonly status: string }[];
}

const reference = {
  args: ['--format', 'json', '--out', 'own.json'],
  read(folder: string): readonly string[] {
    const { examples } = JSON.parse(readFileSync(join(folder, 'own.json'), 'utf8')) as JsonReport;
    return examples.map((one) => `${one.full_description} ${one.status.replace('pending', 'skipped')}`);
  },
};
const common = { reference, flags: ['--batch-size', '1', '--retries', '0'], env: { LANG: 'C.UTF-8' } };

describe('with RSpec', needs('rspec'), () => {
  test.each(['', '--profile 1'])('a script reports the examples of an undivided `rspec %s`', async (flags) => {
    const spec = 'RSpec.configure { |c| c.after(:suite) { } }\nRSpec.describe("a") { it("b") { }; it("c") { } }';
    const run = await runUnasked({ 'spec/a_spec.rb': spec, run: `true && rspec ${flags}` }, 'sh run');
    expect(run.cases, run.printed).toEqual(['spec/a_spec.rb#a b passed', 'spec/a_spec.rb#a c passed']);
  });

  test('a script reports no examples of a dry run', async () => {
    const files = { 'spec/a_spec.rb': 'RSpec.describe("a") { it("b") { raise } }', run: 'rspec --dry-run >list' };
    const run = await runUnasked(files, 'sh run');
    expect(run.code, run.printed).toBe(0);
    expect(run.cases.join()).not.toContain('a b');
  });

  compareWithFramework('a tag that leaves out a whole file', {
    ...common,
    files: FILES,
    command: ['rspec', '--tag', '~slow'],
    ends: 'failed',
  });

  compareWithFramework('a focus in another file', {
    ...common,
    files: { ...FILES, 'spec/new_spec.rb': 'RSpec.describe("new") { it("works", :focus) { } }' },
    command: ['rspec'],
    ends: 'passed',
  });

  compareWithFramework('a suite that runs whole', {
    ...common,
    files: { ...FILES, 'spec/record_spec.rb': 'module ActiveRecord; end' },
    command: ['rspec'],
    ends: 'failed',
  });

  compareWithFramework('an error after a group', {
    ...common,
    files: { 'spec/a_spec.rb': 'RSpec.describe("a") { after(:context) { raise }; it("works") { } }' },
    command: ['rspec'],
    ends: 'failed',
  });

  test('a quarantined example hides no error after its group', async () => {
    const files = {
      'spec/a_spec.rb': 'RSpec.describe("a") { after(:context) { raise "leak" }; it("known") { raise } }',
    };
    const output = await runWithQuarantine('rspec', files, '*known');
    expect(output).toMatch(FAILED_OUTSIDE);
    expect(output).toContain('leak');
  });

  test('the quarantine applies to a suite that is not divided', async () => {
    const files = { 'spec/a_spec.rb': 'module ActiveRecord; end; RSpec.describe("a") { it("known") { raise } }' };
    expect(await runWithQuarantine('rspec', files, '*known')).toMatch(EXCUSED);
  });

  test('reports the output of examples, and selectors that RSpec accepts', async () => {
    const suite = await suiteOf(FILES, ['rspec', 'spec/cart_spec.rb']);
    const { cases, folder } = await suite.run();
    expect(cases[1]).toMatchObject({
      message: expect.stringMatching(/^expected: 2 got: 1/),
      output: expect.stringContaining('a clue'),
    });
    expect(readFileSync(join(folder, 'remarks.jsonl'), 'utf8')).toContain('rate printed');
    const selected = await suiteOf(FILES, ['rspec', ...cases[1]!.selector!]);
    expect((await selected.run()).summary).toEqual(['failed spec/cart_spec.rb#cart pays']);
  });

  test.for([
    ['did not list', 'raise'],
    ['stops after a failure', 'RSpec.configuration.fail_fast = true'],
    ['measures the coverage', 'require "coverage"; Coverage.start'],
    ['may judge all examples', 'RSpec.configuration.after(:suite) { }'],
    ['hook may judge', 'eval("RSpec.configuration.after(:suite) { }", nil, "/gems/budget-1.0/budget.rb")'],
    ['listener may judge', 'RSpec.configuration.reporter.register_listener(Struct.new(:a).new, :dump_summary)'],
    [
      'or listener may',
      'RSpec.configuration.reporter.register_listener(Class.new { def example_finished(_) = 1 }.new, :example_finished)',
    ],
    ['may share one database', 'module ActiveRecord; end'],
    ['writes a file', 'RSpec.configuration.add_formatter("json", "all.json")'],
  ] as const)('runs whole and says `%s`', async ([reason, source]) => {
    const suite = await suiteOf({ ...FILES, 'spec/other_spec.rb': source }, ['rspec']);
    await suite.list();
    expect(suite.framework.configured?.().notices).toEqual([expect.stringContaining(reason)]);
  });
});
