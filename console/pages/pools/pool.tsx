import type { VNode } from 'preact';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { formatShortDuration, formatNumber } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { type Refresh, useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { Chart } from '../../pictures/chart.tsx';
import { pathTo, useLocation } from '../../routing/location.ts';
import { LoadHistory } from '../../shared/load-history.tsx';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { State } from '../../ui/state.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { PoolActions } from './pool-actions.tsx';
import { describeActivity, describeMachine, PoolState, countMachines } from './pool-state.tsx';

const PAGE = 50;
/** The page also polls, because teams get no events about pools. */
const REFRESH: Refresh = { on: ({ kind }) => kind === 'pool' || kind === 'machine', everyMs: 5000 };

export function PoolPage({ id: name }: { readonly id: string }): VNode {
  const query = useQuery([name], (signal) => client.call('GET /v1/pools/:name', { params: { name }, signal }), REFRESH);
  const pool = query.value;
  return (
    <Page
      title={name}
      trail={[['Pools', pathTo(['pools'])]]}
      status={pool && <PoolState pool={pool} />}
      actions={pool && <PoolActions pool={pool} />}
    >
      <Loaded query={query}>
        {(found) => (
          <>
            <Summary pool={found} />
            <LoadHistory period="day" pool={name}>
              {({ start, stepMs, pools, running }) => {
                const values = pools[0]?.machines ?? running.map((known) => (known === null ? null : 0));
                return (
                  <Chart
                    title="Size"
                    start={start}
                    stepMs={stepMs}
                    series={[{ name: 'machines', tone: 'active', values }]}
                  />
                );
              }}
            </LoadHistory>
            <Machines name={name} />
            {found.projectHours.length > 0 && (
              <Section title="Machine hours used by projects">
                <Facts
                  facts={Object.fromEntries(
                    found.projectHours.map(({ project, hours }) => [
                      project ?? 'further projects',
                      formatNumber(hours),
                    ]),
                  )}
                />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Summary({ pool }: { readonly pool: PoolView }): VNode {
  const { state, problem, mismatch, settings, startMs, machineHours } = pool;
  const { driver, machine, min = 0, max, spare = 0, projects, idleTime, lifetime } = settings;
  const toneWithoutProblem = state === 'active' ? 'off' : 'warn';
  return (
    <>
      <div class={`notice ${(problem ?? mismatch) === null ? toneWithoutProblem : 'bad'}`}>
        <p>{describeActivity(pool)}</p>
        {problem && (
          <p>
            {state !== 'active' && `Its last problem: ${problem.message}. `}
            The problem began <Ago time={problem.since} />. Next try: <Ago time={problem.retryAt} />.
          </p>
        )}
      </div>
      <Facts
        facts={{
          Machines: formatNumber(countMachines(pool)),
          Limits: `${min} to ${formatNumber(max)}, ${spare} spare`,
          'Each machine': describeMachine(pool),
          Engine: driver.engine ?? driver.kind,
          Projects: projects?.join(', ') ?? 'all',
          Labels:
            machine.labels &&
            Object.entries(machine.labels)
              .map((label) => label.join('='))
              .join(', '),
          'Idle time': idleTime,
          Lifetime: lifetime,
          'Time to start': startMs !== null && formatShortDuration(startMs),
          'Machine hours': formatNumber(machineHours),
        }}
      />
    </>
  );
}

function Machines({ name }: { readonly name: string }): VNode {
  const cursor = useLocation().searchParams.get('after') ?? undefined;
  const query = useQuery(
    [name, cursor],
    (signal) =>
      client.call('GET /v1/pools/:name/machines', { params: { name }, query: { limit: PAGE, cursor }, signal }),
    REFRESH,
  );
  return (
    <Section title="Machines">
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            <Table
              label="Machines of the pool"
              rows={items}
              keyOf={(one) => one.name}
              empty={<Empty title="The pool has no machines now" />}
              columns={[
                {
                  title: 'Machine',
                  cell: (one) =>
                    one.worker !== null && can('runners:read') ? (
                      <a href={pathTo(['machines', one.worker])}>{one.name}</a>
                    ) : (
                      one.name
                    ),
                },
                { title: 'State', cell: ({ state, lostAt }) => <State state={lostAt === null ? state : 'lost'} /> },
                { title: 'Jobs', kind: 'number', cell: ({ jobs }) => formatNumber(jobs) },
                {
                  title: 'Ended attempts',
                  kind: 'number',
                  isOptional: true,
                  cell: ({ attempts }) => formatNumber(attempts),
                },
                { title: 'Requested', isOptional: true, cell: ({ requestedAt }) => <Ago time={requestedAt} /> },
                {
                  title: 'Message',
                  kind: 'main',
                  isOptional: true,
                  cell: ({ message }) => <span title={message ?? undefined}>{message}</span>,
                },
              ]}
            />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Section>
  );
}
