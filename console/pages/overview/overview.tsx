import type { ComponentChildren, VNode } from 'preact';
import { pathTo } from '../../routing/location.ts';
import { MachineTable } from '../../shared/machine-table.tsx';
import { Command } from '../../ui/command.tsx';
import { countOf, formatCount, shortId } from '../../ui/format.ts';
import { Empty, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { Attention, concernsOf } from './attention.tsx';
import { FirstSteps } from './first-steps.tsx';
import { LoadCharts } from './load-charts.tsx';
import { type Situation, useSituation } from './use-situation.ts';

export function OverviewPage(): VNode {
  const query = useSituation();
  const concerns = query.value === undefined ? [] : concernsOf(query.value, Date.now());
  const isHealthy = !concerns.some(({ isOfCluster }) => isOfCluster);
  const status = query.value?.cluster && query.error === null && (
    <State state={isHealthy ? 'healthy' : 'degraded'} tone={isHealthy ? 'good' : 'warn'} />
  );
  return (
    <Page title="Overview" status={status}>
      <Loaded query={query}>
        {(situation) => (
          <>
            <Figures {...situation} />
            <FirstSteps {...situation} />
            <Attention concerns={concerns} />
            <LoadCharts />
            <div class="columns">
              <Pipelines {...situation} />
              <Machines {...situation} />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Figures({ load: { running, queued, cpu, oldestQueued, runners }, lastHour, cluster }: Situation): VNode {
  const working = runners && runners.counts.busy + runners.counts.idle;
  const alive = cluster?.members.filter(({ health }) => health === 'alive').length ?? 0;
  return (
    <div class="figures">
      <Figure title="Running" value={running} href={pathTo(['jobs'], { state: 'running' })}>
        {runners ? `${formatCount(cpu)} of ${countOf(runners.cpu, 'CPU')}` : countOf(cpu, 'CPU')}
      </Figure>
      <Figure title="Queued" value={queued} href={pathTo(['jobs'], { state: 'queued' })}>
        {oldestQueued ? (
          <>
            oldest submitted <Ago time={oldestQueued.submittedAt} />
          </>
        ) : (
          'no job waits for a machine'
        )}
      </Figure>
      <Figure title="Failed in the last hour" value={lastHour.failed} href={pathTo(['jobs'], { state: 'failed' })}>
        of {countOf(lastHour.finished, 'finished job')}
        {lastHour.unknownMinutes > 0 && `; ${lastHour.unknownMinutes} min not recorded`}
      </Figure>
      {runners && (
        <Figure title="Machines that take jobs" value={working ?? 0} href={pathTo(['machines'])}>
          {formatCount(runners.counts.busy)} busy, {formatCount(runners.counts.idle)} idle
        </Figure>
      )}
      {cluster && (
        <Figure title="Members alive" value={alive} href={pathTo(['members'])}>
          of {cluster.members.length}; {cluster.faultTolerance || 'none'} may fail
        </Figure>
      )}
    </div>
  );
}

interface FigureProps {
  readonly title: string;
  readonly value: number;
  readonly href: string;
  readonly children: ComponentChildren;
}

function Figure({ title, value, href, children }: FigureProps): VNode {
  return (
    <a class="panel" href={href}>
      {title} <b>{formatCount(value)}</b> <small>{children}</small>
    </a>
  );
}

function Pipelines({ pipelines }: Situation): VNode {
  return (
    <Section title="Recent pipelines" actions={<a href={pathTo(['pipelines'])}>All pipelines</a>}>
      <Table
        label="Pipelines"
        rows={pipelines}
        keyOf={({ id }) => id}
        empty={
          <Empty title="No pipelines yet">
            <p>In a repository with a .gitlab-ci.yml:</p>
            <Command text="quorate pipeline run" />
          </Empty>
        }
        columns={[
          {
            title: 'Pipeline',
            kind: 'main',
            cell: ({ id, name }) => <a href={pathTo(['pipelines', id])}>{name ?? shortId(id)}</a>,
          },
          { title: 'Status', cell: ({ status }) => <State state={status} /> },
          { title: 'Ref', isOptional: true, cell: ({ ref }) => ref },
          {
            title: 'Duration',
            kind: 'number',
            isOptional: true,
            cell: (one) => <Span from={one.createdAt} to={one.finishedAt} />,
          },
          { title: 'Started', kind: 'number', isOptional: true, cell: ({ createdAt }) => <Ago time={createdAt} /> },
        ]}
      />
    </Section>
  );
}

function Machines({ load: { runners } }: Situation): VNode | null {
  if (runners === null || runners.busiest.length === 0) return null;
  return (
    <Section title="Busiest machines" actions={<a href={pathTo(['machines'])}>All machines</a>}>
      <MachineTable machines={runners.busiest} isShort />
    </Section>
  );
}
