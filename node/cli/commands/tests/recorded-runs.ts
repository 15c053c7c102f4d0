import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { TestCaseView, TestRunView } from '../../../../src/api/views/test-run-view.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { VERDICTS } from '../../../../src/test-runs/test-run.ts';
import { formatDuration } from '../../../client/format.ts';
import { writeWhole } from '../../../client/write-whole.ts';
import { titleOf, VERDICT_WORDS } from '../../../test-runs/results/describe-case.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { pageResult } from '../../terminal/list-result.ts';
import { plain } from '../../terminal/plain-text.ts';
import { fields } from '../../terminal/table.ts';
import type { TESTS } from './test-commands.ts';

const DEFAULT_CASES = 100;
const NEED_ATTENTION = ['failed', 'notRun', 'flaky', 'quarantined'] as const;

export const recordedRuns: Pick<Action<typeof TESTS>, 'runs' | 'show' | 'cancel'> = {
  async runs(context, _, options) {
    const { project, suite, branch, job, pipeline, limit } = options;
    const page = await connect(context, options).testRuns.list({ project, suite, branch, job, pipeline, limit });
    return pageResult(page, {
      heading: ['TEST RUN', 'STATE', 'STARTED', 'TOOK', 'CASES', 'BRANCH', 'SUITE'],
      rowOf: (run) => [run.id, run.state, run.startedAt, durationOf(run), countsOf(run), run.branch ?? '', run.suite],
      optional: ['STARTED', 'BRANCH', 'TOOK'],
    });
  },
  async show(context, { id }, options) {
    const client = connect(context, options);
    const run = await client.testRuns.get(id);
    if (options.download !== undefined) {
      for (const name of run.reports) {
        const path = join(options.download, name);
        await mkdir(dirname(path), { recursive: true });
        await writeWhole(path, await client.testRuns.file(id, name));
      }
    }
    const { cases, hasMore } = await casesOf(client, id, options);
    const more = hasMore ? ['', 'There are more cases: raise --limit.'] : [];
    return { value: { ...run, cases, hasMore }, text: [describe(run), ...cases.flatMap(linesOf), ...more].join('\n') };
  },
  async cancel(context, { id }, options) {
    const run = await connect(context, options).testRuns.cancel(id);
    return { value: run, text: `${run.id} ${run.state}` };
  },
};

async function casesOf(
  { testRuns }: QuorateClient,
  id: string,
  { all, search, limit = DEFAULT_CASES }: OptionsOf<typeof TESTS.subcommands.show>,
): Promise<{ readonly cases: readonly TestCaseView[]; readonly hasMore: boolean }> {
  const verdict = all || search !== undefined ? undefined : NEED_ATTENTION;
  const cases: TestCaseView[] = [];
  let cursor: string | undefined;
  do {
    const size = Math.min(limit - cases.length, LIMITS.listMax);
    const page = await testRuns.cases(id, { verdict, search, cursor, limit: size });
    cases.push(...page.items);
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined && cases.length < limit);
  return { cases, hasMore: cursor !== undefined };
}

function describe(run: TestRunView): string {
  return fields([
    ['test run', run.id],
    ['state', run.cancelledBy === null ? run.state : `${run.state}, cancelled by ${run.cancelledBy}`],
    ['problem', run.problem],
    ['cases', countsOf(run)],
    ['open tests', run.openTests ? String(run.openTests) : null],
    ['project', run.project],
    ['suite', run.suite],
    ['branch', run.branch],
    ['command', run.command],
    ['job', run.job],
    ['pipeline', run.pipeline],
    ['workers', run.group && `quorate jobs --group ${run.group}`],
    ['started', run.startedAt],
    ['took', durationOf(run)],
    ['reports', run.reports.join(', ') || null],
  ]);
}

/** With the output of its first failure. */
function linesOf(one: TestCaseView): readonly string[] {
  const failure = one.attempts.find(({ status }) => status === 'failed');
  const title = `${VERDICT_WORDS[one.verdict]}: ${plain(titleOf(one))}`;
  const details = (failure?.output ?? failure?.message ?? '').trimEnd();
  return details === '' ? [title] : ['', title, ...details.split('\n').map((line) => `    ${plain(line)}`)];
}

function countsOf({ counts }: TestRunView): string {
  const found = VERDICTS.filter((verdict) => counts[verdict] > 0);
  return found.map((verdict) => `${counts[verdict]} ${VERDICT_WORDS[verdict]}`).join(', ') || 'none';
}

function durationOf({ durationMs, startedAt }: TestRunView): string {
  return formatDuration(durationMs ?? Math.max(0, Date.now() - Date.parse(startedAt)));
}
