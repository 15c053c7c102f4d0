import type { VNode } from 'preact';
import { formatNumber } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { Command } from '../../ui/command.tsx';
import { Empty, Meter, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager, Table } from '../../ui/table.tsx';
import { SetPool } from './pool-actions.tsx';
import { describeActivity, describeMachine, PoolState, countMachines } from './pool-state.tsx';

const PAGE = 50;
const REFRESH_MS = 5000;

export function PoolsPage(): VNode {
  const cursor = useLocation().searchParams.get('after') ?? undefined;
  const query = useQuery(
    [cursor],
    (signal) => client.call('GET /v1/pools', { query: { limit: PAGE, cursor }, signal }),
    {
      on: ({ kind }) => kind === 'pool' || kind === 'machine',
      everyMs: REFRESH_MS,
    },
  );
  return (
    <Page title="Pools" actions={can('admin') && <SetPool />}>
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            <Table
              label="Pools"
              rows={items}
              keyOf={({ name }) => name}
              empty={
                <Empty title="No pools yet">
                  <p>
                    A pool starts machines when jobs wait, and removes them when they are idle. An administrator creates
                    one:
                  </p>
                  <Command text="quorate pool set NAME settings.json" />
                </Empty>
              }
              columns={[
                { title: 'Pool', cell: ({ name }) => <a href={pathTo(['pools', name])}>{name}</a> },
                { title: 'State', cell: (pool) => <PoolState pool={pool} /> },
                {
                  title: 'Machines',
                  cell: (pool) => (
                    <Meter
                      used={countMachines(pool)}
                      total={pool.settings.max}
                      text={`${formatNumber(countMachines(pool))} of ${formatNumber(pool.settings.max)}`}
                    />
                  ),
                },
                {
                  title: 'Activity',
                  kind: 'main',
                  isOptional: true,
                  cell: (pool) => <span title={describeActivity(pool)}>{describeActivity(pool)}</span>,
                },
                { title: 'Each machine', isOptional: true, cell: describeMachine },
                {
                  title: 'Machine hours',
                  kind: 'number',
                  isOptional: true,
                  cell: ({ machineHours }) => formatNumber(machineHours),
                },
              ]}
            />
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
