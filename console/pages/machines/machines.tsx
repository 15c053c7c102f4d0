import type { VNode } from 'preact';
import type { RunnerCondition, RunnerSummary } from '../../../src/api/views/runner-summary.ts';
import { formatNumber, formatQuantity } from '../../../src/api/wording/format.ts';
import { client } from '../../api/client.ts';
import { type Query, useQuery } from '../../api/use-query.ts';
import { navigate, pathTo, useLocation } from '../../routing/location.ts';
import { CONDITION_TONES, HowToAddMachine, shownMachineName, MachineTable } from '../../shared/machine-table.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Page } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager } from '../../ui/table.tsx';

const PAGE = 50;
const REFRESH_MS = 5000;
/** Up to this many machines, each event refreshes the list. With more, jobs change so often that it is only polled. */
const LIVE_MACHINES = 100;

/** The largest number of machines for which the map has large cells. */
const LARGE_CELLS = 150;
const MARKS: Readonly<Record<RunnerCondition, string>> = {
  busy: '',
  idle: '',
  draining: '↓',
  stopped: '–',
  paused: '!',
  lost: '×',
};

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
    .filter((one) => sortKey(one).toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  const rest = matching.filter((one) => sortKey(one) > after);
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
      <Pager next={last && sortKey(last)} />
    </>
  );
}

function sortKey(machine: RunnerSummary): string {
  return `${shownMachineName(machine)} ${machine.id}`;
}

/**
 * Draws one cell for each machine. The map is only a picture: the table below it serves keyboards and screen readers.
 */
function MachineMap({ machines }: { readonly machines: readonly RunnerSummary[] }): VNode {
  const pools = [...Map.groupBy(machines, ({ pool }) => pool ?? '')].sort(([a], [b]) => (a < b ? -1 : 1));
  const open = ({ target }: Event): void => {
    const id = (target as HTMLElement).dataset['id'];
    if (id !== undefined) navigate(pathTo(['machines', id]));
  };
  return (
    <div class={`panel stack machine-map ${machines.length > LARGE_CELLS ? 'dense' : ''}`}>
      <div class="machine-pools" onClick={open}>
        {pools.map(([pool, ofPool]) => (
          <div key={pool} class="section">
            <p>
              <span class="strong">{pool || 'Without a pool'}</span> <small>{describeLoad(ofPool)}</small>
            </p>
            <div class="machine-cells" role="img" aria-label={describeConditions(ofPool)}>
              {ofPool.map((one) => (
                <span
                  key={one.id}
                  class={`machine-cell ${cellTone(one.condition)}`}
                  style={{ backgroundSize: `100% ${filledPercent(one)}%` }}
                  data-id={one.id}
                  data-mark={MARKS[one.condition]}
                  title={`${shownMachineName(one)}: ${one.condition}, ${formatQuantity(one.jobs, 'job')}, ${formatNumber(one.cpuUsed)} of ${formatQuantity(one.cpu, 'CPU')}`}
                />
              ))}
            </div>
          </div>
        ))}
      </div>
      <small class="row machine-legend" aria-hidden="true">
        {(Object.keys(MARKS) as RunnerCondition[]).map((condition) => (
          <span class="row">
            <span
              class={`machine-cell ${cellTone(condition)}`}
              style={{ backgroundSize: condition === 'busy' ? '100% 60%' : '0' }}
              data-mark={MARKS[condition]}
            />
            {condition === 'busy' ? 'busy: filled by CPUs in use' : condition}
          </span>
        ))}
      </small>
    </div>
  );
}

function cellTone(condition: RunnerCondition): string {
  return condition === 'idle' ? 'off' : CONDITION_TONES[condition];
}

/** Returns how much of a machine's cell is filled. Even the smallest job fills enough to be seen. */
function filledPercent({ jobs, cpu, cpuUsed }: RunnerSummary): number {
  return jobs === 0 ? 0 : Math.max(15, cpu > 0 ? Math.round((100 * cpuUsed) / cpu) : 100);
}

function describeLoad(machines: readonly RunnerSummary[]): string {
  const sum = (field: 'cpu' | 'cpuUsed'): number => machines.reduce((total, one) => total + one[field], 0);
  return `${formatQuantity(machines.length, 'machine')}, ${formatNumber(sum('cpuUsed'))} of ${formatQuantity(sum('cpu'), 'CPU')} in use`;
}

function describeConditions(machines: readonly RunnerSummary[]): string {
  const groups = Map.groupBy(machines, ({ condition }) => condition);
  return Array.from(groups, ([condition, { length }]) => `${length} ${condition}`).join(', ');
}
