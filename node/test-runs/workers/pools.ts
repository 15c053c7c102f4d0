import type { RunnerView } from '../../../src/api/views/views.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { isolationConstraint, isolationOf } from '../../../src/jobs/isolation.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { formatConstraint, matches, parseConstraint } from '../../../src/resources/constraint.ts';
import { devicesOf } from '../../../src/resources/devices.ts';
import { expandSizeUnit, parseSize } from '../../../src/base/units.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { SiteRequest, WorkerOptions } from './site-request.ts';

type Labels = Readonly<Record<string, string>>;

/** Workers with equal jobs, which share what was prepared and compiled. */
export interface WorkerSet {
  /** Null: that of the device of each worker. */
  readonly pool: string | null;
  readonly constraints: readonly string[];
  readonly workers: number;
}

export interface Layout {
  readonly pools: readonly string[];
  readonly sets: readonly WorkerSet[];
}

/** For a token that may not list the runners. */
const WORKERS_UNSEEN = 8;
const PLATFORM = ['os', 'arch'];

/** Decides which pools there are, and how many workers each gets. @param known null if the token may not list them */
export function layOut(
  known: readonly RunnerView[] | null,
  { poolBy, options }: Pick<SiteRequest, 'poolBy' | 'options'>,
): Layout {
  const { device, workers } = options;
  if (known === null) {
    if (poolBy.length > 0) throw new UsageError('pools need a token with the scope runners:read');
    return { pools: [''], sets: [{ pool: '', constraints: [], workers: workers ?? WORKERS_UNSEEN }] };
  }
  const able = known.filter((runner) => roomOf([runner], options) > 0);
  if (device !== undefined && poolBy.length > 0) {
    if (workers === undefined) return layOutDevices(mainPlatform(able, options), device, poolBy);
    throw new UsageError(
      '--workers cannot be used with pools of devices, where each device gets a worker',
      'remove it, or choose machines with --constraint',
    );
  }
  const labelled = able.filter(({ labels }) => poolBy.every((label) => label in labels));
  if (labelled.length === 0) throw noRunner(poolBy);
  const sets = Array.from(
    Map.groupBy(labelled, ({ labels }) => poolOf(labels, poolBy)),
    ([pool, all]) => {
      const runners = mainPlatform(all, options);
      return {
        pool,
        constraints: sameAs(runners, poolBy),
        workers: workers ?? Math.min(roomOf(runners, options), LIMITS.testWorkers),
      };
    },
  );
  return { pools: sets.map(({ pool }) => pool).toSorted(), sets };
}

/** A job cannot choose among the devices of a machine, so each device gets a worker. */
function layOutDevices(runners: readonly RunnerView[], kind: string, poolBy: readonly string[]): Layout {
  const devices = runners.flatMap(({ labels }) => devicesOf(labels, kind).map((own) => ({ ...labels, ...own })));
  if (devices.length === 0) throw noRunner([]);
  const pools = new Set(devices.map((labels) => poolOf(labels, poolBy)));
  return {
    pools: [...pools].toSorted(),
    sets: [{ pool: null, constraints: sameAs(runners, []), workers: devices.length }],
  };
}

export function poolOf(labels: Labels, poolBy: readonly string[]): string {
  return poolBy.map((label) => labels[label] ?? `no ${label}`).join(', ');
}

/** A worker with a device mostly waits for it, so it needs no processor unless the user says so. */
export function processorsOf({ cpu, device }: WorkerOptions): number {
  return cpu ?? (device === undefined ? 1 : 0);
}

/** What is installed or compiled on one platform does not run on another. */
function mainPlatform(runners: readonly RunnerView[], options: WorkerOptions): readonly RunnerView[] {
  const platforms = [...Map.groupBy(runners, ({ labels }) => poolOf(labels, PLATFORM)).values()];
  return platforms.sort((a, b) => roomOf(b, options) - roomOf(a, options))[0] ?? [];
}

function sameAs([first]: readonly RunnerView[], labels: readonly string[]): readonly string[] {
  return [...PLATFORM, ...labels].map((label) =>
    formatConstraint({ label, operator: 'in', values: [first?.labels[label] ?? ''] }),
  );
}

/** The number of workers that these runners hold when they are idle. */
function roomOf(runners: readonly RunnerView[], options: WorkerOptions): number {
  const { constraint = [], memory, device } = options;
  const isolation = isolationOf(options);
  const constraints = [
    ...constraint.map(parseConstraint),
    ...(isolation === null ? [] : [isolationConstraint(isolation)]),
  ];
  const cpu = processorsOf(options);
  return runners.reduce((sum, { state, paused, hosted, labels, total }) => {
    if (state !== 'ready' || paused || hosted || !constraints.every((one) => matches(one, labels))) return sum;
    const rooms = [
      cpu === 0 && device !== undefined ? Infinity : total.cpu / (cpu || 1),
      memory === undefined ? Infinity : total.memory / parseSize(expandSizeUnit(memory)),
      device === undefined ? Infinity : (total.custom[device] ?? 0),
    ];
    return sum + Math.floor(Math.min(...rooms));
  }, 0);
}

function noRunner(labels: readonly string[]): Rejection {
  const more = labels.length === 0 ? '' : `, and the labels ${labels.join(', ')}`;
  return new Rejection(
    'infeasible',
    `no ready runner has the resources, devices and constraints that a worker needs${more}`,
  );
}

/** Names for people by the id of the runner: its host, and a part of its id if several have that host. */
export function machineNames(runners: readonly RunnerView[]): (id: string) => string {
  const hosts = new Map(runners.map(({ id, labels }) => [id, labels['host']]));
  return (id) => {
    const host = hosts.get(id);
    const isUnique =
      hosts
        .values()
        .filter((other) => other === host)
        .toArray().length === 1;
    return host !== undefined && isUnique ? host : `${host ?? 'runner'}-${id.slice(-6)}`;
  };
}
