import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type JunitFile, readJunit } from '../../../../../layers/test-runs/run/results/read-junit.ts';
import { readXml } from '../../../../../layers/test-runs/run/results/read-xml.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const suite = (content: string): string => `<testsuite name="s">${content}</testsuite>`;
const fileWith = async (xml: string | Uint8Array): Promise<string> =>
  join((await projectFolder({ 'r.xml': xml })).path, 'r.xml');
const read = async (xml: string | Uint8Array): Promise<JunitFile> => readJunit(await fileWith(xml));

it('reads the cases of nested suites', async () => {
  const xml = `
    <?xml version="1.0"?><testsuites><testsuite name="outer" timestamp="2026-03-01T10:00:00+01:00">
      <properties><property name="a" value="b"/></properties>
      <testsuite name="inner" file="a.py"><testcase name="a&#10;&quot;" time="0.25"/></testsuite>
      <testcase classname="K" name="b"><error message="no">trace</error><system-err><![CDATA[<log>]]></system-err></testcase>
      <testcase name="c"><skipped>later</skipped></testcase>
      <testcase name="d" status="notrun"/>
      <system-out>of all</system-out>
    </testsuite></testsuites>`;
  expect(await read(xml)).toEqual({
    at: Date.UTC(2026, 2, 1, 9),
    problem: null,
    cases: [
      { suite: 'inner', name: 'a\n"', file: 'a.py', status: 'passed', ms: 250 },
      { suite: 'K', name: 'b', status: 'failed', ms: 0, message: 'no', output: 'trace\n<log>\nof all' },
      { suite: 'outer', name: 'c', status: 'skipped', ms: 0, message: 'later' },
      { suite: 'outer', name: 'd', status: 'skipped', ms: 0 },
    ],
  });
});

it.each(Object.entries({ '1,234.5': 1_234_500, '1.234,5': 1_234_500, '0,012': 12, '2e-3': 2, '-1': 0, NaN: 0 }))(
  'reads the time %s',
  async (time, ms) => {
    expect((await read(suite(`<testcase time="${time}"/>`))).cases).toMatchObject([{ ms }]);
  },
);

it('returns the error of a whole suite as a case', async () => {
  expect((await read(suite('<error message="no class">trace</error><testcase name="a"/>'))).cases).toEqual([
    { suite: 's', name: 'a', status: 'passed', ms: 0 },
    { suite: 's', name: 's', status: 'failed', ms: 0, message: 'no class', output: 'trace', outside: true },
  ]);
});

it.each(['0001-01-01T00:00:00Z', '1970-01-01T00:00:00', '0', '01.12.2026 10:00:00', '1/12/2026'])(
  'ignores the timestamp %s',
  async (timestamp) => {
    expect(await read(`<testsuite timestamp="${timestamp}"/>`)).toEqual({ cases: [], problem: null });
  },
);

it('returns the reruns of Surefire with their own output', async () => {
  const rerun = '<flakyError type="E"> <stackTrace>trace</stackTrace> <system-out>log</system-out> </flakyError>';
  const { cases } = await read(suite(`<testcase>${rerun}<system-out>fine</system-out></testcase>`));
  expect(cases).toMatchObject([
    { status: 'passed', earlier: [{ status: 'failed', message: 'E', output: 'trace\nlog' }] },
  ]);
});

const declared = (encoding: string): string =>
  `<?xml version="1.0" encoding="${encoding}"?>${suite('<testcase name="süß"/>')}`;

it.each(
  Object.entries({
    'UTF-8 with a byte order mark': `\ufeff${declared('UTF-8')}`,
    'UTF-8 that is declared as UTF-16': declared('utf-16'),
    'UTF-16LE': Buffer.from(`\ufeff${declared('UTF-16')}`, 'utf16le'),
    'UTF-16BE': Buffer.from(declared('UTF-16'), 'utf16le').swap16(),
    'Latin-1': Buffer.from(declared('ISO-8859-1'), 'latin1'),
    'an unknown encoding': declared('other'),
  }),
)('reads %s', async (_, xml) => {
  expect(await read(xml)).toMatchObject({ cases: [{ name: 'süß' }], problem: null });
});

it('accepts control characters and invalid bytes, and expands no entities', async () => {
  const xml = `<!DOCTYPE a [<!ENTITY e "x">]>${suite('<testcase><failure>\0\x1b\xff &#0; &e; a & b</failure></testcase>')}`;
  expect(await read(Buffer.from(xml, 'latin1'))).toMatchObject({
    cases: [{ output: '\0\x1b\ufffd &#0; &e; a & b' }],
    problem: null,
  });
});

it.each([
  ['<testsuite><testcase/><testcase><failure>cut', 1, 'it is truncated'],
  ['<testsuite><testcase/>\n<testcase></testsuite>', 1, 'line 2 is not valid XML (Unexpected close tag)'],
  ['', 0, 'it is empty'],
  ['<html/>', 0, '<html> is not the root of JUnit XML'],
])('returns the complete cases of %j', async (xml, count, why) => {
  const { cases, problem } = await read(xml);
  expect(cases.length).toEqual(count);
  expect(problem).toBe(`r.xml cannot be read: ${why}`);
});

it('reports a missing file', async () => {
  expect(await readJunit(`${await fileWith('')}2`)).toEqual({ cases: [], problem: 'r.xml2 does not exist' });
});

it.each([
  ['', ''],
  ['<![CDATA[', ']]>'],
])('reads long output in pieces, between %j and %j', async (start, end) => {
  const long = `first${'x'.repeat(1_000_000)}last`;
  const file = await fileWith(
    suite(`<testcase><failure message="${long}"/><system-out>${start}${long}${end}</system-out></testcase>`),
  );
  const [one] = (await readJunit(file)).cases;
  expect(one?.output).toMatch(/^firstx+\n.*\nx+last$/);
  expect(one?.output?.length).toEqual(LIMITS.testOutputLength);
  expect(one?.message?.length).toBe(2000);
  const lengths: number[] = [];
  await readXml(file, { open: () => undefined, text: ({ length }) => lengths.push(length) });
  expect(Math.max(...lengths)).toBeLessThan(long.length / 2);
});
