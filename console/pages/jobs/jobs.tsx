import type { VNode } from 'preact';
import { isGeneratedId } from '../../../src/base/object-names.ts';
import { CANDIDATES_SHOWN, findObjects, noneIfUnlisted } from '../../../src/client/find-objects.ts';
import { JOB_STATES } from '../../../src/jobs/job.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { SubmitJob } from '../../shared/submit-job.tsx';
import type { ConsoleJobFilter } from '../../shared/use-jobs.ts';
import { Command } from '../../ui/command.tsx';
import { type Filter, Filters } from '../../ui/filters.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Empty, Page } from '../../ui/page.tsx';

const FILTERS: readonly Filter[] = [
  { name: 'search', title: 'Search name, command or ID' },
  { name: 'state', title: 'State', choices: JOB_STATES },
  { name: 'project', title: 'Project' },
  { name: 'queue', title: 'Queue' },
  { name: 'label', title: 'Label, as a=b' },
];

/** The filters that are usually set by links from other pages. */
const LINKED_FILTERS: readonly Filter[] = [
  { name: 'runner', title: 'Machine' },
  { name: 'group', title: 'Group' },
  { name: 'parent', title: 'Parent' },
  { name: 'schedule', title: 'Schedule' },
  { name: 'name', title: 'Exact name' },
];

const OBJECT_FILTERS = [
  ['runner', 'runner'],
  ['group', 'group'],
  ['parent', 'job'],
] as const;

export function JobsPage(): VNode {
  const { searchParams } = useLocation();
  const isSet = ({ name }: Filter): boolean => Boolean(searchParams.get(name));
  const given = [...FILTERS, ...LINKED_FILTERS].filter(isSet);
  const filter: ConsoleJobFilter = Object.fromEntries(
    given.map(({ name }) => [name, name === 'label' ? searchParams.getAll(name) : searchParams.get(name)]),
  );
  return (
    <Page title="Jobs" actions={<SubmitJob />}>
      <Filters filters={FILTERS} further={LINKED_FILTERS} />
      <Loaded query={useQuery([filter], (signal) => withIds(filter, signal))}>
        {(exact) => <JobList filter={exact} empty={given.length === 0 ? <FirstJob /> : <NoMatch />} />}
      </Loaded>
    </Page>
  );
}

/**
 * Replaces the names and short ids in a filter with full ids. A text without a match is passed on unchanged.
 * @throws Error if a text matches several objects.
 */
async function withIds(filter: ConsoleJobFilter, signal: AbortSignal): Promise<ConsoleJobFilter> {
  const exact = { ...filter };
  for (const [name, kind] of OBJECT_FILTERS) {
    const text = filter[name];
    if (text === undefined || isGeneratedId(text)) continue;
    const ids = (await findObjects(client, kind, text, { signal }).catch(noneIfUnlisted)).map(({ id }) => id);
    if (ids.length > 1) throw new Error(`Several ${kind}s match ${text}: ${ids.slice(0, CANDIDATES_SHOWN).join(', ')}`);
    exact[name] = ids[0] ?? text;
  }
  return exact;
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
