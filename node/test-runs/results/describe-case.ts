import { stripVTControlCharacters } from 'node:util';
import type { Attempt, CaseReport, Verdict } from '../../../src/testing/report.ts';
import { qualifiedName } from '../../../src/testing/test.ts';

export const NOT_RUN_MESSAGE = 'not run: the run ended before this test had a result';

/** Those that need attention come first. */
export const VERDICT_WORDS: Readonly<Record<Verdict, string>> = {
  failed: 'failed',
  notRun: 'not run',
  flaky: 'flaky',
  quarantined: 'quarantined',
  passed: 'passed',
  skipped: 'skipped',
};

export function withPool(name: string, pool: string): string {
  return pool === '' ? name : `${name} [${pool}]`;
}

/** Unique in a run. */
export function titleOf(one: Pick<CaseReport, 'suite' | 'name' | 'pool'>): string {
  return withPool(qualifiedName(one), one.pool);
}

/** The attempt that stands for the case where a format has room for one: the first that agrees with the verdict. */
export function decidingAttempt({ verdict, attempts }: CaseReport): Attempt | undefined {
  const wanted = verdict === 'failed' || verdict === 'quarantined' ? 'failed' : 'passed';
  return attempts.find(({ status }) => status === wanted) ?? attempts[0];
}

export function durationOf(one: CaseReport): number {
  return decidingAttempt(one)?.ms ?? 0;
}

export function failuresOf({ attempts }: CaseReport): readonly Attempt[] {
  return attempts.filter(({ status }) => status === 'failed');
}

/** Both are without the colours of a terminal. `details` includes the message, because GitLab shows only them. */
export function textOf(attempt: Pick<Attempt, 'message' | 'output'> | undefined): {
  readonly message: string;
  readonly details: string;
} {
  const message = stripVTControlCharacters(attempt?.message ?? '');
  const output = stripVTControlCharacters(attempt?.output ?? '');
  return { message, details: output.includes(message) ? output : `${message}\n${output}`.trimEnd() };
}
