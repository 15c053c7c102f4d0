import type { PlatformView } from '../../../../src/api/views/runner-view.ts';
import type { RunnerView } from '../../../../src/api/views/views.ts';
import { runnerName, shortId } from '../../../../src/base/object-names.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { expandSizeUnit, parseSize } from '../../../../src/base/units.ts';
import { isolationConstraint, isolationOf } from '../../../../src/jobs/isolation.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { type DeviceRequirements, meetsConstraint, suitableDevices } from '../../../../src/matching/device-choice.ts';
import { servesProject } from '../../../../src/matching/worker.ts';
import { formatConstraint, parseConstraint } from '../../../../src/resources/constraint.ts';
import { ASSIGNED_LABEL, devicesOf } from '../../../../src/resources/devices.ts';
import { toMilli, ZERO } from '../../../../src/resources/resources.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import type { SiteRequest } from './site-request.ts';

type Labels = Readonly<Record<string, string>>;
export type LayoutRequest = Pick<SiteRequest, 'poolBy' | 'workers' | 'usesSerial'> &
  Partial<Pick<SiteRequest, 'project'>>;

/** Workers with equal jobs, which share what was prepared and compiled. */
export interface WorkerSet {
  /** The pool of these workers, or null if the device of each worker decides it. */
  readonly pool: string | null;
  readonly constraints: readonly string[];
  readonly workers: number;
}

/** The test pools of a run, and the workers that it starts for them. */
export interface WorkerLayout {
  readonly pools: readonly string[];
  readonly sets: readonly WorkerSet[];
}

/** A runner, or a machine that the cluster can add. */
export type Host = Pick<RunnerView, 'state' | 'paused' | 'hosted' | 'worker' | 'labels' | 'total'>;

/** The number of workers if the cluster does not say how many it holds. */
const FALLBACK_WORKERS = 8;
const PLATFORM = ['os', 'arch'];

/** Returns the machines that the cluster starts when workers wait for them. */
export function addableMachines(platforms: readonly PlatformView[]): readonly Host[] {
  return platforms
    .flatMap(({ pools = [] }) => pools)
    .flatMap(({ machines, labels, total }) =>
      Array.from({ length: Math.min(machines, LIMITS.testWorkers) }, () => ({
        state: 'ready' as const,
        labels,
        total,
      })),
    );
}

/** Decides which pools of tests there are (`--pool-by`), and how many workers each gets. */
export function layOut(known: readonly Host[], { poolBy, workers: settings, project }: LayoutRequest): WorkerLayout {
  const { device, count } = settings;
  const serving = known.filter((runner) => servesProject(runner, project ?? DEFAULT_NAME));
  // Without --project, the jobs may also go to the project of the token. So all runners count if none serves the
  // default project.
  const usable = project === undefined && serving.length === 0 ? known : serving;
  const eligible = usable.filter((runner) => capacityOf([runner], settings) > 0);
  if (device !== undefined && poolBy.length > 0) {
    if (count === undefined) return layOutDevices(mainPlatform(eligible, settings), { ...settings, device }, poolBy);
    throw needsAllDevices();
  }
  const labelled = eligible.filter(({ labels }) => poolBy.every((label) => label in labels));
  if (labelled.length === 0) throw noRunner(poolBy);
  const sets = Array.from(
    Map.groupBy(labelled, ({ labels }) => testPoolOf(labels, poolBy)),
    ([pool, all]) => {
      const runners = mainPlatform(all, settings);
      return {
        pool,
        constraints: sameAs(runners, poolBy),
        workers: count ?? Math.min(capacityOf(runners, settings), LIMITS.testWorkers),
      };
    },
  );
  return { pools: sets.map(({ pool }) => pool).toSorted(), sets };
}

/** Returns the test pools that `layOut` would add if the absent machines were ready. */
export function poolsOfAbsent(
  known: readonly Host[],
  absent: readonly Host[],
  request: LayoutRequest,
): readonly string[] {
  const returned = absent.map(({ paused: _, ...host }): Host => ({ ...host, state: 'ready' }));
  return [...poolsOf([...known, ...returned], request).difference(poolsOf(known, request))];
}

