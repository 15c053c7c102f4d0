import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { Rejection } from '../../../../../src/base/errors.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import {
  type Framework,
  type FrameworkRequest,
  isSplitRequested,
  type Observer,
  type TestStep,
  type TestStepResult,
} from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withLogFiles, readExitCode, readStepLines } from '../common/step-files.ts';
import { joinResults, withDetails } from '../common/transcript.ts';
import { cargoPrelude, updatesSnapshots } from './cargo.ts';
import { readCargoText, readLibtestOutput } from './libtest-output.ts';

const ONE_THREAD = /(?:--test-threads|RUST_TEST_THREADS)[ =]1\b/;
const SERIAL_NOTICE = 'the tests run on one worker, because they are limited to one thread; --workers N divides them';
const SELECT_PROGRAM = shellCode(readFileSync(new URL('./select-program.sh', import.meta.url), 'utf8'));
/** The script that Cargo starts before each test program and instead of rustdoc. It runs only selected programs. */
const SELECT = `${SELECT_PROGRAM}\n${withLogFiles('"$@"', '${_line%%:*}')}`;
const RUSTDOC = shellCode(readFileSync(new URL('./rustdoc.sh', import.meta.url), 'utf8'));
const ADDED = `--config "target.'cfg(all())'.runner = ['sh', '$QUORATE_TEST_IN/select']"`;

/** The flags that a batch replaces with its own values. None of them affects the result of a test. */
const REPLACED = {
  cargo: /^(?:-q|--quiet|-v+|--verbose|--no-fail-fast|--(?:color|message-format|target-dir)(?:=.*)?)$/,
  harness: /^(?:-q|--quiet|--format(?:=.*)?)$/,
};
/** Matches output flags that some versions of Cargo reject. A command with such a flag runs whole. */
const MAY_BE_REFUSED = new RegExp(
  [
    / --format[ =](?!(?:pretty|terse) )/,
    / --color[ =](?!(?:auto|always|never) )/,
    / --message-format[ =](?!(?:human|short|json) )/,
    /^(?=(?:(?! -- ).)* (?:-q|--quiet) )(?=(?:(?! -- ).)* (?:-v+|--verbose) )/,
  ]
    .map(({ source }) => source)
    .join('|'),
);
const WITH_VALUE = /^--(?:color|message-format|target-dir|format)$/;
const ANNOUNCED = /^ +(?:Running (?:unittests )?(?<source>[^`(]+) \(|Doc-tests )/;
const DOCTESTS = 'doctests';

/** A test binary, or the doctests of a library. */
interface Program {
  readonly key: string;
  readonly packageName: string;
  /** The program's main file, or `DOCTESTS`. */
  readonly source: string;
}

export async function detectCargoTest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, split } = request;
  if (name !== 'cargo' && basename(command[0] ?? '') !== 'cargo') return null;
  const verb = command.findIndex(
    (word, at) => at > 0 && !/^[-+]/.test(word) && !WITH_VALUE.test(command[at - 1] ?? ''),
  );
  if (!['test', 't'].includes(command[verb] ?? '')) return null;
  const observer: Observer = {
    step: (whole) => ({ script: `${cargoPrelude(request)}\n${shellWords(whole)}` }),
    readCases: (result) => readCargoText(readStepLines(result, 'command.log')),
  };
  const flag = command.find((word) => /^(?:--no-run|-h|--help|--list)$/.test(word));
  if (flag !== undefined) throw new NotDivided(`${flag} runs no tests`, observer);
  if (MAY_BE_REFUSED.test(`${command.join(' ')} `))
    throw new NotDivided('Cargo may refuse its flags for the output', observer);
  const stopsEarly = request.runsAll === true && !command.includes('--no-fail-fast');
  const select = (tests: readonly Test[], words = command): TestStep => ({
    script: `${cargoPrelude(request)}\nquorate_use_selection\n${withLogFiles(cargoCommand(words, stopsEarly), 'cargo')}`,
    files: {
      select: SELECT,
      rustdoc: `#!/bin/sh\n${RUSTDOC}`,
      selected: asLines(tests.map(({ id }) => programs.get(id)?.key ?? '')),
      ...Object.fromEntries(
        tests.flatMap(({ omits }, at) => (omits?.length ? [[`omits.${at + 1}`, asLines(omits)]] : [])),
      ),
    },
  });
  const settings = `${command.join(' ')} RUST_TEST_THREADS=${request.env?.['RUST_TEST_THREADS'] ?? ''}`;
  const isSerial = ONE_THREAD.test(settings) && request.hasConsent !== true && !isSplitRequested(request);
  let programs: ReadonlyMap<string, Program> = new Map();
  return {
    name: 'cargo',
    // The estimate is high, because each further worker has to compile the project.
    startupMs: 10_000,
    usesCache: true,
    ownBuildFolder: 'target',
    ...((await updatesSnapshots(request)) && { updatesFiles: true }),
    ...(split === 'test' &&
      isSplitRequested(request) && {
        notices: ['--split test does not divide the binaries of cargo test; use cargo nextest'],
      }),
    // A `runner` of the user's takes the place of ours, and must not run the tests during the listing.
    list: select([], [...command, ...(command.includes('--') ? [] : ['--']), '--list']),
    configured: () => ({ allowsEmpty: true, ...(isSerial && programs.size > 1 && { notices: [SERIAL_NOTICE] }) }),
    async readList(result) {
      if (/^error: (?:could not compile|failed to)/m.test(result.output) && result.exitCode !== 0)
        throw new Rejection('invalidRequest', `compiling failed with exit code ${result.exitCode}`);
      const found = result.exitCode === 0 ? await programsIn(readStepLines(result, 'cargo.log')) : null;
      if (found === null) throw new NotDivided('Cargo does not list its programs, as with a `runner`', observer);
      programs = found;
      const unit = isSerial && { unit: 'all programs' };
      return Array.from(programs.keys(), (id) => ({ id, suite: id, name: null, group: id, ...unit }));
    },
    run: (tests) => select(tests),
    async readResults(tests, result) {
      const parts = await Array.fromAsync(tests, (test, at) => readProgram(test, String(at + 1), result));
      // Each program is judged by its own exit code.
      return withDetails({ ...joinResults(parts), mayHideError: 'inUnit' }, (one, id) =>
        detailsOf(one, programs.get(id)),
      );
    },
  };
}

