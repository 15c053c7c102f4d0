import { stripVTControlCharacters } from 'node:util';
import type { CaseResult } from '../../../../../src/testing/test.ts';

const MARKED = /^(?<indent> *)(?<mark>[✔✘✖﹣⚠▶]|- \[(?:skip|todo)\]) (?:\[(?:expected fail\]|fail\]:) )?(?<text>.*)/;
const SUFFIX = / \([\d.]{1,20}m?s\)(?: # .*)?$| (?:Error thrown in|Rejected promise returned by) test$/;
const SUMMARY = /^ {2}\d+ tests? (?:passed|failed)$|^ℹ suites (?<suites>\d+)$/;
/** mocha prints the same marks, but its plugin reports its cases. */
const SUMMARY_OF_MOCHA = /^ {2}\d+ passing \(/;

/**
 * Reads the cases that AVA and `node --test` print for people. Other tools use such marks too, so the cases count only
 * if the summary of one of these two follows.
 */
export async function readMarks(lines: AsyncIterable<string>): Promise<readonly CaseResult[]> {
  const cases: CaseResult[] = [];
  const open = new Set<string>();
  let pending: { readonly result: CaseResult; readonly isGroup: boolean }[] = [];
  let previous = '';
  for await (const raw of lines) {
    const line = stripVTControlCharacters(raw);
    const { indent, mark, text = '' } = MARKED.exec(line)?.groups ?? {};
    const name = text.replace(SUFFIX, '');
    const summary = SUMMARY.exec(line);
    // Node prints each failure again after the summary, below a line `test at`. These repetitions must not count.
    const isRepeated = previous.startsWith('test at ');
    previous = line;
    if (summary !== null) {
      // Node counts a test with subtests as a case, but not a suite, although it prints both alike.
      let suites = Number(summary.groups?.['suites'] ?? 0);
      for (const { result, isGroup } of pending) {
        if (isGroup) suites -= 1;
        if (!isGroup || suites < 0) cases.push(result);
      }
      pending = [];
    } else if (SUMMARY_OF_MOCHA.test(line)) pending = [];
    else if (mark === '▶') open.add(indent + name);
    // Linters print `⚠` and `✖` too, so these marks count only with a test's suffix, such as its duration.
    else if (mark !== undefined && !isRepeated && (!'⚠✖'.includes(mark) || name !== text)) {
      const isSkipped = !'✔✘✖'.includes(mark) || text.includes('ms) # ');
      const verdict = mark === '✔' ? 'passed' : 'failed';
      const status = isSkipped ? 'skipped' : verdict;
      pending.push({ result: { suite: '', name, status, ms: 0 }, isGroup: open.delete(indent + name) });
    }
  }
  return cases;
}
