import type { VNode } from 'preact';
import type { TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useParameters } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { JobsTimeline } from '../../shared/jobs-timeline.tsx';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Facts, Page, Tabs } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State, toneOf } from '../../ui/state.tsx';
import { Ago, Duration } from '../../ui/time.tsx';
import { AllCases, ProblemCases, SlowestCases } from './case-lists.tsx';
import { CasePage } from './case.tsx';
import { Reports } from './files.tsx';
import { isCutShort, PROBLEM_VERDICTS, type RunProps, VerdictCounts } from './verdicts.tsx';

const WITHOUT_VERDICT: Readonly<Partial<Record<TestRunView['state'], string>>> = {
  incomplete: 'Some tests could not run, so this run has no verdict. Check its workers, and run it again.',
  interrupted: 'This run was stopped before it had a verdict.',
  lost: 'The job or program of this run ended without a verdict. These are the last results that it recorded.',
};

export function TestRunPage({ id }: { readonly id: string }): VNode {
  const name = useParameters()['case'];
  const query = useQuery([id], (signal) => client.testRuns.get(id, { signal }), {
    on: ({ subject }) => subject === id,
  });
  const run = query.value;
  if (run !== undefined && name !== undefined) return <CasePage run={run} name={name} />;
  return (
    <Page
      title={run?.suite ?? 'Test run'}
      trail={[['Tests', pathTo(['tests'])]]}
      status={run && <State state={run.state} />}
      actions={run?.state === 'running' && can('jobs:write', run.project) && <Cancel run={run} />}
    >
      <Loaded query={query}>{(loaded) => <Run run={loaded} />}</Loaded>
    </Page>
  );
}

function Cancel({ run: { id } }: RunProps): VNode {
  return (
    <Action
      label="Cancel"
      title="Cancel the run"
      kind="danger"
      command={commandLine(['tests', 'cancel', id])}
      run={async () => {
        await client.testRuns.cancel(id);
      }}
    >
      <p>Its workers are stopped. The results so far are kept.</p>
    </Action>
  );
}

function Run({ run }: RunProps): VNode {
  const { state, problem, cancelledBy, group, counts } = run;
  const link = (area: string, id: string | null): VNode | null =>
    id === null ? null : (
      <a class="mono" href={pathTo([area, id])}>
        {shortId(id)}
      </a>
    );
  return (
    <>
      {(isCutShort(run) || problem !== null) && (
        <div class={`notice ${toneOf(state) === 'bad' ? 'bad' : 'warn'}`}>
          {isCutShort(run) && <p class="strong">{WITHOUT_VERDICT[state]}</p>}
          {problem !== null && <p>Reason: {problem}</p>}
        </div>
      )}
      <VerdictCounts run={run} />
      <Facts
        facts={{
          ID: <code title={run.id}>{shortId(run.id)}</code>,
          Started: <Ago time={run.startedAt} />,
          Duration: <Duration of={run} />,
          Project: run.project,
          Branch: run.branch,
          Framework: run.framework,
          Pipeline: link('pipelines', run.pipeline),
          Job: link('jobs', run.job),
          Workers: link('groups', group),
          'Cancelled by': cancelledBy,
          Command: run.command !== null && <code>{run.command}</code>,
        }}
      />
      <Tabs
        tabs={[
          PROBLEM_VERDICTS.some((verdict) => counts[verdict] > 0) && {
            id: 'failures',
            title: 'Failed and flaky',
            content: () => <ProblemCases run={run} />,
          },
          { id: 'cases', title: 'All cases', content: () => <AllCases run={run} /> },
          { id: 'slowest', title: 'Slowest', content: () => <SlowestCases run={run} /> },
          group !== null && { id: 'timeline', title: 'Timeline', content: () => <JobsTimeline filter={{ group }} /> },
          group !== null && { id: 'workers', title: 'Workers', content: () => <JobList filter={{ group }} /> },
          { id: 'reports', title: 'Reports', content: () => <Reports run={run} /> },
        ]}
      />
    </>
  );
}
