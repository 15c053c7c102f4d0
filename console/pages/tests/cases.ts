import type { TestCaseView } from '../../../src/api/views/generated-layer-types.ts';

// oxlint-disable-next-line no-control-regex -- Terminal codes begin with the escape character.
const TERMINAL_CODES = /\u001B\[[\d;]*[A-Za-z]/g;

export function withoutTerminalCodes(text: string): string {
  return text.replaceAll(TERMINAL_CODES, '');
}

/** Returns the first line of the message of a case's last failed attempt. */
export function failureSummary({ attempts }: TestCaseView): string {
  const { message = '' } = attempts.findLast(({ status }) => status === 'failed') ?? {};
  return withoutTerminalCodes(message).trim().split('\n')[0] ?? '';
}

/** Returns the name `SUITE#NAME`, by which the API finds a case. */
export function qualifiedName({ suite, name }: TestCaseView): string {
  return suite === '' ? name : `${suite}#${name}`;
}

export function longestAttemptMs({ attempts }: TestCaseView): number {
  return attempts.reduce((longest, { ms }) => Math.max(longest, ms), 0);
}

/** Returns the slowest cases, slowest first, in the order that `select=slowest` gives each page. */
export function slowestCases(cases: readonly TestCaseView[], limit: number): readonly TestCaseView[] {
  return cases.toSorted((a, b) => longestAttemptMs(b) - longestAttemptMs(a)).slice(0, limit);
}
