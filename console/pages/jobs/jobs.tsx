import type { VNode } from 'preact';
import { JOB_STATES } from '../../../src/jobs/job.ts';
import { can } from '../../api/user.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { SubmitJob } from '../../shared/submit-job.tsx';
import type { JobFilter } from '../../shared/use-jobs.ts';
import { Command } from '../../ui/command.tsx';
import { type Filter, Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';

const FILTERS: readonly Filter[] = [
  { name: 'search', title: 'Search name, command or ID' },
  { name: 'state', title: 'State', choices: JOB_STATES },
  { name: 'project', title: 'Project' },
  { name: 'queue', title: 'Queue' },
  { name: 'label', title: 'Label, as a=b' },
];

/** Links of other pages usually set these. */
const LINKED_FILTERS: readonly Filter[] = [
  { name: 'runner', title: 'Machine' },
  { name: 'group', title: 'Group' },
  { name: 'parent', title: 'Parent' },
  { name: 'schedule', title: 'Schedule' },
  { name: 'name', title: 'Exact name' },
];

export function JobsPage(): VNode {
  const { searchParams } = useLocation();
  const isSet = ({ name }: Filter): boolean => Boolean(searchParams.get(name));
  const given = [...FILTERS, ...LINKED_FILTERS].filter(isSet);
  const filter: JobFilter = Object.fromEntries(
    given.map(({ name }) => [name, name === 'label' ? searchParams.getAll(name) : searchParams.get(name)]),
  );
  return (
    <Page title="Jobs" actions={<SubmitJob />}>
      <Filters filters={FILTERS} further={LINKED_FILTERS} />
      <JobList filter={filter} empty={given.length === 0 ? <FirstJob /> : <NoMatch />} />
    </Page>
  );
}

function NoMatch(): VNode {
  return (
    <Empty title="No job matches these filters">
      <p>
        <a href={pathTo(['jobs'])}>Show all jobs</a>
      </p>
    </Empty>
  );
}

function FirstJob(): VNode {
  return (
    <Empty title="No jobs yet">
      <p>A job is a command that runs on a machine with room for it. Submit one here, or from a terminal:</p>
      <Command text="quorate run -- echo hello" />
      {can('runners:read') && (
        <p>
          To run more at once, <a href={pathTo(['machines'])}>add a machine</a>.
        </p>
      )}
    </Empty>
  );
}
