import { stripVTControlCharacters } from 'node:util';
import type { CaseResult, TestResult } from '../../../../../src/testing/test.ts';
import { clipOutput } from '../../results/describe-case.ts';
import { appendLine, summaryOf } from '../common/transcript.ts';

/** The exit code of libtest if tests have failed. */
const FAILED = 101;
/** The exit code of a program that a signal has ended is this number plus that of the signal. */
const SIGNALLED = 128;
const MODE = / - (?:should panic|compile fail|compile)$/;
const SECTION = /^---- (?<name>.+?)(?: stdout)? ----$/;
const SUMMARY = /^test result: .*finished in (?<seconds>[\d.]+)s/;
/** The lines that may explain a failure, with the best one first. */
const REASONS = [
  /^(?:note: test did not panic|note: panic did not contain|Test compiled successfully|Test executable succeeded).*/m,
  /^thread '[^\n]{0,1000} panicked at [^\n]*:\n(.+)/m,
  /^(?:[Ee]rror|fatal runtime error)\b.*/m,
];

interface Case {
  readonly name: string;
  /** The status, or null if none has followed the name. */
  status: CaseResult['status'] | null;
  output: string;
  /** The text of the test's attribute `ignore`. */
  readonly skipReason: string | undefined;
}

interface Output {
  readonly started: Case[];
  /** The latest case with each name. */
  readonly cases: Map<string, Case>;
  /** Everything that the program has printed. */
  readonly all: { output: string };
  /** The time in the summaries, or null if the program has printed no summary. */
  ms: number | null;
}

/**
 * Reads the result of a program that has ended from its text output, since stable Rust has no other format for results.
 * A program with `harness = false` may print anything, and is then one case.
 */
export async function readLibtestOutput(
  suite: string,
  lines: AsyncIterable<string>,
  exitCode: number,
): Promise<TestResult> {
  const { started: found, all, ms } = await scan(lines);
  const cases = found.map(({ name, status, output, skipReason }): CaseResult => {
    if (status === 'skipped') return { suite, name, status, ms: 0, ...(skipReason && { message: skipReason }) };
    if (exitCode === 0 || status === 'passed') return { suite, name, status: 'passed', ms: 0 };
    return { suite, name, ...failure(output || all.output, exitCode) };
  });
  const whole = { suite, name: suite };
  if (exitCode !== 0 && !cases.some(({ status }) => status === 'failed'))
    cases.push({ ...whole, ...failure(all.output, exitCode), ...(found.length > 0 && { outside: true }) });
  // A crash has kept other tests from running, so the quarantine of a failed one does not excuse it.
  else if (exitCode !== 0 && (ms === null || exitCode > SIGNALLED))
    cases.push({ ...whole, ...failure(all.output, exitCode), outside: true, isSummary: true });
  else if (ms === null && found.length === 0) cases.push({ ...whole, status: 'passed', ms: 0 });
  return { ms: ms ?? 0, cases };
}

/** Returns the cases in the output of a whole `cargo test`. Cases of different programs may have equal names. */
export async function readCargoText(lines: AsyncIterable<string>): Promise<readonly CaseResult[]> {
  const { started, ms } = await scan(lines);
  return (ms === null ? [] : started).map(({ name, status, output, skipReason }) => ({
    suite: 'cargo test',
    name,
    ...(skipReason && { message: skipReason }),
    ...(status === 'passed' || status === 'skipped' ? { status, ms: 0 } : failure(output, FAILED)),
  }));
}

/** Returns the line that explains the failure of a test, which is usually the message of its panic. */
export function panicIn(output: string): string | undefined {
  const [line, detail] = REASONS.map((reason) => reason.exec(output)).find((match) => match !== null) ?? [];
  return line && summaryOf(detail ?? line);
}

function failure(output: string, exitCode: number): Omit<CaseResult, 'suite' | 'name'> {
  const message = panicIn(output) ?? `the test program ended with exit code ${exitCode}`;
  return { status: 'failed', ms: 0, message, output: clipOutput(output) };
}

/**
 * Parses the output of test programs. Tests and their children may print between a name and its status, so the list of
 * failures at the end decides.
 */
async function scan(lines: AsyncIterable<string>): Promise<Output> {
  const read: Output = { started: [], cases: new Map(), all: { output: '' }, ms: null };
  let section: Case | undefined = undefined;
  let listed: Case[] | null = null;
  let unsettled: Case[] = [];
  for await (const raw of lines) {
    const line = stripVTControlCharacters(raw);
    appendLine(read.all, line);
    const seconds = SUMMARY.exec(line)?.groups?.['seconds'];
    const heading = read.cases.get(SECTION.exec(line)?.groups?.['name'] ?? '');
    // A test's captured output may contain the summary of another test program, so inside such a section a summary
    // counts only after a list of failures.
    const isEnd = seconds !== undefined && (section === undefined || (listed?.length ?? 0) > 0);
    if (isEnd) {
      const isListed = listed !== null || line.startsWith('test result: ok');
      for (const one of unsettled)
        if (one.status === null || (isListed && one.status === 'failed')) one.status = 'passed';
      for (const one of listed ?? []) one.status = 'failed';
      read.ms = (read.ms ?? 0) + (Math.round(Number(seconds) * 1000) || 0);
      section = undefined;
      listed = null;
      unsettled = [];
    } else if (line === 'failures:') listed = [];
    else if (heading !== undefined) {
      section = heading.status === 'passed' ? undefined : heading;
      listed = null;
    } else if (listed !== null && read.cases.has(line.slice(4))) listed.push(read.cases.get(line.slice(4)) as Case);
    else if (section !== undefined) appendLine(section, line);
    else unsettled.push(...startCase(read, line));
  }
  return read;
}

function startCase({ started, cases }: Output, line: string): readonly Case[] {
  const end = line.indexOf(' ... ');
  const start = end === -1 ? -1 : line.indexOf('test ');
  if (start === -1 || start + 'test '.length >= end) return [];
  const name = line.slice(start + 'test '.length, end).trimEnd();
  // Other text that looks similar has spaces, which only the names of doctests contain.
  if (start > 0 && name.replace(MODE, '').includes(' ')) return [];
  const [word, skipReason] = /^(?:ok$|FAILED$|ignored\b(?:, (.+))?)/.exec(line.slice(end + ' ... '.length)) ?? [];
  const added: Case = { name: name.replace(MODE, ''), status: statusOf(word), output: '', skipReason };
  cases.set(added.name, added);
  started.push(added);
  return [added];
}

function statusOf(word: string | undefined): Case['status'] {
  if (word === undefined) return null;
  if (word === 'ok') return 'passed';
  return word === 'FAILED' ? 'failed' : 'skipped';
}
