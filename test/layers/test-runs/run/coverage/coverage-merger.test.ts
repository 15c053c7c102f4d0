import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeEvent } from '../../../../../layers/test-runs/cli/describe-run.ts';
import { CoverageMerger } from '../../../../../layers/test-runs/run/coverage/coverage-merger.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const lcov = (records: string): string => `${records} end_of_record `.replaceAll(' ', '\n');

/** Adds the files at the same time, from workers in `/w0`, `/w1` and so on. */
async function merge(...files: readonly string[]) {
  const merger = new CoverageMerger();
  const folders = await Promise.all(files.map((coverage) => projectFolder({ coverage, 'junit.xml': '<testsuite/>' })));
  await Promise.all(
    folders.map(({ path }, at) => merger.add({ exitCode: 0, output: '', folder: path, root: `/w${at}` })),
  );
  const { path } = await projectFolder({});
  const notes = (await merger.write(path)).map((event) => describeEvent(event).replaceAll(`${path}/`, ''));
  return { merger, path, notes, read: (name: string): string => readFileSync(join(path, name), 'utf8') };
}

it('adds up the lines, functions and branches of LCOV', async () => {
  const { notes, read } = await merge(
    lcov('TN: SF:/w0/src/a.c FN:1,f<a,b> FNDA:1,f<a,b> BRDA:1,0,0,1 BRDA:1,0,1,- DA:1,1,sum DA:2,0 DA:10,0'),
    lcov('SF:./src/a.c FN:1,9,f<a,b> FNDA:2,f<a,b> BRDA:1,0,0,0 BRDA:1,0,1,2 DA:1,2 DA:2,2').replaceAll('\n', '\r\n'),
    lcov('SF:/w2/src/a.c FNL:0,1,9 FNA:0,4,f<a,b>'),
  );
  expect(read('lcov.info')).toBe(
    lcov(
      'SF:src/a.c FN:1,f<a,b> FNDA:7,f<a,b> FNF:1 FNH:1 BRDA:1,0,0,1 BRDA:1,0,1,2 BRF:2 BRH:2 DA:1,3 DA:2,2 DA:10,0 LF:3 LH:2',
    ),
  );
  expect(read('cobertura.xml')).toContain('filename="src/a.c" line-rate="0.6667" branch-rate="1.0000"');
  expect(read('cobertura.xml')).toContain('<line number="1" hits="3" branch="true" condition-coverage="100% (2/2)">');
  expect(notes[0]).toBe('coverage: 66.6% of 3 lines, in lcov.info and cobertura.xml');
});

const INEXACT = expect.stringMatching(/^the merged branch coverage may differ .* of a$/);
const counted = (taken: number): string =>
  `<coverage><class filename="a"><line number="1" hits="1" condition-coverage="(${taken}/2)"/></class></coverage>`;

it.each([
  ['the same branches', lcov('SF:a BRDA:1,0,0,1 DA:1,1'), lcov('SF:a BRDA:1,0,0,0 DA:1,1'), []],
  ['other branches', lcov('SF:a BRDA:1,0,0,1 DA:1,1'), lcov('SF:a BRDA:2,0,0,0 DA:1,1'), [INEXACT]],
  ['counts that cannot overlap', counted(1), counted(0), []],
  ['counts that may overlap', counted(1), counted(1), [INEXACT]],
])('says whether it can merge %s', async (_, first, second, notices) => {
  expect((await merge(first, second)).notes.slice(1)).toEqual(notices);
});

it('prefers what a tool has merged itself, for the files that it names', async () => {
  const { merger, path, read } = await merge(
    lcov('SF:a BRDA:1,0,0,0 DA:1,1'),
    lcov('SF:a DA:1,1'),
    lcov('SF:b DA:1,0'),
  );
  const merged = await projectFolder({ coverage: lcov('SF:/w9/a DA:1,7') });
  await merger.replace({ exitCode: 0, output: '', folder: merged.path, root: '/w9' });
  expect(await merger.write(path)).toMatchObject([{ kind: 'coverageWritten' }, { text: INEXACT }]);
  expect(read('lcov.info')).toBe(lcov('SF:a DA:1,7 LF:1 LH:1') + lcov('SF:b DA:1,0 LF:1 LH:0'));
});