function poolsOf(known: readonly Host[], request: LayoutRequest): ReadonlySet<string> {
  try {
    return new Set(layOut(known, request).pools);
  } catch (error) {
    if (error instanceof Rejection && error.code === 'infeasible') return new Set();
    throw error;
  }
}

/** Decides on the workers for a token that may not list the runners. Such a run cannot have pools. */
export function layOutUnlisted(platform: PlatformView | null, { poolBy, workers }: LayoutRequest): WorkerLayout {
  if (poolBy.length > 0) throw new UsageError('pools need a token with the scope runners:read');
  const constraints = platform === null ? [] : sameAs([{ labels: { os: platform.os, arch: platform.arch } }], []);
  const count = workers.count ?? Math.min(platform?.jobs ?? FALLBACK_WORKERS, LIMITS.testWorkers);
  return { pools: [''], sets: [{ pool: '', constraints, workers: count }] };
}

/**
 * Decides on the workers for APKs, which run on the devices of any machine. Returns null if there is no suitable device
 * at present.
 */
export function layOutApks(
  platforms: readonly PlatformView[],
  { poolBy, usesSerial, workers }: LayoutRequest,
): WorkerLayout | null {
  const isSelective = poolBy.length > 0 || usesSerial !== undefined;
  if (isSelective && workers.count !== undefined) throw needsAllDevices();
  const suitable = platforms
    .flatMap(({ devices = [] }) => devices)
    .filter(({ serial }) => usesSerial?.(serial) !== false);
  const capacity = platforms.reduce((sum, { jobs }) => sum + jobs, 0);
  if ((isSelective ? suitable.length : capacity) === 0) return null;
  const unknown = poolBy.filter((label) => !suitable.some((labels) => label in labels));
  if (unknown.length > 0) throw new Rejection('infeasible', `no device has the labels ${unknown.join(', ')}`);
  const pools = isSelective ? [...new Set(suitable.map((labels) => testPoolOf(labels, poolBy)))].toSorted() : [''];
  const count = workers.count ?? Math.min(capacity, LIMITS.testWorkers);
  return { pools, sets: [{ pool: poolBy.length > 0 ? null : '', constraints: [], workers: count }] };
}

/** Returns the pools of APKs that these machines have a suitable device for. */
export function poolsOfDevices(
  machines: readonly Pick<Host, 'labels'>[],
  { poolBy, usesSerial, workers }: LayoutRequest,
): readonly string[] {
  const { device: kind } = workers;
  if (kind === undefined || poolBy.length === 0) return [];
  const requirements = requirementsOf(workers);
  return machines
    .flatMap(({ labels }) =>
      (chosenDevices(labels, requirements, kind) ?? devicesOf(labels, kind)).map((own) => ({ ...labels, ...own })),
    )
    .filter(({ serial }) => usesSerial?.(serial) !== false)
    .map((labels) => testPoolOf(labels, poolBy));
}

function needsAllDevices(): UsageError {
  return new UsageError(
    '--workers cannot be used with pools or serials of devices, where each device gets a worker',
    'remove it, or choose machines with --constraint',
  );
}

/**
 * Decides on the workers for pools of devices. A worker cannot ask for the device of a certain pool, so each device
 * that meets the constraints gets a worker.
 */
function layOutDevices(
  runners: readonly Host[],
  settings: WorkerSettings & { readonly device: string },
  poolBy: readonly string[],
): WorkerLayout {
  const { device: kind } = settings;
  const requirements = requirementsOf(settings);
  const devices = runners.flatMap(({ labels }) =>
    (chosenDevices(labels, requirements, kind) ?? devicesOf(labels, kind)).map((own) => ({ ...labels, ...own })),
  );
  if (devices.length === 0) throw noRunner([]);
  const pools = new Set(devices.map((labels) => testPoolOf(labels, poolBy)));
  return {
    pools: [...pools].toSorted(),
    sets: [{ pool: null, constraints: sameAs(runners, []), workers: devices.length }],
  };
}

