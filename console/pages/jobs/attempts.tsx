import type { VNode } from 'preact';
import type { AttemptView, JobView } from '../../../src/api/views/job-view.ts';
import { pathTo } from '../../routing/location.ts';
import { MachineOf, RunTime } from '../../shared/job-table.tsx';
import { countOf, formatBytes, formatSpan } from '../../ui/format.ts';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';

type Usage = NonNullable<AttemptView['usage']>;

export function Attempts({ job: { id, attempts } }: { readonly job: JobView }): VNode {
  // Not every machine can measure these.
  const bytesColumn = (title: string, of: (usage: Usage) => number | null | undefined): Column<AttemptView> | false => {
    const cell = ({ usage }: AttemptView): string => {
      const bytes = usage && of(usage);
      return typeof bytes === 'number' ? formatBytes(bytes) : '';
    };
    return attempts.some((attempt) => cell(attempt) !== '') && { title, kind: 'number', cell };
  };
  const columns: readonly (Column<AttemptView> | false)[] = [
    {
      title: 'Attempt',
      cell: ({ attempt }) => <a href={pathTo(['jobs', id], { attempt })}>Log of attempt {attempt}</a>,
    },
    { title: 'State', cell: ({ state }) => <State state={state} /> },
    { title: 'Reason', kind: 'main', cell: (attempt) => <span class="job-reason">{reasonOf(attempt)}</span> },
    { title: 'Machine', cell: (attempt) => <MachineOf attempt={attempt} /> },
    { title: 'Started', cell: ({ startedAt }) => startedAt && <Ago time={startedAt} /> },
    { title: 'Duration', kind: 'number', cell: (attempt) => <RunTime attempt={attempt} /> },
    {
      title: 'CPU time',
      kind: 'number',
      cell: ({ usage }) => usage && formatSpan(usage.cpuUserMs + usage.cpuSystemMs),
    },
    bytesColumn('Peak memory', (usage) => usage.memoryPeakBytes ?? usage.maxRssBytes),
    bytesColumn('Read', (usage) => usage.readBytes),
    bytesColumn('Written', (usage) => usage.writtenBytes),
    {
      title: 'Artifacts',
      cell: ({ attempt, outputs }) =>
        outputs && (
          <a href={pathTo(['jobs', id], { tab: 'artifacts', attempt })}>
            {countOf(outputs.entries, 'entry', 'entries')}
          </a>
        ),
    },
  ];
  return (
    <Table label="Attempts" rows={attempts.toReversed()} keyOf={({ attempt }) => `${attempt}`} columns={columns} />
  );
}

function reasonOf({ reason, signal, exitCode }: AttemptView): string {
  return reason ?? signal ?? (exitCode === null ? '' : `exit code ${exitCode}`);
}
