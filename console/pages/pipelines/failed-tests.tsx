import type { VNode } from 'preact';
import type { TestCaseView, TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import { formatQuantity } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { fillPage } from '../../shared/fill-page.ts';
import { Section } from '../../ui/page.tsx';
import { Problem } from '../../ui/problem.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { CaseLink } from '../tests/case-attempts.tsx';
import { failureSummary } from '../tests/cases.ts';
import { type FailedRun, failedRuns, type ShownPlan } from './plan.ts';

const CASES_SHOWN = 10;

interface FailedCase extends FailedRun {
  readonly one: TestCaseView;
}

const COLUMNS: readonly Column<FailedCase>[] = [
  { title: 'Test', cell: ({ run, one }) => <CaseLink run={run} one={one} /> },
  { title: 'Message', kind: 'main', isOptional: true, cell: ({ one }) => failureSummary(one) },
  { title: 'Job', isOptional: true, cell: ({ job }) => <a href={pathTo(['jobs', job.id])}>{job.name}</a> },
];

/**
 * Lists the first failed tests of the jobs that have failed the pipeline.
 * @param runs The test runs of the pipeline.
 */
export function FailedTests({
  plan,
  runs,
}: {
  readonly plan: ShownPlan;
  readonly runs: readonly TestRunView[];
}): VNode | null {
  const failed = failedRuns(plan, runs);
  const key = failed.map(({ run }) => [run.id, run.changedAt]);
  const { value: cases = [], error } = useQuery(key, (signal) => readFailedCases(failed, signal));
  if (cases.length === 0) return error === null ? null : <Problem error={error} />;
  const omitted = failed.reduce((sum, { run }) => sum + run.counts.failed, 0) - cases.length;
  return (
    <Section title="Failed tests">
      <Table label="Failed tests" rows={cases} keyOf={(row) => String(cases.indexOf(row))} columns={COLUMNS} />
      {omitted > 0 && (
        <p class="muted">The test runs of the pipeline have {formatQuantity(omitted, 'more failed test')}.</p>
      )}
    </Section>
  );
}

/** Reads the failed cases. Each run gets an equal share, so that one with many failures does not hide the others. */
async function readFailedCases(failed: readonly FailedRun[], signal: AbortSignal): Promise<readonly FailedCase[]> {
  const shown = failed.slice(0, CASES_SHOWN);
  const share = Math.floor(CASES_SHOWN / shown.length);
  const pages = shown.map(async ({ run, job }) => {
    const { items } = await fillPage(undefined, share, (part) =>
      client.testRuns.cases(run.id, { verdict: ['failed'], ...part }, { signal }),
    );
    return items.map((one) => ({ run, job, one }));
  });
  return (await Promise.all(pages)).flat();
}
