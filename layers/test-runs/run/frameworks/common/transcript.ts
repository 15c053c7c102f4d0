import { LIMITS } from '../../../../../src/base/limits.ts';
import type { BatchResults, CaseResult, Test, TestResult } from '../../../../../src/testing/test.ts';
import { hasFailure } from '../../../../../src/testing/verdicts.ts';
import { clipOutput } from '../../results/describe-case.ts';

const MESSAGE_LENGTH = 300;

/** A case whose start a program has reported. */
export interface StartedCase {
  readonly test: Test;
  readonly name: string;
  status: CaseResult['status'] | 'running' | 'paused';
  ms: number;
  /** Whether the time of this case is a part of the time of another case. */
  isNested: boolean;
  output: string;
}

/** What one process has printed about its tests. Unlike a report file, this survives a crash. */
export class Transcript {
  /** The case to which the next lines belong. */
  current: StartedCase | null = null;
  /** Whether a hook has failed, so that failed cases are not the only reason for the exit code. */
  hasFailedOutside = false;
  readonly #tests: readonly Test[];
  readonly #cases: StartedCase[] = [];
  readonly #outside = { output: '' };

  constructor(tests: readonly Test[]) {
    this.#tests = tests;
  }

  start(test: Test, name: string): StartedCase {
    this.current = { test, name, status: 'running', ms: 0, isNested: name !== test.name, output: '' };
    this.#cases.push(this.current);
    return this.current;
  }

  end(status: CaseResult['status'], ms: number): void {
    if (this.current !== null) Object.assign(this.current, { status, ms });
    this.current = null;
  }

  print(line: string): void {
    appendLine(this.current ?? this.#outside, line);
  }

  /**
   * Returns the results so far. If the process has ended during a case, that case fails.
   * @param exitCode null if the process was stopped or is still running
   */
  conclude(exitCode: number | null): BatchResults {
    const running = this.#cases.findLast(({ status }) => status === 'running');
    const results = this.#completed();
    if (exitCode === null)
      return { results, ...(running && { unfinished: { test: running.test.id, name: running.name } }) };
    const message = `the test program ended with exit code ${exitCode}`;
    const output = clipOutput(this.#outside.output);
    if (running !== undefined && !results.has(running.test.id)) {
      const { ms, cases } = resultOf(this.#cases.filter(({ test }) => test === running.test));
      results.set(running.test.id, { ms, cases: [...cases, { ...caseOf(running, 'failed'), message }] });
    }
    if (exitCode === 0 || (!this.hasFailedOutside && results.values().some(hasFailure))) return { results };
    if (this.#cases.length > 0) return { results, error: `${this.#tests[0]?.group}: ${message}\n${output}` };
    for (const { id, suite, name } of this.#tests)
      results.set(id, { ms: 0, cases: [{ suite, name: name ?? id, status: 'failed', ms: 0, message, output }] });
    return { results };
  }

  /**
   * Returns the results of the complete tests. A test that has failed is complete even if some of its cases never
   * started.
   */
  #completed(): Map<string, TestResult> {
    const results = new Map<string, TestResult>();
    for (const [{ id }, cases] of Map.groupBy(this.#cases, ({ test }) => test)) {
      const statuses = new Set(cases.map(({ status }) => status));
      if (!statuses.has('running') && (statuses.has('failed') || !statuses.has('paused')))
        results.set(id, resultOf(cases));
    }
    return results;
  }
}

function resultOf(started: readonly StartedCase[]): TestResult {
  return {
    ms: started.reduce((sum, { ms, isNested }) => (isNested ? sum : sum + ms), 0),
    cases: started.flatMap((one) =>
      one.status === 'running' || one.status === 'paused' ? [] : caseOf(one, one.status),
    ),
  };
}

function caseOf({ test: { suite }, name, ms, output }: StartedCase, status: CaseResult['status']): CaseResult {
  if (status === 'passed' || output.trim() === '') return { suite, name, status, ms };
  return { suite, name, status, ms, message: summaryOf(output), output: clipOutput(output) };
}

/** Appends a line to an output, which is clipped whenever it has grown to twice its limit. */
export function appendLine(target: { output: string }, line: string): void {
  target.output += `${line}\n`;
  if (target.output.length > 2 * LIMITS.testOutputLength) target.output = clipOutput(target.output);
}

/** Returns the first line of an output, shortened for use as the message of a case. */
export function summaryOf(output: string): string {
  return output.trim().replace(/\n.*/s, '').slice(0, MESSAGE_LENGTH).toWellFormed();
}

/** Adds to each case what `detailsOf` returns. */
export function withDetails(
  read: BatchResults,
  detailsOf: (one: CaseResult, id: string) => Partial<CaseResult>,
): BatchResults {
  const results = read.results.entries().map(([id, { cases, ...rest }]) => {
    return [id, { ...rest, cases: cases.map((one) => ({ ...one, ...detailsOf(one, id) })) }] as const;
  });
  return { ...read, results: new Map(results) };
}

/** Combines the results of several processes of one batch. */
export function joinResults(all: readonly BatchResults[]): BatchResults {
  const errors = all.flatMap(({ error }) => error ?? []);
  const unfinished = all.find((one) => one.unfinished)?.unfinished;
  const problem = all.find((one) => one.problem)?.problem;
  return {
    results: new Map(all.flatMap(({ results }) => [...results])),
    ...(unfinished && { unfinished }),
    ...(all.some((one) => one.mayHideError) && { mayHideError: true }),
    ...(problem && { problem }),
    ...(errors.length > 0 && { error: errors.join('\n') }),
  };
}
