import { inspect } from 'node:util';
import { Parser, type Result } from 'tap-parser';
import { stringify } from 'yaml';
import { z } from 'zod';
import type { CaseResult } from '../../../../../src/testing/test.ts';
import { clipOutput } from '../../results/describe-case.ts';
import { isFailed } from '../common/plugin-events.ts';

/**
 * A line that identifies the output as TAP. A failure counts even without a plan, which a program that ends early may
 * never print.
 */
const TAP_LINE = /^(TAP version \d+$|1\.\.\d+($| +#)|( {4})*(not ok($| )|Bail out!))/;
const VERSION_LINE = /^TAP version \d+$/;
/** A line that begins the next document without a version line, provided that the previous document is complete. */
const FIRST_LINE = /^(?:1\.\.\d|(?:not )?ok 1\b)/;

export interface ReportedCases {
  readonly cases: readonly CaseResult[];
  /** Why the report is incomplete, or null if it is complete. */
  readonly problem: string | null;
}

/** The text between the name of a subtest and that of its parent. */
export const TAP_SEPARATOR = ' > ';

/** What node:test, node-tap and tape write below a test point. Each field may have any other type too. */
const Diagnostics = z.record(z.string(), z.unknown()).catch({});

/**
 * Reads the Test Anything Protocol with its subtests, even if several documents follow each other. Returns null if the
 * lines have another format.
 */
export async function readTap(lines: AsyncIterable<string>): Promise<ReportedCases | null> {
  const documents: Level[] = [];
  let current = new Level(new Parser());
  let isTap = false;
  const endDocument = (): void => {
    current.parser.end();
    if (isTap) documents.push(current);
    current = new Level(new Parser());
    isTap = false;
  };
  for await (const line of lines) {
    if (isTap && (VERSION_LINE.test(line) || (FIRST_LINE.test(line) && current.problem() === null))) endDocument();
    isTap ||= TAP_LINE.test(line);
    current.parser.write(`${line}\n`);
  }
  endDocument();
  if (documents.length === 0) return null;
  const problem = documents.map((one) => one.problem()).find((one) => one !== null) ?? null;
  return { cases: documents.flatMap((one) => one.allCases()), problem };
}

/** A document, or the subtests of one test point. */
class Level {
  readonly parser: Parser;
  readonly #cases: CaseResult[] = [];
  #points = 0;
  #isOfNode = false;
  /** Whether this level has a failure, including one that a directive of its parent excuses. */
  #hasFailure = false;
  /** The subtests of the next point. */
  #child: Level | null = null;

  constructor(parser: Parser) {
    this.parser = parser;
    parser.on('child', (child: Parser) => {
      this.#adopt(this.#takeSubtests(null));
      this.#child = new Level(child);
    });
    // `duration_ms` identifies node:test. The raw lines are searched, because the parser drops it from the diagnostics.
    parser.on('line', (line: string) => (this.#isOfNode ||= line.startsWith('  duration_ms: ')));
    parser.on('assert', (point: Result) => {
      this.#points += 1;
      this.#add(point);
    });
  }

  /** Returns the cases, including the subtests of a test point that never came. */
  allCases(): readonly CaseResult[] {
    this.#adopt(this.#takeSubtests(null));
    return this.#cases;
  }

  /** Returns why this level is incomplete or invalid, or null if it is neither. */
  problem(): string | null {
    const { bailedOut, planStart, planEnd, ok } = this.parser;
    if (bailedOut) return bailedOut === true ? 'it bailed out' : `it bailed out: ${bailedOut}`;
    if (planEnd - planStart + 1 !== this.#points || planStart < 0) return 'the TAP output does not match its plan';
    return ok || this.#hasFailure ? null : 'the TAP output has errors';
  }

  #add(point: Result): void {
    const own = caseOf(point);
    const problem = this.#child?.problem() ?? null;
    const subtests = this.#takeSubtests(own.name);
    this.#hasFailure ||= isFailed(own) || problem !== null || subtests.some(isFailed);
    const excuse = (one: CaseResult): CaseResult =>
      own.status === 'skipped' && isFailed(one) ? { ...one, status: 'skipped' } : one;
    this.#adopt(subtests.map(excuse));
    // node:test counts a test that has subtests as a case. For other tools, such a test is only a group.
    const { type, failureType } = Diagnostics.parse(point.diag);
    const isGroup = type === 'suite' || (subtests.length > 0 && !this.#isOfNode);
    const isExplained = subtests.some(isFailed) && failureType !== 'hookFailed';
    if (problem !== null && own.status !== 'skipped') this.#cases.push({ ...own, status: 'failed', message: problem });
    else if (!isGroup) this.#cases.push(own);
    else if (isFailed(own) && !isExplained) this.#cases.push({ ...own, outside: true });
  }

  #takeSubtests(parent: string | null): readonly CaseResult[] {
    const child = this.#child;
    this.#child = null;
    const prefix = parent ?? child?.parser.name;
    return (child?.allCases() ?? []).map((one) => (prefix ? { ...one, name: prefix + TAP_SEPARATOR + one.name } : one));
  }

  #adopt(cases: readonly CaseResult[]): void {
    for (const one of cases) this.#cases.push(one);
  }
}

function caseOf({ ok, id, name, skip, todo, time, diag }: Result): CaseResult {
  const common = { suite: '', name: name || String(id), ms: time ?? 0 };
  const reason = skip || todo;
  if (reason) return { ...common, status: 'skipped', ...(reason !== true && { message: reason }) };
  if (ok) return { ...common, status: 'passed' };
  const output = diag ? { output: clipOutput(stringify(diag)) } : {};
  return { ...common, status: 'failed', message: clipOutput(reasonOf(Diagnostics.parse(diag))), ...output };
}

function reasonOf(details: Readonly<Record<string, unknown>>): string {
  const text = [details['message'], details['error']].find((one) => typeof one === 'string');
  if (text !== undefined) return text.trim().replace(/:\n+/, ': ').replace(/\n.*/s, '');
  const show = (value: unknown): string => inspect(value, { breakLength: Infinity, compact: true });
  const expected = details['expected'] ?? details['wanted'];
  const actual = details['actual'] ?? details['found'];
  return expected === undefined && actual === undefined ? 'not ok' : `expected ${show(expected)}, got ${show(actual)}`;
}
