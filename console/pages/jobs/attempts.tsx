import type { VNode } from 'preact';
import type { AttemptView, JobView } from '../../../src/api/views/job-view.ts';
import { pathTo } from '../../routing/location.ts';
import { MachineOf, RunTime } from '../../shared/job-table.tsx';
import { countOf, formatBytes, formatSpan } from '../../ui/format.ts';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';

export function Attempts({ job: { id, attempts } }: { readonly job: JobView }): VNode {
  const columns: readonly Column<AttemptView>[] = [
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
    { title: 'Peak memory', kind: 'number', cell: ({ usage }) => size(usage?.memoryPeakBytes ?? usage?.maxRssBytes) },
    { title: 'Read', kind: 'number', isOptional: true, cell: ({ usage }) => size(usage?.readBytes) },
    { title: 'Written', kind: 'number', isOptional: true, cell: ({ usage }) => size(usage?.writtenBytes) },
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

function size(bytes: number | null | undefined): string {
  return typeof bytes === 'number' ? formatBytes(bytes) : '';
}
