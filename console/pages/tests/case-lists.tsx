import type { VNode } from 'preact';
import type { TestCaseView } from '../../../src/api/views/generated-layer-types.ts';
import { formatShortDuration } from '../../../src/api/wording/format.ts';
import { useParameters } from '../../routing/location.ts';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Meter } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { CaseAttempts, CaseLink } from './case-attempts.tsx';
import { longestAttemptMs } from './cases.ts';
import { useCases, useSlowestCases } from './use-cases.ts';
import { PROBLEM_VERDICTS, type RunProps, verdictTone, VERDICTS } from './verdicts.tsx';

const PAGE_SIZE = 50;
/** The page size for cases with problems. It is smaller, because these cases are shown with their output. */
const PROBLEMS_PER_PAGE = 20;

export function ProblemCases({ run }: RunProps): VNode {
  const cases = useCases(run, {
    verdict: [...PROBLEM_VERDICTS],
    cursor: useParameters()['after'],
    limit: PROBLEMS_PER_PAGE,
  });
  return (
    <Loaded query={cases}>
      {({ items, nextCursor }) => (
        <>
          {items.map((one, at) => (
            <CaseAttempts key={`${at} ${one.name}`} run={run} one={one} title={<CaseLink run={run} one={one} />} />
          ))}
          {items.length === 0 && <Empty title="The details of these cases were not recorded." />}
          <Pager next={nextCursor} />
        </>
      )}
    </Loaded>
  );
}

export function AllCases({ run }: RunProps): VNode {
  const { search, verdict: wanted, after } = useParameters();
  const verdict = VERDICTS.filter((one) => one === wanted);
  const filter = { search, ...(verdict.length > 0 && { verdict }) };
  const cases = useCases(run, { ...filter, output: 'omit', cursor: after, limit: PAGE_SIZE });
  const none = (search ?? wanted) === undefined ? 'No case has a verdict.' : 'No case matches. Capital letters matter.';
  return (
    <>
      <Filters
        filters={[
          { name: 'search', title: 'Search by name' },
          { name: 'verdict', title: 'Verdict', choices: VERDICTS },
        ]}
      />
      <Loaded query={cases}>
        {({ items, nextCursor }) => (
          <>
            <CaseTable
              run={run}
              cases={items}
              none={nextCursor === null ? none : 'No match in this part of the run.'}
            />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </>
  );
}

export function SlowestCases({ run }: RunProps): VNode {
  return (
    <Loaded query={useSlowestCases(run, PAGE_SIZE)}>
      {(cases) => (
        <>
          {run.state === 'running' && <p class="muted">Among the cases that had ended when you opened this list.</p>}
          <CaseTable run={run} cases={cases} none="No case has a verdict." />
        </>
      )}
    </Loaded>
  );
}

function CaseTable({
  run,
  cases,
  none,
}: RunProps & { readonly cases: readonly TestCaseView[]; readonly none: string }): VNode {
  const longest = Math.max(0, ...cases.map(longestAttemptMs));
  return (
    <Table
      label="Cases"
      rows={cases}
      keyOf={(one) => String(cases.indexOf(one))}
      empty={<Empty title={none} />}
      columns={[
        { title: 'Verdict', cell: ({ verdict }) => <State state={verdict} tone={verdictTone(run, verdict)} /> },
        { title: 'Case', kind: 'main', cell: (one) => <CaseLink run={run} one={one} /> },
        cases.some(({ pool }) => pool !== '') && { title: 'Pool', isOptional: true, cell: ({ pool }) => pool },
        { title: 'Machine', isOptional: true, cell: ({ attempts }) => attempts.at(-1)?.machine },
        {
          title: 'Attempts',
          kind: 'number',
          isOptional: true,
          cell: ({ attempts, omittedAttempts = 0 }) => attempts.length + omittedAttempts,
        },
        {
          title: 'Duration',
          kind: 'number',
          cell: (one) => one.attempts.length > 0 && formatShortDuration(longestAttemptMs(one)),
        },
        {
          title: 'Relative',
          isOptional: true,
          cell: (one) => <Meter used={longestAttemptMs(one)} total={longest} text="" />,
        },
      ]}
    />
  );
}
