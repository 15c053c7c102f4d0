import type { ComponentChildren, VNode } from 'preact';
import { lastAttemptTimes } from '../../src/api/views/attempt-times.ts';
import type { AttemptView, JobView } from '../../src/api/views/job-view.ts';
import { formatCommand } from '../../src/api/wording/format.ts';
import { shortId } from '../../src/base/object-names.ts';
import { can } from '../api/user.ts';
import { pathTo, useLocation } from '../routing/location.ts';
import { Empty } from '../ui/page.tsx';
import { Loaded } from '../ui/problem.tsx';
import { State } from '../ui/state.tsx';
import { type Column, Pager, Table } from '../ui/table.tsx';
import { Ago, Span } from '../ui/time.tsx';
import { type ConsoleJobFilter, useJobs } from './use-jobs.ts';

interface JobTableProps {
  readonly jobs: readonly JobView[];
  /** The table's name for screen readers. Two tables on one page need different names. */
  readonly label?: string | undefined;
  readonly empty?: ComponentChildren;
}

const COLUMNS: readonly Column<JobView>[] = [
  { title: 'State', cell: ({ state }) => <State state={state} /> },
  {
    title: 'Job',
    kind: 'main',
    cell: (job) => (
      <div class="job-cell">
        <a href={pathTo(['jobs', job.id])}>{jobTitle(job)}</a>
        <small class="optional">{jobNote(job)}</small>
      </div>
    ),
  },
  { title: 'Project', isOptional: true, cell: ({ project }) => project },
  { title: 'Queue', isOptional: true, cell: ({ queue }) => queue },
  { title: 'Machine', isOptional: true, cell: ({ attempts }) => <MachineLink attempt={attempts.at(-1)} /> },
  {
    title: 'Duration',
    kind: 'number',
    isOptional: true,
    cell: ({ attempts }) => <RunTime attempt={lastAttemptTimes(attempts)} />,
  },
  { title: 'Submitted', kind: 'number', cell: ({ submittedAt }) => <Ago time={submittedAt} /> },
];

const TITLE_LENGTH = 120;

export function JobTable({ jobs, label = 'Jobs', empty = <Empty title="No jobs" /> }: JobTableProps): VNode {
  return <Table label={label} rows={jobs} keyOf={({ id }) => id} columns={COLUMNS} empty={empty} />;
}

/** Lists the jobs that match, newest first, and keeps them current. The parameter `after` selects the page. */
export function JobList({
  filter,
  label,
  empty,
}: Omit<JobTableProps, 'jobs'> & { readonly filter: ConsoleJobFilter }): VNode {
  const cursor = useLocation().searchParams.get('after');
  const query = useJobs(cursor === null ? filter : { ...filter, cursor });
  const unfinished = <Empty title="No match so far">The next page searches older jobs.</Empty>;
  const atEnd = cursor === null ? empty : <Empty title="No further jobs" />;
  return (
    <Loaded query={query}>
      {({ items, nextCursor }) => (
        <>
          <JobTable jobs={items} label={label} empty={nextCursor === null ? atEnd : unfinished} />
          <Pager next={nextCursor} />
        </>
      )}
    </Loaded>
  );
}

export function MachineLink({ attempt }: { readonly attempt: AttemptView | undefined }): VNode | null {
  if (attempt === undefined) return null;
  const { runner } = attempt;
  const name = <span title={runner}>{shortId(runner)}</span>;
  return can('runners:read') ? <a href={pathTo(['machines', runner])}>{name}</a> : name;
}

export function RunTime({
  attempt,
}: {
  readonly attempt: Pick<AttemptView, 'startedAt' | 'endedAt'> | null;
}): VNode | null {
  return attempt?.startedAt ? <Span from={attempt.startedAt} to={attempt.endedAt} /> : null;
}

function jobNote({ state, exitCode, signal, attempts }: JobView): string {
  const end = state === 'failed' ? (signal ?? (exitCode === null ? '' : `exit code ${exitCode}`)) : '';
  return [end, attempts.length > 1 ? `attempt ${attempts.length}` : ''].filter(Boolean).join(', ');
}

/** Returns the name of a job, or else the beginning of what it runs. */
export function jobTitle({ spec: { name, command, image } }: JobView): string {
  const title = name ?? shellScript(command) ?? formatCommand(command.slice(0, TITLE_LENGTH));
  if (title.trim() === '') return (typeof image === 'string' ? image : image?.name) ?? 'job';
  return name === undefined && title.length > TITLE_LENGTH ? `${title.slice(0, TITLE_LENGTH)}…` : title;
}

/** Returns the script of a command that only runs one in a shell, and otherwise undefined. */
export function shellScript([program = '', flag, script, ...rest]: readonly string[]): string | undefined {
  return /(^|\/)(ba)?sh$/.test(program) && flag === '-c' && rest.length === 0 ? script : undefined;
}
