import type { Feature } from '../base/features.ts';
import { exactSize } from '../base/units.ts';
import { ISOLATIONS, isolationLabel } from '../jobs/isolation.ts';
import { isLevelConstraint } from '../jobs/worker-level.ts';
import type { Pool } from '../pools/pool.ts';
import { formatConstraint } from '../resources/constraint.ts';
import { ANDROID_KIND, deviceCount, DEVICES_WITHHELD } from '../resources/devices.ts';
import { constraintsOnDevices, meetsConstraint, suitableDevices } from './device-choice.ts';
import {
  resourceBounds,
  type RunnerCapacity,
  couldRun,
  demandsByResource,
  isOpenTo,
  withholdsDevices,
} from './feasibility.ts';
import { EXECUTOR_LABEL } from './hosted-runner.ts';
import { declaredBy, LIFETIME_MARGIN_MS, outlasts, poolsServing, type PoolJobRequirements } from './pool-fit.ts';
import { POOL_LABEL, servesProject } from './worker.ts';

const HOW_TO_OFFER_PRIVILEGED = 'start a worker as root with --privileged, or set machine.privileged of a pool';

/**
 * The reason why no known runner could run a job even when idle, and why no machine that a pool could add could either.
 */
export interface Infeasible {
  readonly message: string;
  /** The field of the spec that is the cause, or null if several fields cause it together. */
  readonly field: string | null;
}

const SIZE_FIELDS: ReadonlySet<string> = new Set(['resources.memory', 'resources.disk']);

/**
 * Explains why a job can never run, or returns null if some runner or pool could run it. The message says nothing about
 * pools that do not serve the job's project. A worker that is merely too old counts as able, so that the job waits for
 * its upgrade.
 * @param clusterHas tests the cluster's features. The state machine passes it, because its results must equal those of
 *   older members.
 */
export function whyInfeasible(
  known: Iterable<RunnerCapacity>,
  job: PoolJobRequirements,
  allPools: Iterable<Pool> = [],
  clusterHas: (feature: Feature) => boolean = () => true,
): Infeasible | null {
  const wanted = clusterHas('workerLevels')
    ? { ...job, constraints: job.constraints.filter((one) => !isLevelConstraint(one)) }
    : job;
  // Older levels have no margin. They also ignore when the existing machines of a pool end; see `endsEarly`.
  const marginMs = clusterHas('lifetimeMargin') ? LIFETIME_MARGIN_MS : 0;
  const { project } = wanted;
  const pools = poolsServing(allPools, project);
  const machineOf = (pool: Pool): RunnerCapacity => {
    const { total, labels, devices } = declaredBy(pool);
    return { total, labels, ...(devices && clusterHas('assignedDevices') && { devices }) };
  };
  const fitting = pools.filter((pool) => couldRun(machineOf(pool), wanted));
  if (fitting.some((pool) => outlasts(pool, wanted, marginMs))) return null;
  const endsEarly = ({ labels, worker }: RunnerCapacity): boolean =>
    marginMs > 0 &&
    worker !== undefined &&
    'endsAt' in worker &&
    fitting.some(({ name }) => name === labels[POOL_LABEL]);
  const ofAnyProject = [...known];
  if (ofAnyProject.some((runner) => couldRun(runner, wanted) && !endsEarly(runner))) return null;
  const [tooShort] = fitting;
  if (tooShort !== undefined) {
    const seconds = (tooShort.settings.lifetimeMs ?? 0) / 1000;
    const message = `the machines of the pool ${tooShort.name} have a lifetime of ${seconds}s, and the job's timeout must be shorter`;
    return { message: marginMs === 0 ? message : `${message} than ${seconds - marginMs / 1000}s`, field: 'timeout' };
  }
  const serving = ofAnyProject.filter((runner) => project === undefined || servesProject(runner, project));
  const all = [...serving, ...pools.map(machineOf)];
  if (all.length === 0 && ofAnyProject.length > 0) {
    return { message: `each of the ${ofAnyProject.length} runners is a worker for other projects`, field: 'project' };
  }
  const runners = all.filter((runner) => isOpenTo(runner, wanted));
  if (runners.length === 0 && all.length > 0) {
    const message = `each of the ${all.length} runners runs only jobs with a constraint on "${EXECUTOR_LABEL}"`;
    return { message, field: 'constraints' };
  }
  const whose = serving.length < ofAnyProject.length ? ' for this project' : '';
  const none = noneOf(runners.length - pools.length, pools.length) + whose;
  for (const [i, constraint] of wanted.constraints.entries()) {
    if (runners.some((runner) => meetsConstraint(runner, wanted, constraint))) continue;
    if (constraint.label === isolationLabel('privileged') && clusterHas('spec.services.privileged')) {
      const message = `${none} allows privileged services such as docker:dind: ${HOW_TO_OFFER_PRIVILEGED}`;
      return { message, field: 'services' };
    }
    const isolation = ISOLATIONS.find((offered) => isolationLabel(offered) === constraint.label);
    if (isolation !== undefined) {
      const field = isolation === 'image' ? 'image' : 'isolation';
      const message = `${none} offers the isolation "${isolation}"`;
      const remedy = pools.length === 0 ? '' : '; an administrator can add it to machine.isolation of a pool';
      return { message: message + remedy, field };
    }
    return { message: `${none} meets ${formatConstraint(constraint)}`, field: `constraints[${i}]` };
  }
  if (runners.some((runner) => withholdsDevices(runner, wanted)))
    return { message: DEVICES_WITHHELD, field: `resources.custom.${ANDROID_KIND}` };
  for (const { field, wanted: amount, of, perUnit } of demandsByResource(wanted)) {
    const most = Math.max(0, ...runners.map((runner) => of(resourceBounds(runner))));
    if (amount <= most) continue;
    const isSize = SIZE_FIELDS.has(field) && clusterHas('sizesInRefusals');
    const format = (value: number): string => `${isSize ? exactSize(value) : value / perUnit}`;
    const unit = field === 'resources.cpu' && clusterHas('sizesInRefusals') ? ' processors' : '';
    return {
      message: `${none} has enough${unit}: the job requests ${format(amount)}, and the largest has ${format(most)}`,
      field,
    };
  }
  return (
    whyTooFewDevices(runners, wanted, none) ?? {
      message: `${none} meets all requirements of the job together`,
      field: null,
    }
  );
}

/** Returns a reason if the constraints leave too few devices of one kind on every runner, and otherwise null. */
function whyTooFewDevices(
  runners: readonly RunnerCapacity[],
  wanted: PoolJobRequirements,
  none: string,
): Infeasible | null {
  for (const kind of Object.keys(wanted.demand.custom)) {
    const selecting = new Set(runners.flatMap((runner) => constraintsOnDevices(runner, wanted, kind)));
    const most = Math.max(0, ...runners.map((runner) => suitableDevices(runner, wanted, kind).length));
    const count = deviceCount(wanted.demand.custom, kind);
    if (selecting.size === 0 || count <= most) continue;
    // Replicas know the runners in different orders, so the message follows the order of the spec.
    const condition = wanted.constraints
      .filter((one) => selecting.has(one))
      .map(formatConstraint)
      .join(' and ');
    return {
      message: `${none} has enough devices with ${condition}: the job requests ${count}, and the largest has ${most}`,
      field: `resources.custom.${kind}`,
    };
  }
  return null;
}

function noneOf(runners: number, pools: number): string {
  if (pools === 0) return `none of the ${runners} runners`;
  const machines = `no machine of the ${pools === 1 ? 'pool' : `${pools} pools`}`;
  return runners === 0 ? machines : `none of the ${runners} runners and ${machines}`;
}
