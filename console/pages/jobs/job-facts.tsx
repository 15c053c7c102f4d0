import type { VNode } from 'preact';
import type { AttemptView, JobView } from '../../../src/api/views/job-view.ts';
import { formatDuration, formatQuantity, formatSize } from '../../../src/api/wording/format.ts';
import { withoutTies } from '../../../src/api/wording/job-form.ts';
import { runnerName, shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { MachineLink, RunTime } from '../../shared/job-table.tsx';
import { Facts } from '../../ui/page.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { PipelineLink, TestRunLinks, useTestRunsOf } from './job-links.tsx';

const DEPENDENCIES_SHOWN = 8;

type Usage = NonNullable<AttemptView['usage']>;

export function JobFacts({ job }: { readonly job: JobView }): VNode {
  const { project, queue, group, parent, schedule, spec, attempts } = job;
  const { labels = {}, dependsOn = [], image } = spec;
  const { invocation, 'pipeline.job': inPipeline } = labels;
  const runs = useTestRunsOf(job);
  const pipeline = inPipeline === undefined ? runs[0]?.pipeline : group;
  const last = attempts.at(-1);
  const tags = Object.entries(withoutTies(spec).labels ?? {});
  const link = (area: string, id: string): VNode => <a href={pathTo([area, id])}>{shortId(id)}</a>;
  return (
    <Facts
      facts={{
        Duration: last?.startedAt && <RunTime attempt={last} />,
        'Exit code': job.signal ?? job.exitCode,
        Submitted: (
          <>
            <Ago time={job.submittedAt} /> by{' '}
            {job.submittedBy.startsWith('job:') ? 'a job' : job.submittedBy.replace(/^token:/, '')}
          </>
        ),
        Waited: <Span from={job.submittedAt} to={attempts[0]?.assignedAt ?? job.finalAt} />,
        Machine: last && <NamedMachine attempt={last} />,
        Project: <a href={pathTo(['jobs'], { project })}>{project}</a>,
        Queue: <a href={pathTo(['jobs'], { queue })}>{queue}</a>,
        Requests: describeRequests(job),
        Image: typeof image === 'object' ? image.name : image,
        Pipeline: pipeline && <PipelineLink id={pipeline} />,
        Tests: runs.length > 0 && <TestRunLinks runs={runs} job={job} />,
        Group: group !== null && inPipeline === undefined && link('groups', group),
        ID: <code title={job.id}>{shortId(job.id)}</code>,
        Parent: parent && link('jobs', parent),
        Build: invocation && <a href={pathTo(['builds', invocation], { project })}>{shortId(invocation)}</a>,
        Schedule: schedule && <a href={pathTo(['schedules', schedule.name], { project })}>{schedule.name}</a>,
        'Depends on': dependsOn.length > 0 && (
          <span class="row">
            {dependsOn.slice(0, DEPENDENCIES_SHOWN).map((one) => link('jobs', one.job))}
            {dependsOn.length > DEPENDENCIES_SHOWN && `and ${dependsOn.length - DEPENDENCIES_SHOWN} more`}
          </span>
        ),
        Labels: tags.length > 0 && (
          <span class="row">
            {tags.map(([name, value]) => (
              <a class="tag job-label" href={pathTo(['jobs'], { label: `${name}=${value}` })}>
                {name}={value}
              </a>
            ))}
          </span>
        ),
      }}
    />
  );
}

function NamedMachine({ attempt }: { readonly attempt: AttemptView }): VNode {
  const { runner: id } = attempt;
  const { value } = useQuery([id], async (signal) =>
    can('runners:read') ? (await client.call('GET /v1/runners', { query: { id }, signal })).items[0] : undefined,
  );
  const name = value && runnerName(value);
  if (!name) return <MachineLink attempt={attempt} />;
  return (
    <>
      <a href={pathTo(['machines', id])}>{name}</a> <code>{shortId(id)}</code>
    </>
  );
}

function describeRequests({ spec: { resources = {} } }: JobView): string {
  const { cpu = 1, memory, gpu, disk, custom = {} } = resources;
  const size = (amount: number | string): string => (typeof amount === 'number' ? formatSize(amount) : amount);
  return [
    formatQuantity(cpu, 'CPU'),
    memory && `${size(memory)} memory`,
    gpu && formatQuantity(gpu, 'GPU'),
    disk && `${size(disk)} disk`,
    ...Object.entries(custom).map(([name, amount]) => `${amount} ${name}`),
  ]
    .filter(Boolean)
    .join(', ');
}

export function Attempts({ job: { id, attempts } }: { readonly job: JobView }): VNode {
  // Not every machine can measure these.
  const bytesColumn = (title: string, of: (usage: Usage) => number | null | undefined): Column<AttemptView> | false => {
    const cell = ({ usage }: AttemptView): string => {
      const bytes = usage && of(usage);
      return typeof bytes === 'number' ? formatSize(bytes) : '';
    };
    return attempts.some((attempt) => cell(attempt) !== '') && { title, kind: 'number', cell };
  };
  const columns: readonly (Column<AttemptView> | false)[] = [
    {
      title: 'Attempt',
      cell: ({ attempt }) => <a href={pathTo(['jobs', id], { attempt })}>Log of attempt {attempt}</a>,
    },
    { title: 'State', cell: ({ state }) => <State state={state} /> },
    { title: 'Reason', kind: 'main', cell: (attempt) => <span class="job-reason">{describeEnd(attempt)}</span> },
    { title: 'Machine', cell: (attempt) => <MachineLink attempt={attempt} /> },
    { title: 'Started', cell: ({ startedAt }) => startedAt && <Ago time={startedAt} /> },
    { title: 'Duration', kind: 'number', cell: (attempt) => <RunTime attempt={attempt} /> },
    {
      title: 'CPU time',
      kind: 'number',
      cell: ({ usage }) => usage && formatDuration(usage.cpuUserMs + usage.cpuSystemMs),
    },
    bytesColumn('Peak memory', (usage) => usage.memoryPeakBytes ?? usage.maxRssBytes),
    bytesColumn('Read', (usage) => usage.readBytes),
    bytesColumn('Written', (usage) => usage.writtenBytes),
    {
      title: 'Artifacts',
      cell: ({ attempt, outputs }) =>
        outputs && (
          <a href={pathTo(['jobs', id], { tab: 'artifacts', attempt })}>
            {formatQuantity(outputs.entries, 'entry', 'entries')}
          </a>
        ),
    },
  ];
  return (
    <Table label="Attempts" rows={attempts.toReversed()} keyOf={({ attempt }) => `${attempt}`} columns={columns} />
  );
}

function describeEnd({ reason, signal, exitCode }: AttemptView): string {
  return reason ?? signal ?? (exitCode === null ? '' : `exit code ${exitCode}`);
}
