import type { MachineView, PoolView } from '../../../../src/api/views/pool-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import { formatCount, formatShortDuration, formatSize } from '../../../../src/api/wording/format.ts';
import { shortId } from '../../../../src/base/object-names.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { expandSizeUnit, parseSize } from '../../../../src/base/units.ts';
import type { PoolRequest, PoolsClient } from '../../../../src/client/resources/machine-clients.ts';
import { inputName, readText } from '../../../client/read-input.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { formatLabels } from '../../terminal/format-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { Result } from '../../terminal/result.ts';
import { formatFields, listResult, table } from '../../terminal/table.ts';
import type { POOL } from './pool-commands.ts';

const MANAGER_POLLS = { count: 10, pauseMs: 200 } as const;

export const pool: Action<typeof POOL> = {
  async set(context, { name, file }, options) {
    const { parsePoolFile } = await import('./pool-file.ts');
    const settings = parsePoolFile(await readText(file, context.stdin, 'specBytes'), inputName(file)) as PoolRequest;
    const { pools } = connect(context, options);
    if (options.dryRun !== true) return poolResult(await untilPoolHasManager(pools, await pools.set(name, settings)));
    const check = await pools.check(name, settings);
    return { value: check, text: plain(check.message), note: `Checked by ${check.member}. Nothing was changed.` };
  },
  async list(context, _, options) {
    const { pools } = connect(context, options);
    return listResult(await readAllPages((query) => pools.list(query)), {
      heading: HEADING,
      rowOf: poolRow,
      optional: OPTIONAL,
    });
  },
  async show(context, { name }, options) {
    const { pools } = connect(context, options);
    const view = await pools.get(name);
    const machineList = await readAllPages((query) => pools.machines(name, query));
    const text = (columns: number | null): string =>
      machineList.length === 0
        ? describePool(view, columns)
        : `${describePool(view, columns)}\n\n${table(MACHINE_HEADING, machineList.map(machineRow), columns, ['WORKER', 'ID'])}`;
    return { value: { ...view, machineList }, text };
  },
  async pause(context, { name }, options) {
    return poolResult(await connect(context, options).pools.pause(name));
  },
  async resume(context, { name }, options) {
    return poolResult(await connect(context, options).pools.resume(name));
  },
  async delete(context, { name }, { force, ...options }) {
    await connect(context, options).pools.delete(name, { force: force === true });
    const note = force
      ? 'Check in the engine that none of its machines is left.'
      : 'It is listed until its machines have finished their jobs and are gone.';
    return { value: { name, deleted: true }, text: `${name} deleted`, note };
  },
};

/** Waits briefly until the pool has a manager, which the leader chooses a moment after the pool is created. */
export async function untilPoolHasManager(pools: Pick<PoolsClient, 'get'>, created: PoolView): Promise<PoolView> {
  let view = created;
  try {
    for (let polls = 0; view.manager === null && polls < MANAGER_POLLS.count; polls += 1) {
      await sleep(MANAGER_POLLS.pauseMs);
      view = await pools.get(view.name);
    }
  } catch {
    // A failed poll is ignored, because the pool has been set and the command has therefore succeeded.
  }
  return view;
}

async function readAllPages<Item>(
  read: (query: { limit: number; cursor?: string }) => Promise<Page<Item>>,
): Promise<Item[]> {
  let page = await read({ limit: LIMITS.listMax });
  const items = [...page.items];
  while (page.nextCursor !== null) {
    page = await read({ limit: LIMITS.listMax, cursor: page.nextCursor });
    items.push(...page.items);
  }
  return items;
}

function poolResult(view: PoolView): Result {
  return { value: view, text: (columns) => describePool(view, columns) };
}

function describePool(view: PoolView, columns: number | null): string {
  const manager = view.manager === null || columns === null ? view.manager : shortId(view.manager);
  const { settings, problem, projectHours } = view;
  const { driver, machine, min = 0, max, spare = 0, periods = [], jobsPerMachine } = settings;
  const counts = Object.entries(view.machines).flatMap(([state, count]) => (count === 0 ? [] : [`${count} ${state}`]));
  const hours = projectHours.map(({ project, hours: used }) => `${project ?? 'others'} ${used.toFixed(2)}`);
  return formatFields([
    ['pool', view.name],
    ['state', view.state],
    ['engine', (driver.engine ?? driver.kind) === driver.kind ? driver.kind : `${driver.engine} (${driver.kind})`],
    ['manager', manager ?? 'none: it needs a live member with the engine'],
    ['machine', sizeOf(view)],
    ['labels', machine.labels === undefined ? null : formatLabels(machine.labels)],
    ['isolation', machine.isolation?.join(', ') ?? 'process'],
    ['privileged', machine.privileged ? 'allowed' : null],
    ['projects', settings.projects?.join(', ') ?? 'all'],
    [
      'size',
      `${min} to ${max}, ${spare} spare${periods.length === 0 ? '' : ` outside ${formatCount(periods.length, 'period')}`}`,
    ],
    ['spare factor', settings.spareFactor?.toString() ?? null],
    ['idle time', settings.idleTime ?? null],
    ['lifetime', settings.lifetime ?? null],
    ['replaced after', jobsPerMachine === undefined ? null : formatCount(jobsPerMachine, 'job')],
    ['cost', String(settings.cost)],
    ['machines', counts.join(', ') || 'none'],
    ['time to start', view.startMs === null ? null : formatShortDuration(view.startMs)],
    ['machine hours', `${view.machineHours.toFixed(2)}${hours.length === 0 ? '' : `; used by ${hours.join(', ')}`}`],
    [
      'problem',
      problem &&
        `${problem.message} (${problem.kind}, since ${problem.since}${problem.failures === 0 ? '' : `, next try at ${problem.retryAt}`})`,
    ],
    ['jobs wait because', view.mismatch],
  ]);
}

function sizeOf({ settings: { machine } }: PoolView): string {
  const { cpu, memory, gpu = 0 } = machine;
  const bytes = parseSize(typeof memory === 'string' ? expandSizeUnit(memory) : memory);
  return [formatCount(cpu, 'CPU'), formatSize(bytes), ...(gpu === 0 ? [] : [formatCount(gpu, 'GPU')])].join(', ');
}

const HEADING = ['POOL', 'STATE', 'ENGINE', 'MACHINE', 'STARTING', 'RUNNING', 'ENDING', 'MAX', 'PROBLEM'];
const OPTIONAL = ['MACHINE', 'ENGINE', 'ENDING'];

function poolRow(view: PoolView): readonly string[] {
  const { name, state, settings, problem } = view;
  const { requested, starting, running, draining, stopping } = view.machines;
  const counts = [requested + starting, running, draining + stopping, settings.max].map(String);
  const why = view.manager === null ? 'no manager' : (problem?.message ?? view.mismatch ?? '');
  return [name, state, settings.driver.engine ?? settings.driver.kind, sizeOf(view), ...counts, why];
}

const MACHINE_HEADING = ['MACHINE', 'STATE', 'AGE', 'JOBS', 'ID', 'WORKER', 'MESSAGE'];

function machineRow({ name, state, lostAt, requestedAt, jobs, id, worker, message }: MachineView): readonly string[] {
  const age = formatShortDuration(Math.max(0, Date.now() - Date.parse(requestedAt)));
  return [name, lostAt === null ? state : `${state} (lost)`, age, String(jobs), id ?? '', worker ?? '', message ?? ''];
}
