import type { VNode } from 'preact';
import type { PastTestCaseView } from '../../../src/api/views/generated-layer-types.ts';
import { formatShortDuration } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { Empty, Meter, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { CaseAttempts } from './case-attempts.tsx';
import { longestAttemptMs } from './cases.ts';
import { useCases } from './use-cases.ts';
import { isCutShort, type RunProps } from './verdicts.tsx';

/** The number of results that are read for a case, which occurs once for each test pool. */
const POOLS_MAX = 20;

interface NameProps extends RunProps {
  /** The name of the case, as `SUITE#NAME`. */
  readonly name: string;
}

/** Shows one case of a run, and its results in the other runs of the suite. */
export function CasePage({ run, name }: NameProps): VNode {
  const cases = useCases(run, { case: name, limit: POOLS_MAX });
  const { suite, project } = run;
  const cursor = useParameters()['after'];
  const history = useQuery([run.id, run.state, name, cursor], (signal) =>
    client.testRuns.history({ project, suite, case: name, cursor }, { signal }),
  );
  return (
    <Page
      title={cases.value?.items[0]?.name ?? name}
      trail={[
        ['Tests', pathTo(['tests'])],
        [suite, pathTo(['tests', run.id])],
      ]}
    >
      {isCutShort(run) && <p class="notice warn">The run of this case has no verdict: it is {run.state}.</p>}
      <Loaded query={cases}>
        {({ items }) =>
          items.length === 0 ? (
            <Empty title="No result of this case was found in this run." />
          ) : (
            items.map((one) => <CaseAttempts run={run} one={one} title={one.file || one.suite || one.name} />)
          )
        }
      </Loaded>
      <Section title="History">
        <Loaded query={history}>
          {({ items, nextCursor, missingRuns = [] }) => (
            <>
              {missingRuns.length > 0 && (
                <p class="notice warn">
                  This page lacks the results of {missingRuns.length} of its runs: they were evicted to free space, or
                  the member that has them is unreachable.
                </p>
              )}
              {(items.length > 0 || missingRuns.length === 0) && <History run={run} name={name} results={items} />}
              <Pager next={nextCursor} />
            </>
          )}
        </Loaded>
      </Section>
    </Page>
  );
}

function History({ run, name, results }: NameProps & { readonly results: readonly PastTestCaseView[] }): VNode {
  const longest = Math.max(0, ...results.map((past) => longestAttemptMs(past.case)));
  return (
    <Table
      label="Results in the runs of this suite"
      rows={results}
      keyOf={(past) => String(results.indexOf(past))}
      empty={<Empty title="None of these runs has ended with a result for this case." />}
      columns={[
        { title: 'Verdict', cell: (past) => <State state={past.case.verdict} /> },
        {
          title: 'Run',
          cell: (past) =>
            past.run === run.id ? (
              'this run'
            ) : (
              <a class="mono" href={pathTo(['tests', past.run], { case: name })}>
                {shortId(past.run)}
              </a>
            ),
        },
        { title: 'Branch', isOptional: true, cell: ({ branch }) => branch },
        results.some((past) => past.case.pool !== '') && {
          title: 'Pool',
          isOptional: true,
          cell: (past) => past.case.pool,
        },
        {
          title: 'Message',
          kind: 'main',
          isOptional: true,
          cell: (past) => past.case.attempts.find(({ status }) => status === 'failed')?.message?.split('\n', 1)[0],
        },
        {
          title: 'Duration',
          isOptional: true,
          cell: (past) => (
            <Meter
              used={longestAttemptMs(past.case)}
              total={longest}
              text={formatShortDuration(longestAttemptMs(past.case))}
            />
          ),
        },
        { title: 'Started', kind: 'number', cell: ({ startedAt }) => <Ago time={startedAt} /> },
      ]}
    />
  );
}
