import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { LoadHistoryView } from '../../../src/api/views/load-view.ts';
import { formatShortDuration, formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pipelineLabel } from '../../../src/api/wording/pipeline-number.ts';
import { canSomewhere } from '../../api/user.ts';
import { Chart, type Series } from '../../pictures/chart.tsx';
import { pathTo } from '../../routing/location.ts';
import { LoadHistory } from '../../shared/load-history.tsx';
import { HowToAddMachine, MachineTable } from '../../shared/machine-table.tsx';
import { Command } from '../../ui/command.tsx';
import { Empty, Page, Section } from '../../ui/page.tsx';
import { Loaded, Problem } from '../../ui/problem.tsx';
import { State, type Tone } from '../../ui/state.tsx';
import { Table } from '../../ui/table.tsx';
import { Ago, Span } from '../../ui/time.tsx';
import { Attention, concernsOf } from './attention.tsx';
import { type Situation, useSituation } from './use-situation.ts';

const POOL_TONES: readonly Tone[] = ['active', 'good', 'warn', 'off'];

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
        {runners ? `${formatNumber(cpu)} of ${formatQuantity(runners.cpu, 'CPU')}` : formatQuantity(cpu, 'CPU')}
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
        of {formatQuantity(lastHour.finished, 'finished job')}
        {lastHour.unknownMinutes > 0 && `; ${formatShortDuration(60_000 * lastHour.unknownMinutes)} not recorded`}
      </Figure>
      {runners && (
        <Figure title="Machines that take jobs" value={working ?? 0} href={pathTo(['machines'])}>
          {formatNumber(runners.counts.busy)} busy, {formatNumber(runners.counts.idle)} idle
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
      {title} <b>{formatNumber(value)}</b> <small>{children}</small>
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
            cell: (one) => <a href={pathTo(['pipelines', one.id])}>{pipelineLabel(one) || shortId(one.id)}</a>,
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

/** Shows what a new cluster, or a new team, needs to get started. */
function FirstSteps({ hasJobs, load: { runners }, pools }: Situation): VNode | null {
  const hasNoMachine = runners?.busiest.length === 0 && pools.length === 0;
  if (hasJobs && !hasNoMachine) return null;
  return (
    <div class="columns">
      {!hasJobs && (
        <Empty title="Submit a first job">
          <p>A job is a command that the cluster runs on one of its machines.</p>
          <Command text="quorate run -- echo hello" />
          {canSomewhere('jobs:write') && <LazySubmitJob />}
        </Empty>
      )}
      {runners !== null && (
        <Empty title={hasNoMachine ? 'Add a machine: there is none to run jobs' : 'Add a machine'}>
          <HowToAddMachine />
        </Empty>
      )}
    </div>
  );
}

/** Loads the button that submits a job on demand, because only an empty cluster needs its code in the first view. */
function LazySubmitJob(): VNode {
  const [button, setButton] = useState<VNode | null>(null);
  useEffect(() => {
    import('../../shared/submit-job.tsx').then(
      ({ SubmitJob }) => setButton(<SubmitJob />),
      (error: unknown) => setButton(<Problem error={error} />),
    );
  }, []);
  return <div aria-busy={button === null}>{button}</div>;
}

function LoadCharts(): VNode {
  return (
    <LoadHistory period="hour">
      {(history) => (
        <div class="charts">
          {Object.entries(seriesByChart(history)).map(
            ([title, series]) =>
              series.length > 0 && (
                <Chart key={title} title={title} start={history.start} stepMs={history.stepMs} series={series} />
              ),
          )}
        </div>
      )}
    </LoadHistory>
  );
}

function seriesByChart(history: LoadHistoryView): Readonly<Record<string, readonly Series[]>> {
  const { stepMs, running, queued, finished, failed, cpu, cpuTotal, pools } = history;
  return {
    Jobs: [
      { name: 'running', tone: 'active', values: running },
      { name: 'queued', tone: 'warn', values: queued },
    ],
    [`Jobs ended per ${stepMs === 60_000 ? 'minute' : `${stepMs / 60_000} minutes`}`]: [
      { name: 'all', tone: 'active', values: finished },
      { name: 'failed', tone: 'bad', values: failed },
    ],
    CPUs: [
      { name: 'in use', tone: 'active', values: cpu },
      ...(cpuTotal === null ? [] : [{ name: 'total', tone: 'off', values: cpuTotal } as const]),
    ],
    [pools.length > POOL_TONES.length ? 'Machines of the largest pools' : 'Machines of pools']: pools
      .toSorted((a, b) => highestValue(b.machines) - highestValue(a.machines))
      .slice(0, POOL_TONES.length)
      .map(({ name, machines }, at) => ({ name, tone: POOL_TONES[at] ?? 'off', values: machines })),
  };
}

function highestValue(values: Series['values']): number {
  return Math.max(...values.map((value) => value ?? 0));
}
