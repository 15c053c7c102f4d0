import { expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { manifest } from '../cargo/crates.ts';
import { MAVEN_SUITE } from '../java-suites.ts';
import { afterOneBatch, compareFollowed } from './run-followed.ts';

const SLOW = { timeout: 120_000 };

const calls = (name: string, value: number): string =>
  `package ${name}\nimport ("testing"; "m/sign")\nfunc TestSign(t *testing.T) { sign.Of(${value}) }\n`;
const MODULE = {
  'go.mod': 'module m\ngo 1.19\n',
  'sign/sign.go':
    'package sign\nfunc Of(x int) int {\nif x > 0 {\nreturn 1\n}\nif x == 0 {\nreturn 0\n}\nreturn -1\n}\n',
  'a/a_test.go': calls('a', 1),
  'b/b_test.go': calls('b', -1),
};

test.for(['set', 'count'])('Go leaves its profile in the mode %s', { ...needs('go'), ...SLOW }, async (mode) => {
  const commands = [['go', 'test', `-covermode=${mode}`, '-coverpkg=./...', '-coverprofile', 'c.out', './...']];
  const later = 'go tool cover -func c.out && go tool cover -html c.out -o c.html && cksum c.html';
  expect(await compareFollowed({ files: MODULE, commands, later })).toContain('80.0%');
});

test('each batch of Maven leaves its reports', { ...needs('maven'), ...SLOW }, async () => {
  const { output, printed } = await afterOneBatch(MAVEN_SUITE.files, MAVEN_SUITE.command, 'ls target/surefire-reports');
  expect(printed, output).toContain('TEST-p.ATest.xml');
});

test('each batch of nextest leaves its JUnit file', { ...needs('cargo', 'nextest'), ...SLOW }, async () => {
  const files = {
    'Cargo.toml': manifest('one'),
    'src/lib.rs': '#[test] fn first() {}',
    '.config/nextest.toml': '[profile.default.junit]\npath = "junit.xml"',
  };
  const { framework, execute } = await suiteOf(files, ['cargo', 'nextest', 'run'], { isFollowed: true });
  const { script } = framework.run([{ id: 'one first', suite: 'one', name: 'first', group: 'one' }]);
  // Cargo's steps need the work folder of a worker.
  const batch = await execute({ script: `_work=$QUORATE_TEST_BUILD XDG_CACHE_HOME=$QUORATE_TEST_BUILD\n${script}` });
  const { output } = await execute({ script: 'cat target/nextest/default/junit.xml' });
  expect(output, batch.output).toContain('<testcase name="first"');
});

test('each batch of GoogleTest leaves its report', { ...needs('googletest'), ...SLOW }, async () => {
  const files = { 't.cc': '#include <gtest/gtest.h>\nTEST(A, First) {}' };
  const build = 'c++ t.cc -lgtest_main -lgtest -pthread -ot';
  const { printed } = await afterOneBatch(files, ['./t', '--gtest_output=xml:out/'], 'cat out/t.xml', build);
  expect(printed).toContain('<testcase name="First"');
});