function asLines(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`;
}

function cargoCommand(command: readonly string[], stopsEarly: boolean): string {
  const end = command.includes('--') ? command.indexOf('--') : command.length;
  const without = (words: readonly string[], flag: RegExp): string => {
    const isValue = (before = ''): boolean => flag.test(before) && WITH_VALUE.test(before);
    return shellWords(words.filter((word, at) => !flag.test(word) && !isValue(words[at - 1])));
  };
  const added = stopsEarly ? ADDED : `--no-fail-fast ${ADDED}`;
  return `${without(command.slice(0, end), REPLACED.cargo)} ${added} ${without(command.slice(end), REPLACED.harness)}`;
}

/**
 * Returns the programs by their ids, or null if another runner has started them. Cargo announces each program, and then
 * `SELECT` prints its key.
 */
async function programsIn(lines: AsyncIterable<string>): Promise<ReadonlyMap<string, Program> | null> {
  const programs = new Map<string, Program>();
  const sources: string[] = [];
  for await (const line of lines) {
    const announced = ANNOUNCED.exec(line);
    if (announced !== null) sources.push(announced.groups?.['source'] ?? DOCTESTS);
    const [, key = '', packageName] = /^quorate-program ((\S+) .+)$/.exec(line) ?? [];
    if (packageName === undefined) continue;
    const source = sources.at(-1) ?? '';
    const id = `${packageName} ${source}`;
    programs.set(programs.has(id) ? `${id} (${programs.size})` : id, { key, packageName, source });
  }
  return sources.length === programs.size ? programs : null;
}

async function readProgram({ id, suite }: Test, name: string, result: TestStepResult): Promise<BatchResults> {
  const exitCode = await readExitCode(result, name);
  const lines = readStepLines(result, `${name}.log`);
  // A failed doctest cannot hide another error, because each doctest has a process of its own.
  const mayHideError = exitCode !== 0 && !id.endsWith(` ${DOCTESTS}`) && 'inUnit';
  if (exitCode !== null)
    return { results: new Map([[id, { ...(await readLibtestOutput(suite, lines, exitCode)), mayHideError }]]) };
  const { done } = await lines.next();
  await lines.return();
  return { results: new Map(), ...(!done && { unfinished: { test: id } }) };
}

function detailsOf({ suite, name, status }: CaseResult, program: Program | undefined): Partial<CaseResult> {
  if (program === undefined) return {};
  const { packageName, source } = program;
  const file = source === DOCTESTS ? name.replace(/ - .*/s, '') : source;
  if (status !== 'failed') return { file };
  // rustdoc splits its filter at spaces, so a doctest is selected by its item or its file, not by its full name.
  const filter = source === DOCTESTS ? [/ - ([^\s(]+) /.exec(name)?.[1] ?? file] : ['--exact', name];
  return {
    file,
    ...(source !== DOCTESTS && name !== suite && { pattern: name }),
    selector: ['-p', packageName, ...targetFlagsOf(source), ...(name === suite ? [] : ['--', ...filter])],
  };
}

function targetFlagsOf(source: string): readonly string[] {
  const [, kind, target] = /^(test|example|bench)e?s\/([^/]+?)(?:\.rs|\/main\.rs)$/.exec(source) ?? [];
  if (target !== undefined) return [`--${kind}`, target];
  return [{ [DOCTESTS]: '--doc', 'src/lib.rs': '--lib' }[source] ?? '--tests'];
}