/** Returns the name of the test pool of a runner or device with these labels. */
export function testPoolOf(labels: Labels, poolBy: readonly string[]): string {
  return poolBy.map((label) => labels[label] ?? `no ${label}`).join(', ');
}

/**
 * Returns the processors of each worker. By default a worker with a device has none, as it mostly waits for the device.
 */
export function processorsOf({ cpu, device }: WorkerSettings): number {
  return cpu ?? (device === undefined ? 1 : 0);
}

/**
 * Returns the runners of the platform that holds the most workers. A set of workers uses only one platform, because
 * what is installed or compiled on one does not run on another.
 */
function mainPlatform(runners: readonly Host[], settings: WorkerSettings): readonly Host[] {
  const platforms = [...Map.groupBy(runners, ({ labels }) => testPoolOf(labels, PLATFORM)).values()];
  return platforms.sort((a, b) => capacityOf(b, settings) - capacityOf(a, settings))[0] ?? [];
}

function sameAs([first]: readonly Pick<RunnerView, 'labels'>[], labels: readonly string[]): readonly string[] {
  // A managed pool need not declare the platform of its machines, so missing platform labels give no constraint.
  return [...PLATFORM.filter((label) => (first?.labels[label] ?? '') !== ''), ...labels].map((label) =>
    formatConstraint({ label, operator: 'in', values: [first?.labels[label] ?? ''] }),
  );
}

/** Returns the requirements that decide which machines and devices suit a worker. */
function requirementsOf(settings: WorkerSettings): DeviceRequirements {
  const { constraints = [], device } = settings;
  const isolation = isolationOf(settings);
  return {
    constraints: [...constraints.map(parseConstraint), ...(isolation === null ? [] : [isolationConstraint(isolation)])],
    demand: { ...ZERO, custom: device === undefined ? {} : { [device]: toMilli(1) } },
  };
}

/** Returns the labels of a runner, with its devices of this kind if constraints can choose among them. */
function machineOf(labels: Labels, kind: string | undefined) {
  if (kind === undefined || labels[ASSIGNED_LABEL] !== 'yes') return { labels };
  return { labels, devices: devicesOf(labels, kind).map((own) => ({ kind, labels: own })) };
}

/** Returns the labels of the runner's devices that meet the constraints, or null if it has none to choose from. */
function chosenDevices(labels: Labels, requirements: DeviceRequirements, kind: string): readonly Labels[] | null {
  const machine = machineOf(labels, kind);
  if (machine.devices === undefined || machine.devices.length === 0) return null;
  return suitableDevices(machine, requirements, kind).map((device) => device.labels);
}

/** Returns the number of workers that these runners hold when they are idle. */
function capacityOf(runners: readonly Host[], settings: WorkerSettings): number {
  const { memory, device } = settings;
  const requirements = requirementsOf(settings);
  const cpu = processorsOf(settings);
  return runners.reduce((sum, { state, paused, hosted, labels, total }) => {
    if (state !== 'ready' || paused || hosted) return sum;
    const machine = machineOf(labels, device);
    if (!requirements.constraints.every((one) => meetsConstraint(machine, requirements, one))) return sum;
    const capacities = [
      cpu === 0 && device !== undefined ? Infinity : total.cpu / (cpu || 1),
      memory === undefined ? Infinity : total.memory / parseSize(expandSizeUnit(memory)),
      device === undefined
        ? Infinity
        : (chosenDevices(labels, requirements, device)?.length ?? total.custom[device] ?? 0),
    ];
    return sum + Math.floor(Math.min(...capacities));
  }, 0);
}

function noRunner(labels: readonly string[]): Rejection {
  const more = labels.length === 0 ? '' : `, and the labels ${labels.join(', ')}`;
  return new Rejection(
    'infeasible',
    `no ready runner or pool has the resources, devices and constraints that a worker needs${more}`,
  );
}

/** Returns the name of a runner, or its short id if several runners have that name. */
export function machineName(runners: readonly RunnerView[], id: string): string {
  const [name = null] = runners.filter((runner) => runner.id === id).map(runnerName);
  const isUnique = runners.filter((runner) => runnerName(runner) === name).length === 1;
  return name !== null && isUnique ? name : shortId(id);
}
