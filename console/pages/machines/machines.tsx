import type { VNode } from 'preact';
import type { RunnerSummary } from '../../../src/api/load/runner-summary.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { useLocation } from '../../routing/location.ts';
import { CONDITION_TONES, HowToAddMachine, machineName, MachineTable } from '../../shared/machine-table.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager } from '../../ui/table.tsx';
import { MachineMap } from './machine-map.tsx';

const PAGE = 50;
const REFRESH_MS = 5000;
/** With more machines, jobs change so often that the list is only read at intervals. */
const LIVE_MACHINES = 100;

export function MachinesPage(): VNode {
  const query: Query<readonly RunnerSummary[]> = useQuery(
    [],
    async (signal) => (await client.call('GET /v1/load/runners', { signal })).items,
    {
      on: ({ kind }): boolean => (kind === 'runner' || kind === 'job') && (query.value?.length ?? 0) <= LIVE_MACHINES,
      everyMs: REFRESH_MS,
    },
  );
  return (
    <Page title="Machines">
      <Loaded query={query}>
        {(all) =>
          all.length > 0 ? (
            <Machines all={all} />
          ) : (
            <Empty title="No machine runs jobs yet">
              <HowToAddMachine />
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}

function Machines({ all }: { readonly all: readonly RunnerSummary[] }): VNode {
  const { search = '', state, pool, after = '' } = Object.fromEntries(useLocation().searchParams);
  const matching = all
    .filter((one) => (state ?? one.condition) === one.condition && (pool ?? one.pool) === one.pool)
    .filter((one) => keyOf(one).toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  const rest = matching.filter((one) => keyOf(one) > after);
  const last = rest.length > PAGE ? rest[PAGE - 1] : undefined;
  return (
    <>
      <Filters
        filters={[
          { name: 'search', title: 'Name or id' },
          { name: 'state', title: 'State', choices: Object.keys(CONDITION_TONES) },
          { name: 'pool', title: 'Pool', choices: all.map((one) => one.pool ?? '').sort() },
        ]}
      />
      {matching.length > 0 && <MachineMap machines={matching} />}
      <MachineTable machines={rest.slice(0, PAGE)} empty={<Empty title="No machine matches these filters" />} />
      <Pager next={last && keyOf(last)} />
    </>
  );
}

function keyOf(machine: RunnerSummary): string {
  return `${machineName(machine)} ${machine.id}`;
}
