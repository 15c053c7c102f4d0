import type { VNode } from 'preact';
import type { AttemptView, JobView } from '../../../src/api/views/job-view.ts';
import { withoutTies } from '../../../src/api/wording/job-form.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { MachineOf, RunTime } from '../../shared/job-table.tsx';
import { countOf, formatBytes, shortId } from '../../ui/format.ts';
import { Facts } from '../../ui/page.tsx';
import { Ago, Span } from '../../ui/time.tsx';

const DEPENDENCIES_SHOWN = 8;

export function JobFacts({ job }: { readonly job: JobView }): VNode {
  const { project, queue, group, parent, schedule, spec, attempts } = job;
  const { labels = {}, dependsOn = [], image } = spec;
  const { invocation, 'pipeline.job': inPipeline } = labels;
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
        Requests: requestsOf(job),
        Image: typeof image === 'object' ? image.name : image,
        Pipeline: group !== null && inPipeline !== undefined && link('pipelines', group),
        Group: group !== null && inPipeline === undefined && link('groups', group),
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
  const name = value?.worker?.name ?? value?.hosted?.name;
  return name === undefined ? <MachineOf attempt={attempt} /> : <a href={pathTo(['machines', id])}>{name}</a>;
}

function requestsOf({ spec: { resources = {} } }: JobView): string {
  const { cpu = 1, memory, gpu, disk, custom = {} } = resources;
  const size = (amount: number | string): string => (typeof amount === 'number' ? formatBytes(amount) : amount);
  return [
    countOf(cpu, 'CPU'),
    memory && `${size(memory)} memory`,
    gpu && countOf(gpu, 'GPU'),
    disk && `${size(disk)} disk`,
    ...Object.entries(custom).map(([name, amount]) => `${amount} ${name}`),
  ]
    .filter(Boolean)
    .join(', ');
}
