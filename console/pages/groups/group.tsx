import type { VNode } from 'preact';
import type { GroupView } from '../../../src/api/views/group-view.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { JOB_STATES } from '../../../src/jobs/job.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { Graph } from '../../pictures/graph.tsx';
import { pathTo, useLocation } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { JobTree } from '../../shared/job-tree.tsx';
import { JobsTimeline } from '../../shared/jobs-timeline.tsx';
import { StateCounts } from '../../shared/state-counts.tsx';
import { Action } from '../../ui/action.tsx';
import { commandLine } from '../../ui/command.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Facts, Page, Tabs } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { GroupState } from './group-state.tsx';

export function GroupPage({ id }: { readonly id: string }): VNode {
  const query = useQuery([id], (signal) => client.groups.get(id, { signal }), {
    on: (event) => event.subject === id || (event.kind === 'job' && event.job?.group === id),
  });
  const group = query.value;
  return (
    <Page
      title={group?.name ?? `Group ${shortId(id)}`}
      trail={[['Groups', pathTo(['groups'])]]}
      status={group && <GroupState group={group} />}
      actions={group && can('jobs:write', group.project) && <Actions group={group} />}
    >
      <Loaded query={query}>
        {(value) => (
          <>
            <GroupFacts group={value} />
            <Tabs
              tabs={[
                { id: 'jobs', title: 'Jobs', content: () => <Jobs group={id} /> },
                { id: 'timeline', title: 'Timeline', content: () => <JobsTimeline filter={{ group: id }} /> },
                { id: 'graph', title: 'Graph', content: () => <JobsTimeline filter={{ group: id }} picture={Graph} /> },
                { id: 'tree', title: 'Tree', content: () => <JobTree id={id} kind="group" /> },
              ]}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function GroupFacts({ group }: { readonly group: GroupView }): VNode {
  const labels = Object.entries(group.labels).map((pair) => <span class="tag">{pair.join('=')}</span>);
  return (
    <Facts
      facts={{
        Jobs: <StateCounts counts={group.counts} />,
        Project: group.project,
        Created: <Ago time={group.createdAt} />,
        Duration: <Span from={group.createdAt} to={group.finishedAt} />,
        'Jobs at a time': group.maxRunning,
        'After a failure': group.failFast && 'cancels the other jobs',
        'Cancelled by': group.cancelledBy,
        Labels: labels.length > 0 && <span class="row">{labels}</span>,
        ID: <code title={group.id}>{shortId(group.id)}</code>,
      }}
    />
  );
}

function Jobs({ group }: { readonly group: string }): VNode {
  const wanted = useLocation().searchParams.get('state');
  const state = JOB_STATES.find((one) => one === wanted);
  return (
    <>
      <Filters filters={[{ name: 'state', title: 'State', choices: JOB_STATES }]} />
      <JobList filter={{ group, ...(state !== undefined && { state }) }} />
    </>
  );
}

function Actions({ group: { id, state } }: { readonly group: GroupView }): VNode {
  return (
    <>
      {state === 'open' && (
        <Action
          label="Close group"
          command={commandLine(['group', 'close', id])}
          run={async () => {
            await client.groups.close(id);
          }}
        >
          <p>The group accepts no more jobs. Those that it has continue.</p>
        </Action>
      )}
      {state !== 'finished' && (
        <Action
          label="Cancel"
          title="Cancel group"
          kind="danger"
          command={commandLine(['group', 'cancel', id])}
          run={async () => {
            await client.groups.cancel(id);
          }}
        >
          <p>The group is closed, and all its jobs that have not ended are cancelled.</p>
        </Action>
      )}
    </>
  );
}
