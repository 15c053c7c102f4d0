import type { VNode } from 'preact';
import type { TestRunView } from '../../../src/api/views/test-run-view.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { StateCounts } from '../../shared/state-counts.tsx';
import { Section } from '../../ui/page.tsx';
import { Problem } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';

const MOST_RUNS = 100;

const COLUMNS: readonly Column<TestRunView>[] = [
  { title: 'State', cell: ({ state }) => <State state={state} /> },
  { title: 'Suite', kind: 'main', cell: ({ id, suite }) => <a href={pathTo(['tests', id])}>{suite}</a> },
  {
    title: 'Cases',
    isOptional: true,
    cell: ({ counts: { passed, ...others } }) => <StateCounts counts={{ passed, ...others }} />,
  },
];

/** The test runs and JUnit reports of its jobs, if there are any. */
export function PipelineTests({ id }: { readonly id: string }): VNode | null {
  const { value, error } = useQuery(
    [id],
    (signal) => client.testRuns.list({ pipeline: id, limit: MOST_RUNS }, { signal }),
    {
      on: (event) => event.kind === 'testRun' && event.testRun?.pipeline === id,
    },
  );
  if (value === undefined || value.items.length === 0) return error === null ? null : <Problem error={error} />;
  return (
    <Section title={value.nextCursor === null ? 'Test runs' : `The newest ${MOST_RUNS} test runs`}>
      <Table label="Test runs" rows={value.items} keyOf={(run) => run.id} columns={COLUMNS} />
    </Section>
  );
}
