import type { VNode } from 'preact';
import type { QueueView } from '../../../src/api/views/queue-view.ts';
import { formatNumber, formatShare, formatSize } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { type Refresh, useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { JobList } from '../../shared/job-table.tsx';
import { Command } from '../../ui/command.tsx';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { type Column, Pager, Table } from '../../ui/table.tsx';
import { UsageMeter } from './limits-and-use.tsx';
import { usePageQuery } from './paging.ts';
import { ConfigureQueue, QueueActions } from './queue-actions.tsx';

const REFRESH: Refresh = { on: ({ kind }) => kind === 'queue' || kind === 'job' };
const PROJECT_ROWS = 100;

export function QueuesPage(): VNode {
  const page = usePageQuery();
  const query = useQuery([page], (signal) => client.queues.list(page, { signal }), REFRESH);
  return (
    <Page title="Queues" actions={can('cluster:write') && <ConfigureQueue />}>
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            <Table
              label="Queues"
              rows={items}
              keyOf={({ name }) => name}
              columns={[
                { title: 'Queue', kind: 'main', cell: ({ name }) => <a href={pathTo(['queues', name])}>{name}</a> },
                { title: 'State', cell: stateOf },
                ...columnsOfUse<QueueView>(({ limits }) => limits),
                { title: 'Weight', kind: 'number', isOptional: true, cell: ({ weight }) => weight },
                can('cluster:write') && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: (queue) => <QueueActions queue={queue} />,
                },
              ]}
              empty={
                <Empty title="No queue has settings or unfinished jobs.">
                  <p>A queue exists as soon as a job names it.</p>
                  <Command text="quorate submit --queue builds -- make" />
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

export function QueuePage({ id }: { readonly id: string }): VNode {
  const query = useQuery([id], (signal) => client.queues.get(id, { signal }), REFRESH);
  const { value } = query;
  return (
    <Page
      title={id}
      trail={[['Queues', pathTo(['queues'])]]}
      status={value && stateOf(value)}
      actions={value && can('cluster:write') && <QueueActions queue={value} />}
    >
      <Loaded query={query}>
        {(queue) => (
          <>
            <Facts
              facts={{
                ...Object.fromEntries(
                  columnsOfUse<QueueView>(({ limits }) => limits).map(({ title, cell }) => [title, cell(queue)]),
                ),
                Weight: queue.weight,
                Strategy: queue.strategy,
                Preemption: queue.preemption,
                'Memory requests': queue.memory,
                Isolation: queue.isolation?.join(', ') ?? 'any',
              }}
            />
            {queue.projects.length > 0 && (
              <Section
                title={queue.projects.length > PROJECT_ROWS ? `The ${PROJECT_ROWS} largest projects` : 'Projects'}
              >
                <Table
                  label="Use by project"
                  rows={queue.projects.toSorted((a, b) => b.share - a.share).slice(0, PROJECT_ROWS)}
                  keyOf={({ project }) => project}
                  columns={[
                    {
                      title: 'Project',
                      kind: 'main',
                      cell: ({ project }) => <a href={pathTo(['jobs'], { queue: id, project })}>{project}</a>,
                    },
                    ...columnsOfUse(() => queue.projectLimits),
                  ]}
                />
              </Section>
            )}
            <Section
              title="Waiting jobs"
              actions={<a href={pathTo(['jobs'], { queue: id })}>All jobs of this queue</a>}
            >
              {queue.queued === 0 ? (
                <Empty title="No job waits for a machine." />
              ) : (
                <JobList filter={{ queue: id, state: 'queued' }} />
              )}
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function stateOf({ paused }: QueueView): VNode {
  return <State state={paused ? 'paused' : 'open'} />;
}

function columnsOfUse<Row extends Pick<QueueView, 'queued' | 'running' | 'used' | 'share'>>(
  limitsOf: (row: Row) => QueueView['limits'],
): Column<Row>[] {
  return [
    { title: 'Queued', kind: 'number', cell: ({ queued }) => formatNumber(queued) },
    {
      title: 'Running',
      kind: 'number',
      cell: (row) => <UsageMeter used={row.running} limit={limitsOf(row).running} />,
    },
    {
      title: 'CPUs',
      kind: 'number',
      isOptional: true,
      cell: (row) => <UsageMeter used={row.used.cpu} limit={limitsOf(row).cpu} />,
    },
    {
      title: 'Memory',
      kind: 'number',
      isOptional: true,
      cell: (row) => <UsageMeter used={row.used.memory} limit={limitsOf(row).memory} format={formatSize} />,
    },
    { title: 'Share of cluster', kind: 'number', isOptional: true, cell: ({ share }) => formatShare(share) },
  ];
}
