import type { VNode } from 'preact';
import { lastAttemptTimes } from '../../../src/api/views/attempt-times.ts';
import type { JobDefinitionView } from '../../../src/api/views/generated-layer-types.ts';
import type { AttemptView, JobView } from '../../../src/api/views/job-view.ts';
import { formatShortDuration, formatQuantity, formatSeconds, formatSize } from '../../../src/api/wording/format.ts';
import { withoutTies } from '../../../src/api/wording/job-form.ts';
import { requestedMemoryOf } from '../../../src/api/wording/requested-memory.ts';
import { runnerName, shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { shownTimes } from '../../pictures/bar.ts';
import { pathTo } from '../../routing/location.ts';
import { Author, Commit } from '../../shared/commit.tsx';
import { MachineLink, RunTime } from '../../shared/job-table.tsx';
import { jobSpans, readyTime } from '../../shared/job-times.ts';
import { Facts } from '../../ui/page.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Ago, useNow } from '../../ui/time.tsx';
import { WebLink } from '../../ui/web-link.tsx';
import { PipelineLink, TestRunLinks, useTestRunsOf } from './job-links.tsx';
import { originOf, SERVER_LABELS } from './job-origin.ts';
import { NeededJobLinks, useDependencies, useNeeds } from './needed-jobs.tsx';
import { ReuseOutcome } from './reuse-outcome.tsx';

type Usage = NonNullable<AttemptView['usage']>;

interface JobFactsProps {
  readonly job: JobView;
  /** The job's definition in its pipeline, or null if it belongs to none or the plan was not read. */
  readonly definition: JobDefinitionView | null;
}

export function JobFacts({ job, definition }: JobFactsProps): VNode {
  const { project, queue, group, parent, schedule, spec, attempts } = job;
  const { labels: { invocation } = {}, image } = spec;
  const origin = originOf(job);
  const isInPipeline = origin.kind === 'pipeline';
  const runs = useTestRunsOf(job);
  const pipeline = isInPipeline ? origin.pipeline : runs[0]?.pipeline;
  const commit = origin.kind === 'server' ? origin.commit : definition?.commit;
  const needs = useNeeds(job, definition?.needs ?? []);
  const dependencies = useDependencies(job);
  // A pipeline submits a job only after its dependencies have ended, so omitted dependencies do not affect its wait.
  const knowsReadyTime = dependencies.isLoaded && (dependencies.omitted === 0 || isInPipeline);
  const readyAt = knowsReadyTime ? readyTime(dependencies.shown.map((one) => one.job)) : Infinity;
  const last = attempts.at(-1);
  const times = lastAttemptTimes(attempts);
  const tags = Object.entries(withoutTies(spec).labels ?? {}).filter(
    ([name]) => origin.kind !== 'server' || !SERVER_LABELS.has(name),
  );
  const link = (area: string, id: string): VNode => <a href={pathTo([area, id])}>{shortId(id)}</a>;
  return (
    <Facts
      facts={{
        Duration: times && <RunTime attempt={times} />,
        'Exit code': job.signal ?? job.exitCode,
        Reuse: job.reuse && <ReuseOutcome reuse={job.reuse} />,
        Submitted: (
          <>
            <Ago time={job.submittedAt} /> by{' '}
            {job.submittedBy.startsWith('job:') ? 'a job' : job.submittedBy.replace(/^token:/, '')}
          </>
        ),
        Waited: readyAt < Infinity && <Waited job={job} readyAt={readyAt} />,
        Machine: last && <NamedMachine attempt={last} />,
        Devices: last?.devices && <Devices devices={last.devices} />,
        Project: <a href={pathTo(['jobs'], { project })}>{project}</a>,
        Queue: <a href={pathTo(['jobs'], { queue })}>{queue}</a>,
        Requests: describeRequests(job),
        Image: typeof image === 'object' ? image.name : image,
        Pipeline: pipeline && <PipelineLink id={pipeline} />,
        'At GitLab': origin.kind === 'server' && <WebLink url={origin.url}>Job #{origin.id}</WebLink>,
        Commit: commit && <Commit sha={commit.sha} url={commit.url} />,
        Author: commit?.author && <Author author={commit.author} />,
        Tests: runs.length > 0 && <TestRunLinks runs={runs} job={job} />,
        Group: group !== null && !isInPipeline && link('groups', group),
        ID: <code title={job.id}>{shortId(job.id)}</code>,
        Parent: parent && link('jobs', parent),
        Build: invocation && <a href={pathTo(['builds', invocation], { project })}>{shortId(invocation)}</a>,
        Schedule: schedule && <a href={pathTo(['schedules', schedule.name], { project })}>{schedule.name}</a>,
        Needs: needs.shown.length > 0 && <NeededJobLinks needed={needs} />,
        [isInPipeline ? 'Artifacts from' : 'Depends on']: dependencies.shown.length > 0 && (
          <NeededJobLinks needed={dependencies} />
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

/** Shows how long a job waited for its first attempt, computed in the same way as in a timeline. */
function Waited({ job, readyAt }: { readonly job: JobView; readonly readyAt: number }): VNode {
  const spans = jobSpans(job, readyAt);
  const isWaiting = spans[0]?.kind === 'waiting' && spans[0].to === null;
  const { waiting } = shownTimes({ spans }, useNow(isWaiting));
  return <span class="nowrap">{isWaiting ? formatSeconds(waiting) : formatShortDuration(waiting)}</span>;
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

function Devices({ devices }: { readonly devices: NonNullable<AttemptView['devices']> }): VNode {
  return (
    <>
      {devices.map(({ kind, labels }) => (
        <div>{[kind, ...Object.entries(labels).map(([name, value]) => `${name}=${value}`)].join(', ')}</div>
      ))}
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

export function Attempts({ job }: { readonly job: JobView }): VNode {
  const { id, attempts } = job;
  // The outputs of a GitLab job include internal entries that the page hides, so their count would mislead.
  const isCounted = originOf(job).kind === 'submitted';
  // A column appears only if it has a value, because not every machine can measure memory and I/O.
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
      cell: ({ usage }) => usage && formatShortDuration(usage.cpuUserMs + usage.cpuSystemMs),
    },
    bytesColumn('Peak memory', (usage) => usage.memoryPeakBytes ?? usage.maxRssBytes),
    attempts.some((attempt) => requestedMemoryOf(job, attempt) > 0) && {
      title: 'Requested',
      kind: 'number',
      cell: (attempt) => formatSize(requestedMemoryOf(job, attempt)),
    },
    bytesColumn('Read', (usage) => usage.readBytes),
    bytesColumn('Written', (usage) => usage.writtenBytes),
    {
      title: 'Artifacts',
      cell: ({ attempt, outputs }) =>
        outputs && (
          <a href={pathTo(['jobs', id], { tab: 'artifacts', attempt })}>
            {isCounted ? formatQuantity(outputs.entries, 'entry', 'entries') : 'Show'}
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
