import type { Timestamp } from '../base/time.ts';
import type { JobPlan } from '../jobs/plan.ts';
import {
  constraintsOnDevices,
  freeDevices,
  isKeptFrom,
  meetsConstraint,
  requestedKinds,
  suitableDevices,
} from '../matching/device-choice.ts';
import {
  attemptLimit,
  demandsByResource,
  isOpenTo,
  resourceBounds,
  withholdsDevices,
} from '../matching/feasibility.ts';
import { meetsPrecautions } from '../matching/precaution.ts';
import { hasTimeFor, servesProject } from '../matching/worker.ts';
import { formatConstraint } from '../resources/constraint.ts';
import { deviceCount, NOT_EXPOSED_CONSTRAINT, WITHOUT_LEFTOVERS } from '../resources/devices.ts';
import { type Resources, toMilli } from '../resources/resources.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import { holdingsAt } from '../state/placement/index.ts';

/** The kinds of `RunnerObstacle` that carry no details besides the number of runners. */
export const PLAIN_OBSTACLES = [
  'otherProjects',
  'executor',
  'lost',
  'stopped',
  'draining',
  'paused',
  'endingSoon',
  'precaution',
  'attempts',
] as const;

/** What keeps some runners from starting a job. */
export type RunnerObstacle = { readonly runners: number } & (
  | { readonly kind: (typeof PLAIN_OBSTACLES)[number] }
  | { readonly kind: 'constraint'; readonly constraint: string }
  /**
   * The runners have too little of a resource. `most` is the largest total (`size`) or free amount (`room`) among them.
   */
  | {
      readonly kind: 'size' | 'room';
      readonly resource: string;
      readonly wanted: number;
      readonly most: number;
      /** Describes which devices the amounts count, such as `with abi == x86`. If absent, they count all devices. */
      readonly condition?: string;
    }
);

interface Check {
  readonly excludes: (runner: Allocation) => boolean;
  readonly obstacleOf: (excluded: readonly Allocation[]) => RunnerObstacle;
}

/**
 * Returns what keeps the runners from starting a job. Each runner counts once, for its most lasting obstacle: it does
 * not matter that a runner is full if it could not run the job anyway. Workers of other projects are excluded first, so
 * the result reveals nothing else about them.
 * @param runners the runners, whose `free` is the room that this job may use
 */
export function findObstacles(
  state: Pick<ClusterState, 'jobs'>,
  runners: readonly Allocation[],
  plan: JobPlan,
  now: Timestamp,
): RunnerObstacle[] {
  const stages: readonly (readonly Check[])[] = [
    [check('otherProjects', ({ record }) => !servesProject(record, plan.project))],
    [check('executor', ({ record }) => !isOpenTo(record, plan))],
    [constraintCheck(NOT_EXPOSED_CONSTRAINT, ({ record }) => withholdsDevices(record, plan))],
    [...constraintChecks(plan), ...amountChecks('size', plan, ({ record }) => resourceBounds(record))],
    deviceChecks('size', plan, ({ record }, kind) => suitableDevices(record, plan, kind).length),
    [check('lost', ({ record }) => record.state === 'lost')],
    [check('stopped', ({ record }) => record.stopped !== undefined)],
    [check('draining', ({ record }) => record.state === 'draining')],
    [check('paused', ({ record }) => record.paused !== undefined)],
    [check('endingSoon', ({ record }) => !hasTimeFor(record, plan, now))],
    [check('precaution', (runner) => !meetsPrecautions(runner, plan))],
    [
      ...amountChecks('room', plan, ({ free }) => free),
      check('attempts', ({ record, jobs }) => jobs.size >= attemptLimit(record)),
    ],
    deviceChecks(
      'room',
      plan,
      (runner, kind) => freeDevices(runner.record, plan, kind, holdingsAt(state, runner))?.length ?? Infinity,
    ),
  ];
  const obstacles: RunnerObstacle[] = [];
  let left = runners;
  for (const stage of stages) {
    for (const { excludes, obstacleOf } of widestFirst(stage, left)) {
      const excluded = left.filter(excludes);
      if (excluded.length > 0) obstacles.push(obstacleOf(excluded));
      left = left.filter((runner) => !excludes(runner));
    }
  }
  return obstacles;
}

/**
 * Orders checks by the number of runners that they exclude, so that one which excludes all becomes the only obstacle of
 * its stage.
 */
function widestFirst(checks: readonly Check[], runners: readonly Allocation[]): readonly Check[] {
  return checks
    .map((one) => ({ ...one, count: runners.filter(one.excludes).length }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
}

function check(kind: (typeof PLAIN_OBSTACLES)[number], excludes: Check['excludes']): Check {
  return { excludes, obstacleOf: ({ length }) => ({ kind, runners: length }) };
}

/**
 * Returns a check for each constraint. A constraint that selects among the devices of a runner is left to
 * `deviceChecks`, whose obstacle describes the devices.
 */
function constraintChecks(plan: JobPlan): readonly Check[] {
  return plan.constraints.map((one) =>
    constraintCheck(formatConstraint(one), ({ record }) => {
      if (meetsConstraint(record, plan, one)) return false;
      return !requestedKinds(record, plan).some((kind) => constraintsOnDevices(record, plan, kind).includes(one));
    }),
  );
}

function constraintCheck(constraint: string, excludes: Check['excludes']): Check {
  return { excludes, obstacleOf: ({ length }) => ({ kind: 'constraint', constraint, runners: length }) };
}

/**
 * Returns a check for each kind of device that the job may need.
 * @param count returns the number of devices of a kind that a runner has for the job
 */
function deviceChecks(
  kind: 'size' | 'room',
  plan: JobPlan,
  count: (runner: Allocation, kind: string) => number,
): Check[] {
  return Object.keys(plan.demand.custom).map((resource) => {
    const wanted = deviceCount(plan.demand.custom, resource);
    return {
      excludes: (runner) => requestedKinds(runner.record, plan).includes(resource) && count(runner, resource) < wanted,
      obstacleOf(excluded) {
        const most = excluded.reduce((largest, runner) => Math.max(largest, count(runner, resource)), 0);
        const conditions = [
          describeSelection(excluded, plan, resource),
          kind === 'room' && describeKept(excluded, plan, resource),
        ];
        const condition = conditions.filter(Boolean).join(' and ');
        const amounts = { wanted: toMilli(wanted), most: toMilli(most) };
        return { kind, resource, ...amounts, ...(condition !== '' && { condition }), runners: excluded.length };
      },
    };
  });
}

function describeSelection(runners: readonly Allocation[], plan: JobPlan, kind: string): string | null {
  const selecting = new Set(runners.flatMap(({ record }) => constraintsOnDevices(record, plan, kind)));
  return selecting.size === 0 ? null : `with ${Array.from(selecting, formatConstraint).join(' and ')}`;
}

function describeKept(runners: readonly Allocation[], plan: JobPlan, kind: string): string | null {
  const hasKept = ({ record }: Allocation): boolean =>
    suitableDevices(record, plan, kind).some((device) => isKeptFrom(record, plan, device));
  return runners.some(hasKept) ? WITHOUT_LEFTOVERS : null;
}

function amountChecks(kind: 'size' | 'room', plan: JobPlan, amounts: (runner: Allocation) => Resources): Check[] {
  return demandsByResource(plan).map(({ resource, wanted, of }) => ({
    excludes: (runner) => of(amounts(runner)) < wanted,
    obstacleOf(excluded) {
      const most = excluded.reduce((largest, runner) => Math.max(largest, of(amounts(runner))), 0);
      return { kind, resource, wanted, most, runners: excluded.length };
    },
  }));
}