it('keeps paths outside of the project', async () => {
  expect((await merge(lcov('SF:/w01/a.c DA:1,1'))).read('lcov.info')).toContain('SF:/w01/a.c\n');
});

it('counts no line or branch of Cobertura twice', async () => {
  const lines = '<lines><line number="1" hits="2" condition-coverage="50% (1/2)"/></lines>';
  const xml = (root: string): string => `<coverage><sources><source>${root}/src</source></sources>
    <class filename="a.py"><methods><method>${lines}</method></methods>${lines}</class></coverage>`;
  const { read } = await merge(xml('/w0'), xml('/w1'));
  expect(read('lcov.info')).toBe(lcov('SF:src/a.py BRDA:1,0,0,1 BRDA:1,0,1,0 BRF:2 BRH:1 DA:1,4 LF:1 LH:1'));
});

it('merges JaCoCo XML', async () => {
  const xml = (lines: string): string => `<!DOCTYPE report PUBLIC "-//JACOCO//DTD Report 1.1//EN" "report.dtd">
    <report><package name="org/a"><sourcefile name="A.java">${lines}</sourcefile></package></report>`;
  const { read } = await merge(
    xml('<line nr="1" ci="5" cb="1" mb="1"/><line nr="2" ci="0"/>'),
    xml('<line nr="1" ci="0" cb="0" mb="2"/><line nr="2" ci="3"/>'),
  );
  expect(read('lcov.info')).toBe(lcov('SF:org/a/A.java BRDA:1,0,0,1 BRDA:1,0,1,0 BRF:2 BRH:1 DA:1,1 DA:2,1 LF:2 LH:2'));
});

it.each([
  ['set', 1],
  ['atomic', 2],
])('merges profiles of Go in the mode %s', async (mode, sum) => {
  const profile = (hits: number): string => `mode: ${mode}\nm/a.go:1.2,3.4 3 ${hits}\nm/a.go:5.2,6.4 1 0\n`;
  const { notes, read } = await merge(profile(1), profile(0), profile(1));
  expect(read('coverage.out')).toBe(profile(sum));
  expect(notes).toEqual(['coverage: 75.0% of 4 statements, in coverage.out']);
});

it.each([
  ['SF:a\nDA:1,1\n', 'it is truncated'],
  [lcov('SF:a DA:1,1 DA:2,x'), 'a count is missing or is not a number'],
  ['<coverage><class filename="a"><line number="1" hits="1"/>', 'it is truncated'],
  ['<coverage generated="1"/>', 'it is neither Cobertura nor JaCoCo XML'],
  ['mode: set\na.go:1.2,3.4 3 1\na.go:5.', 'a line is incomplete'],
  ['{}', 'it is not LCOV, Cobertura, JaCoCo XML or a Go coverage profile'],
])('leaves out all of %j', async (file, why) => {
  expect((await merge(file, lcov('SF:a DA:1,0'))).notes).toEqual([
    'coverage: 0.0% of 1 line, in lcov.info and cobertura.xml',
    `the coverage omits 1 file that could not be read (coverage: ${why})`,
  ]);
});

it('writes nothing without coverage', async () => {
  const { notes, path } = await merge('');
  expect(notes).toEqual([]);
  expect(readdirSync(path)).toEqual([]);
});

it('returns an event if it cannot write', async () => {
  const { merger, path } = await merge(lcov('SF:a DA:1,0'));
  expect(await merger.write(join(path, 'missing'))).toEqual([
    { kind: 'coverageFailed', reason: expect.stringContaining('ENOENT') },
  ]);
});

it('reports a folder that cannot be read, but not one that is missing', async () => {
  const { path } = await projectFolder({ file: '' });
  const merger = new CoverageMerger();
  for (const name of ['missing', 'file'])
    await merger.add({ exitCode: 0, output: '', folder: join(path, name), root: '/w0' });
  const problems = [expect.stringContaining('ENOTDIR')];
  expect(await merger.write(path)).toEqual([{ kind: 'coverageIncomplete', problems }]);
});
