import type { VNode } from 'preact';
import type { ScheduleView } from '../../../src/api/views/schedule-view.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can, canSomewhere } from '../../api/user.ts';
import { useParameters } from '../../routing/location.ts';
import { Command } from '../../ui/command.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { POLLING_REFRESH, usePageQuery } from './paging.ts';
import { CreateSchedule, pathOfSchedule, ScheduleActions } from './schedule-actions.tsx';
import { FiringOutcomeState } from './schedule.tsx';
import { defined } from './setting.ts';

export function SchedulesPage(): VNode {
  const filter = { ...usePageQuery(), ...defined({ project: useParameters()['project'] }) };
  const query = useQuery([filter], (signal) => client.schedules.list(filter, { signal }), POLLING_REFRESH);
  return (
    <Page title="Schedules" actions={canSomewhere('jobs:write') && <CreateSchedule />}>
      <Filters filters={[{ name: 'project', title: 'Project' }]} />
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            <Table
              label="Schedules"
              rows={items}
              keyOf={pathOfSchedule}
              columns={[
                { title: 'Schedule', kind: 'main', cell: (one) => <a href={pathOfSchedule(one)}>{one.name}</a> },
                { title: 'State', cell: (one) => <State state={one.state} /> },
                { title: 'Project', isOptional: true, cell: ({ project }) => project },
                {
                  title: 'When',
                  isOptional: true,
                  cell: ({ cron, timeZone }) => (
                    <>
                      <code>{cron}</code> <small>{timeZone}</small>
                    </>
                  ),
                },
                { title: 'Next', cell: ({ next: [time] }) => time && <Ago time={time} /> },
                { title: 'Last firing', isOptional: true, cell: lastFiringOf },
                {
                  title: 'Actions',
                  kind: 'actions',
                  cell: (one) => can('jobs:write', one.project) && <ScheduleActions schedule={one} />,
                },
              ]}
              empty={
                <Empty title="No schedules here.">
                  <p>A schedule submits a job at the times of a cron expression.</p>
                  <Command text="quorate schedule create nightly --cron '0 2 * * *' -- make test" />
                </Empty>
              }
            />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function lastFiringOf({ firings: [last] }: ScheduleView): VNode {
  if (last === undefined) return <span class="muted">none yet</span>;
  return (
    <>
      <FiringOutcomeState firing={last} /> <Ago time={last.at} />
    </>
  );
}
