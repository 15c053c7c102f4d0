import { hash, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Attempt, CaseReport } from '../../../src/testing/report.ts';
import { qualifiedName } from '../../../src/testing/test.ts';
import { makeWhole } from '../../client/write-whole.ts';
import { decidingAttempt, NOT_RUN_MESSAGE, textOf, titleOf } from '../results/describe-case.ts';
import type { RunReport } from '../results/run-report.ts';

const NOT_RUN: Attempt = { status: 'skipped', ms: 0, message: NOT_RUN_MESSAGE, batch: -1 };

/** Creates the folder with one file for each attempt. Allure treats those with the same `historyId` as retries. */
export function writeAllure(report: RunReport, folder: string): Promise<void> {
  return makeWhole(folder, async (part) => {
    for (const result of resultsOf(report)) {
      const uuid = randomUUID();
      // For many small files this is several times as fast as the thread pool.
      writeFileSync(join(part, `${uuid}-result.json`), JSON.stringify({ uuid, ...result }));
    }
  });
}

/** Only batches have a known start, so the attempts of each are placed one after another. */
function* resultsOf(report: RunReport): Generator<object, void> {
  const began = Date.parse(report.startedAt);
  const nextStartMs = new Map(report.batches.map(({ startMs }, batch) => [batch, startMs]));
  const place = ({ batch, ms }: Attempt): number => {
    const startMs = nextStartMs.get(batch) ?? report.totalMs;
    nextStartMs.set(batch, startMs + ms);
    return began + Math.round(startMs);
  };
  for (const one of report.cases) {
    const deciding = decidingAttempt(one) ?? NOT_RUN;
    let latest = 0;
    for (const attempt of one.attempts.filter((other) => other !== deciding)) {
      const start = place(attempt);
      latest = Math.max(latest, start);
      yield resultOf(report, one, attempt, start);
    }
    // Allure shows the attempt that starts last as the result of the test.
    yield resultOf(report, one, deciding, Math.max(place(deciding), latest + 1));
  }
}

function resultOf({ batches, framework }: RunReport, one: CaseReport, attempt: Attempt, start: number): object {
  const { name, suite, pool, verdict } = one;
  const { message, details } = textOf(attempt);
  const batch = batches[attempt.batch];
  const muted = verdict === 'quarantined';
  return {
    historyId: hash('sha256', titleOf(one)),
    testCaseId: hash('sha256', qualifiedName(one)),
    fullName: qualifiedName(one),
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
    parameters: pairsOf({ pool }),
  };
}

function pairsOf(values: Readonly<Record<string, string | undefined>>): readonly object[] {
  return Object.entries(values).flatMap(([name, value]) => (value ? [{ name, value }] : []));
}
