import { CoverageMerger } from '../../layers/test-runs/run/coverage/coverage-merger.ts';
import { detectFramework } from '../../layers/test-runs/run/detect-framework.ts';
import { parseManifest } from '../../layers/test-runs/run/frameworks/android/apk.ts';
import { parseDex } from '../../layers/test-runs/run/frameworks/android/dex.ts';
import { parseInstrumentation } from '../../layers/test-runs/run/frameworks/android/instrumentation-output.ts';
import type { Framework, TestStepResult } from '../../layers/test-runs/run/frameworks/common/framework.ts';
import * as plugin from '../../layers/test-runs/run/frameworks/common/plugin-events.ts';
import { linesIn } from '../../layers/test-runs/run/frameworks/common/step-files.ts';
import { fillTemplate, findPlaceholders } from '../../layers/test-runs/run/frameworks/generic/generic.ts';
import { readMarks } from '../../layers/test-runs/run/frameworks/generic/read-marks.ts';
import { readTap } from '../../layers/test-runs/run/frameworks/generic/read-tap.ts';
import { GoSelection } from '../../layers/test-runs/run/frameworks/go/go-listing.ts';
import { readGoEvents, readGoText } from '../../layers/test-runs/run/frameworks/go/go-output.ts';
import { NotDivided } from '../../layers/test-runs/run/frameworks/common/not-divided.ts';
import { readCtestOutput } from '../../layers/test-runs/run/frameworks/cpp/ctest.ts';
import { readGradleEvents } from '../../layers/test-runs/run/frameworks/java/gradle.ts';
import { readClasses } from '../../layers/test-runs/run/frameworks/java/java-suite.ts';
import { readSurefireReports } from '../../layers/test-runs/run/frameworks/java/maven.ts';
import { readLibtestOutput } from '../../layers/test-runs/run/frameworks/rust/libtest-output.ts';
import { readMarathonfile } from '../../layers/test-runs/run/marathon/read-marathonfile.ts';
import { readJunit } from '../../layers/test-runs/run/results/read-junit.ts';
import { readQuarantine } from '../../layers/test-runs/run/settings/quarantine.ts';
import { buildDex, buildManifest } from '../support/android/apk.ts';
import { status } from '../support/android/instrumentation.ts';
import { describeParsers, type Parser, text } from './describe-parsers.ts';
import { inFiles } from './in-files.ts';

const TEST = { id: 'Suite.TestA', suite: 'Suite', name: 'TestA', group: 'g' };
const CASE = { suite: 'Suite', name: 'TestA', status: 'failed', ms: 1 } as const;

const framework = (...command: string[]): Promise<Framework> =>
  detectFramework({ command, folder: '/project', name: null, list: null, split: null });
const gtest = await framework('tests', '--gtest_shuffle');
const go = await framework('go', 'test');
const cargo = await framework('cargo', 'test');
const nextest = await framework('cargo', 'nextest', 'run');

function ofStep(
  name: string,
  read: (step: TestStepResult) => unknown,
  others?: Record<string, string>,
): Parser['parse'] {
  return inFiles(name, ({ folder }) => read({ exitCode: 0, output: '', folder, root: '/project' }), others);
}

const coverage = ofStep('coverage', async (step) => {
  const merger = new CoverageMerger();
  await merger.add(step);
  const events = await merger.write(step.folder);
  return events.some(({ kind }) => kind === 'coverageWritten') ? events : null;
});

