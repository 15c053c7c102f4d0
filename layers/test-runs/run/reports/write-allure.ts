import { hash, randomUUID } from 'node:crypto';
import { constants, copyFileSync, lstatSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { inertMediaType } from '../../rules/results-tree.ts';
import type { Attempt, CaseReport } from '../../../../src/testing/report.ts';
import { type Attachment, qualifiedName } from '../../../../src/testing/test.ts';
import { makeFolderAtomically } from '../../../../node/client/write-whole.ts';
import {
  decidingAttempt,
  NOT_RUN_MESSAGE,
  ownAttempts,
  quotedSelector,
  plainAttemptText,
  caseTitle,
} from '../results/describe-case.ts';
import { safeAttachments, REPORT_FILES } from '../results/report-files.ts';
import type { RunReport } from '../results/run-report.ts';

const NOT_RUN: Attempt = { status: 'skipped', ms: 0, message: NOT_RUN_MESSAGE, batch: -1 };

/**
 * Creates a folder with one file for each attempt. Allure treats those with the same `historyId` as retries.
 * @param folder the folder of the results
 */
export function writeAllure(report: RunReport, folder: string): Promise<void> {
  return makeFolderAtomically(join(folder, REPORT_FILES.allure), async (part) => {
    const write = (kind: 'result' | 'container', content: object): string => {
      const uuid = randomUUID();
      // The write is synchronous, because for many small files that is several times as fast as the thread pool.
      writeFileSync(join(part, `${uuid}-${kind}.json`), JSON.stringify({ uuid, ...content }));
      return uuid;
    };
    const copiesOf = (owner: Parameters<typeof safeAttachments>[0]): readonly object[] =>
      safeAttachments(owner).flatMap((attachment) => copyAttachment(attachment, folder, part));
    const children = report.batches.map((): string[] => []);
    for (const [testCase, attempt, start] of placedAttempts(report)) {
      const uuid = write('result', { ...resultOf(report, testCase, attempt, start), attachments: copiesOf(attempt) });
      children[attempt.batch]?.push(uuid);
    }
    // Allure shows the files of a container as the teardown of each of its tests.
    for (const [at, batch] of report.batches.entries()) {
      const step = { name: 'Files of the batch', status: 'passed', stage: 'finished', attachments: copiesOf(batch) };
      if (step.attachments.length > 0) write('container', { children: children[at], afters: [step] });
    }
  });
}

/**
 * Copies an attachment into Allure's folder, which is the only one that Allure reads. A file that is missing is left
 * out.
 */
function copyAttachment(attachment: Attachment, from: string, to: string): readonly object[] {
  const source = `${randomUUID()}-attachment${/^\.\w{1,10}$/.exec(extname(attachment.path))?.[0] ?? ''}`;
  if (!lstatSync(join(from, attachment.path), { throwIfNoEntry: false })?.isFile()) return [];
  copyFileSync(join(from, attachment.path), join(to, source), constants.COPYFILE_FICLONE);
  return [{ name: attachment.name, source, type: inertMediaType(attachment) ?? 'application/octet-stream' }];
}

/**
 * Yields each attempt with a start time. Only batches have a known start, so the attempts of each batch are placed one
 * after another.
 */
function* placedAttempts(report: RunReport): Generator<readonly [CaseReport, Attempt, start: number], void> {
  const began = Date.parse(report.startedAt);
  const nextStartMs = new Map(report.batches.map(({ startMs }, batch) => [batch, startMs]));
  const assignStart = ({ batch, ms }: Attempt): number => {
    const startMs = nextStartMs.get(batch) ?? report.totalMs;
    nextStartMs.set(batch, startMs + ms);
    return began + Math.round(startMs);
  };
  for (const testCase of report.cases) {
    const deciding = decidingAttempt(testCase) ?? NOT_RUN;
    let latest = 0;
    for (const attempt of ownAttempts(testCase).filter((other) => other !== deciding)) {
      const start = assignStart(attempt);
      latest = Math.max(latest, start);
      yield [testCase, attempt, start];
    }
    // The deciding attempt gets the latest start, because Allure shows the last attempt as the result of the test.
    yield [testCase, deciding, Math.max(assignStart(deciding), latest + 1)];
  }
}

function resultOf({ batches, framework }: RunReport, testCase: CaseReport, attempt: Attempt, start: number): object {
  const { name, suite, pool, verdict } = testCase;
  const { message, details } = plainAttemptText(attempt);
  const batch = batches[attempt.batch];
  const selector = quotedSelector(testCase);
  const muted = verdict === 'quarantined';
  return {
    historyId: hash('sha256', caseTitle(testCase)),
    testCaseId: hash('sha256', qualifiedName(testCase)),
    fullName: qualifiedName(testCase),
    name,
    status: muted && attempt.status === 'failed' ? 'skipped' : attempt.status,
    statusDetails: {
      ...(message && { message }),
      ...(details && { trace: details }),
      flaky: verdict === 'flaky',
      muted,
    },
    stage: 'finished',
    start,
    stop: start + Math.round(attempt.ms),
    labels: pairsOf({
      framework,
      parentSuite: pool,
      suite,
      host: batch?.machine,
      thread: batch?.worker,
      tag: muted ? verdict : '',
    }),
    // An excluded parameter is shown, but is not part of the identity of the test.
    parameters: [
      ...pairsOf({ pool }),
      ...(selector === null ? [] : [{ name: 'selector', value: selector, excluded: true }]),
    ],
  };
}

function pairsOf(values: Readonly<Record<string, string | undefined>>): readonly object[] {
  return Object.entries(values).flatMap(([name, value]) => (value ? [{ name, value }] : []));
}
