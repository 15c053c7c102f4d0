import { stripVTControlCharacters } from 'node:util';
import { formatCommand } from '../../../../src/api/wording/format.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Attempt, CaseReport } from '../../../../src/testing/report.ts';
import { qualifiedName } from '../../../../src/testing/test.ts';

export const NOT_RUN_MESSAGE = 'not run: the run ended before this test had a result';

const REASON_LENGTH = 200;
const UNPRINTABLE = /[\p{C}\u2028\u2029]/u;

const GAP = '\n[… output left out …]\n';

const PATHS_NAMED = 10;

/** Returns a name followed by its test pool, if it has one. */
export function withPool(name: string, pool: string): string {
  return pool === '' ? name : `${name} [${pool}]`;
}

/** Returns the title of a case, which is unique in its run. */
export function caseTitle(one: Pick<CaseReport, 'suite' | 'name' | 'pool'>): string {
  return withPool(qualifiedName(one), one.pool);
}

/**
 * Returns the attempt to show in a report format that has only one per case: the first that agrees with the verdict.
 */
export function decidingAttempt({ verdict, attempts }: CaseReport): Attempt | undefined {
  const wanted = verdict === 'failed' || verdict === 'quarantined' ? 'failed' : 'passed';
  return attempts.find(({ status }) => status === wanted) ?? attempts[0];
}

export function caseDurationMs(one: CaseReport): number {
  return decidingAttempt(one)?.ms ?? 0;
}

export function failedAttempts({ attempts }: CaseReport): readonly Attempt[] {
  return attempts.filter(({ status }) => status === 'failed');
}

/**
 * Returns the attempts that decide the verdict of a case. A case also runs again when another case of its file is
 * retried. Those extra executions are left out.
 */
export function ownAttempts({ verdict, attempts }: CaseReport): readonly Attempt[] {
  if (verdict === 'failed' || verdict === 'quarantined') return attempts;
  if (verdict === 'flaky') {
    const lastFailure = attempts.findLastIndex(({ status }) => status === 'failed');
    const recovery = attempts.findIndex(({ status }, at) => at > lastFailure && status === 'passed');
    return attempts.slice(0, Math.max(lastFailure, recovery) + 1);
  }
  return attempts.filter(({ status }) => status === verdict).slice(0, 1);
}

export interface MarkedCase extends CaseReport {
  /** The attempts, with `repeat` set on those that were not retries of this case. */
  readonly attempts: readonly (Attempt & { readonly repeat?: true })[];
}

export function withRepeatsMarked(one: CaseReport): MarkedCase {
  const own = new Set(ownAttempts(one));
  return {
    ...one,
    attempts: one.attempts.map((attempt) => (own.has(attempt) ? attempt : { ...attempt, repeat: true })),
  };
}

/** Returns one line that says why a case failed, or an empty text if it never did. */
export function failureReason(one: CaseReport): string {
  return reasonIn(failedAttempts(one)[0]);
}

/** Returns one line that says why a skipped case did not run, or an empty text if its framework gives no reason. */
export function skipReason({ attempts }: CaseReport): string {
  return reasonIn(attempts[0]);
}

function reasonIn(attempt: Attempt | undefined): string {
  const { message, details } = plainAttemptText(attempt);
  const [line = ''] = (message.trim() || details.trim()).split(/[\r\n]/, 1);
  return line.length > REASON_LENGTH ? `${line.slice(0, REASON_LENGTH).toWellFormed()}…` : line;
}

/**
 * Returns the arguments that select a case in the framework's command, quoted for a shell, or null if there are none.
 */
export function quotedSelector({ selector, test }: CaseReport): string | null {
  const words = selector ?? (test === null ? [] : [test]);
  return words.length === 0 ? null : quoteWords(words);
}

/** Quotes words for a shell, and joins them into one line. */
export function quoteWords(words: readonly string[]): string {
  return words.map((word) => (UNPRINTABLE.test(word) ? escapedWord(word) : formatCommand([word]))).join(' ');
}

/** Quotes a word as `$'…'`, with unprintable characters as bytes, because a terminal would drop or obey them. */
function escapedWord(word: string): string {
  const escape = (character: string): string => Buffer.from(character).toString('hex').replaceAll(/../g, '\\x$&');
  return `$'${Array.from(word, (one) => (UNPRINTABLE.test(one) || /['\\!]/.test(one) ? escape(one) : one)).join('')}'`;
}

/**
 * Returns the message and the details of an attempt, without the colours of a terminal. `details` includes the message,
 * because GitLab shows only the details.
 */
export function plainAttemptText(attempt: Pick<Attempt, 'message' | 'output'> | undefined): {
  readonly message: string;
  readonly details: string;
} {
  const message = stripVTControlCharacters(attempt?.message ?? '');
  const output = stripVTControlCharacters(attempt?.output ?? '');
  return { message, details: output.includes(message) ? output : `${message}\n${output}`.trimEnd() };
}

/** Removes a worker's folder from the paths of a stack trace, so that they lead to the user's files. */
export function withRelativePaths(trace: string, root: string): string {
  const frame = String.raw`(?<=^|[\s("])(file://)?${RegExp.escape(root)}/(?=\S{1,300}(:\d|", line ))`;
  return trace.replaceAll(new RegExp(frame, 'g'), '');
}

/**
 * Keeps the beginning and the end of a text that is longer than the limit. Clipping a text after each piece that is
 * appended gives the same as clipping it once.
 */
export function clipOutput(text: string, limit: number = LIMITS.testOutputLength): string {
  if (text.length <= limit) return text;
  const head = Math.floor((limit - GAP.length) / 2);
  const tail = limit - GAP.length - head;
  return `${text.slice(0, head)}${GAP}${text.slice(-tail)}`.toWellFormed();
}

/** Returns the first few names of a list in sorted order, and the number of the others, as a part of a notice. */
export function nameSome(paths: Iterable<string>): string {
  const all = [...new Set(paths)].toSorted();
  const more = all.length > PATHS_NAMED ? ` and ${all.length - PATHS_NAMED} more` : '';
  return all.slice(0, PATHS_NAMED).join(', ') + more;
}

export function lastLine(output: string): string {
  return output.trimEnd().split('\n').at(-1) ?? '';
}