const jsonLines = (...values: object[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('');

describeParsers([
  {
    name: 'Android manifests',
    samples: [buildManifest({ package: 'a.test', instruments: 'a' })],
    parse: parseManifest,
    refusal: RangeError,
  },
  {
    name: 'Android dex files',
    samples: [buildDex({ 'a.B': { annotations: ['a.C'], methods: { d: ['a.É'] } } })],
    parse: parseDex,
    refusal: RangeError,
  },
  {
    name: 'Android instrumentations',
    samples: [
      `${status({ class: 'a.B', test: 'c', stack: 'd\ne' }, -2)}INSTRUMENTATION_RESULT: stream=\nINSTRUMENTATION_CODE: -1`,
    ],
    parse: text((output) => parseInstrumentation(output.split('\n'))),
  },
  {
    name: 'JUnit XML',
    samples: [
      '<?xml version="1.0" encoding="UTF-8"?><testsuites><testsuite name="s"><testcase classname="c" name="a" time="1,000.5"><failure message="m &amp; n"><![CDATA[t\n at u]]></failure><system-out>o</system-out></testcase><testcase name="b"><skipped/></testcase></testsuite></testsuites>',
    ],
    parse: inFiles('report.xml', ({ file }) => readJunit(file)),
  },
  {
    name: 'TAP',
    samples: ['TAP version 13\n1..2\nok 1 - a # SKIP b\nnot ok 2 - c\n  ---\n  d: e\n  ...\n'],
    parse: inFiles('report.tap', ({ file }) => readTap(linesIn(file))),
  },
  {
    name: 'LCOV',
    samples: ['TN:\nSF:a.c\nFN:1,3,f\nFNDA:2,f\nFNL:0,1\nFNA:0,2,g\nDA:1,2\nBRDA:1,0,0,-\nend_of_record\n'],
    parse: coverage,
  },
  { name: 'Go coverage profiles', samples: ['mode: count\na/b.go:1.2,3.4 5 6\n'], parse: coverage },
  {
    name: 'Cobertura and JaCoCo XML',
    samples: [
      '<coverage><sources><source>/project</source></sources><class filename="a.py"><lines><line number="1" hits="2" condition-coverage="50% (1/2)"/></lines></class></coverage>',
      '<report><package name="p"><sourcefile name="A.java"><line nr="1" mi="0" ci="2" mb="1" cb="1"/></sourcefile></package></report>',
    ],
    parse: coverage,
  },
  {
    name: 'the lists of plugins',
    samples: [jsonLines({ event: 'list', tests: [TEST] })],
    parse: ofStep('events.jsonl', plugin.readList),
  },
  {
    name: 'the events of plugins',
    samples: [
      jsonLines(
        { event: 'start', test: TEST.id },
        { event: 'end', test: TEST.id, ms: 1, cases: [{ ...CASE, message: ' m\nn' }] },
      ),
    ],
    parse: ofStep('events.jsonl', (step) => plugin.readResults([TEST], step)),
  },
  {
    name: 'the events of Go',
    samples: [jsonLines(...['run', 'output', 'fail'].map((Action) => ({ Action, Package: 'Suite', Test: 'TestA' })))],
    parse: inFiles('log', ({ file }) => readGoEvents([TEST], linesIn(file), 1, 'continues')),
  },
  {
    name: 'the output of Go',
    samples: ['=== RUN   TestA\n    a_test.go:1: c\n--- FAIL: TestA (0.01s)\nFAIL\tm\t1s\n'],
    parse: inFiles('log', ({ file }) => readGoText(linesIn(file))),
  },
  {
    name: 'the output of AVA and Node',
    samples: ['  ✔ a (120ms)\n  ✘ [fail]: b\n  1 test failed\n', '▶ s\n  ✖ a (1.2ms)\n✖ s (2ms)\nℹ suites 1\n'],
    parse: inFiles('log', ({ file }) => readMarks(linesIn(file))),
  },
  {
    name: 'the output of CTest',
    samples: ['    Start 1: a\n1/1 Test #1: a ....***Failed    0.10 sec\nwrong\n'],
    parse: inFiles('log', ({ file }) => readCtestOutput(linesIn(file))),
  },
  {
    name: 'the flags of Go',
    samples: ['^Test(A|B)$/[c/]\nD|E/f'],
    parse: text((flags) => new GoSelection(...flags.split('\n', 2))),
    refusal: NotDivided,
  },
  {
    name: 'the lists of GoogleTest',
    samples: ['started Suite.  # TypeParam = int\n  TestA  # GetParam() = 1\n'],
    parse: ofStep('list', (step) => gtest.readList(step)),
    refusal: NotDivided,
  },
  {
    name: 'the output of GoogleTest',
    samples: ['[ RUN      ] Suite.TestA\na.cc:1: Failure\nb\n[  FAILED  ] Suite.TestA, where GetParam() = 1 (2 ms)\n'],
    parse: ofStep('gtest.log', (step) => gtest.readResults([TEST], step), { 'gtest.exit': '1' }),
  },
  {
    name: 'the lists of Go',
    samples: ['package m/a\nfile a/a_test.go\n func TestA(t *testing.T) {\n func ExampleB() {\n // Output: 1\n'],
    parse: ofStep('list', (step) => go.readList(step)),
    refusal: NotDivided,
  },
  {
    name: 'the output of Cargo',
    samples: [
      '     Running unittests src/lib.rs (a-1)\nquorate-program a a 1\n   Doc-tests a\nquorate-program a rustdoc 1\n',
    ],
    parse: ofStep('cargo.log', (step) => cargo.readList(step)),
    refusal: NotDivided,
  },
  {
    name: 'the output of libtest',
    samples: [
      "test a ... FAILED\nfailures:\n---- a stdout ----\nthread 'a' panicked at a.rs:1:1:\nb\nfailures:\n    a\ntest result: FAILED. finished in 0.1s\n",
    ],
    parse: inFiles('log', ({ file }) => readLibtestOutput('s', linesIn(file), 101)),
  },
  {
    name: 'the lists of nextest',
    samples: [jsonLines({ 'rust-suites': { s: { testcases: { a: { 'filter-match': { status: 'matches' } } } } } })],
    parse: ofStep('list', (step) => nextest.readList(step)),
    refusal: NotDivided,
  },
  {
    name: 'the output of nextest',
    samples: [
      '       START [         ] (1/1) Suite TestA\nrunning 1 test\n  TRY 1 FAIL [   0.004s] (1/1) Suite TestA\n',
    ],
    parse: ofStep('command.log', (step) => nextest.readResults([TEST], step)),
  },
  { name: 'lists of Java classes', samples: ['./m/src/test/java/a/Suite.java\n'], parse: ofStep('list', readClasses) },
  {
    name: 'the events of Gradle',
    samples: [
      jsonLines(
        { kind: 'started', task: 'g', owner: 'Suite' },
        { kind: 'case', task: 'g', owner: 'Suite', ...CASE, text: 'Error: a\n\tat b' },
      ),
    ],
    parse: ofStep('events', readGradleEvents),
  },
  {
    name: 'the output of Maven',
    samples: [
      '[INFO] Running Suite\n[ERROR] Tests run: 1, Failures: 1, Errors: 0, Skipped: 0, Time elapsed: 0.1 s <<< FAILURE! -- in Suite\n',
    ],
    parse: ofStep('command.log', readSurefireReports),
  },
  {
    name: 'command templates',
    samples: ['run --only={test} {junit}'],
    parse: text((command) => [findPlaceholders(command.split(' ')), fillTemplate(command.split(' '))]),
  },
  {
    name: 'quarantine files',
    samples: ['# a\np#TestA/b/c # flaky\na.py::test_*[1]\n'],
    parse: inFiles('quarantine', async ({ file }) => (await readQuarantine(file)).isQuarantined(TEST, CASE)),
  },
  {
    name: 'Marathonfiles',
    samples: [
      'name: ${NAME:-a}\nbatchingStrategy:\n  type: fixed-size\n  size: 5\n  timeLimit: -PT1H\nfilteringConfiguration:\n  allowlist:\n    - type: simple-class-name\n      regex: ".*a"\n',
    ],
    parse: inFiles('Marathonfile', ({ file }) => readMarathonfile(file, { env: {}, now: 0 })),
  },
]);
