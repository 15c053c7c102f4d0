import { LEVEL_LABEL } from '../../resources/constraint.ts';
import { formatCount, formatSize } from './format.ts';
import type { RunnerLack, WaitObstacle } from './wait-cause.ts';

const NAMES = new Map<string, readonly [one: string, many: string]>([
  ['running', ['job', 'jobs']],
  ['cpuMilli', ['CPU', 'CPUs']],
  ['gpu', ['GPU', 'GPUs']],
  ['memoryBytes', ['memory', 'memory']],
  ['diskBytes', ['disk', 'disk']],
]);

/** A phrase for each obstacle, which can continue both "2 runners" and "every runner is". */
const STATES = {
  otherProjects: 'only for other projects',
  executor: 'reserved for jobs with a constraint on the label "executor"',
  lost: 'lost',
  stopped: 'stopped',
  draining: 'draining',
  paused: 'paused by a failure of the machine',
  drainingOrPaused: 'draining or paused',
  endingSoon: "due to end before the job's timeout",
  precaution: 'avoided, because this job or one there has ended with its machine before',
  attempts: 'at the limit of concurrent attempts',
} as const;

/** Says why no runner takes a job, in one sentence that is true of all runners of the cluster. */
export function describeLack({ kind, obstacles }: RunnerLack, runners: number): string {
  if (runners === 0) return 'the cluster has no runners';
  const only = obstacles.length === 1 ? obstacles[0] : undefined;
  switch (kind) {
    case 'unsuitable':
      return (
        describeUnmet(only, only?.runners === runners ? 'runner' : 'runner that it may use') ?? listUnmet(obstacles)
      );
    case 'unavailable':
      return `every runner that suits it is ${obstacles.map(stateOf).join(' or ')}`;
    case 'busy': {
      if (only?.kind !== 'room')
        return `every ready runner that suits it is ${only === undefined || only.kind === 'short' ? 'busy' : stateOf(only)}`;
      return `it requests ${nameRequirement(only)}, and the ready runners that suit it have ${formatMost(only)} free`;
    }
  }
}

/**
 * Says which requirement of the job no runner meets, or returns null if the obstacle is not such a requirement.
 * @param runner the noun for the runners in question, such as "ready runner"
 */
export function describeUnmet(obstacle: WaitObstacle | undefined, runner: string): string | null {
  if (obstacle !== undefined && isTooOld(obstacle)) return `every ${runner} is a worker that is too old for it`;
  if (obstacle?.kind === 'constraint')
    return `no ${runner} ${isolationIn(obstacle) === undefined ? 'matches' : 'offers'} ${nameRequirement(obstacle)}`;
  if (obstacle?.kind !== 'size') return null;
  const most = obstacle.most === 0 ? 'any' : `more than ${formatAmount(obstacle.resource, obstacle.most, 'down')}`;
  return `it requests ${nameRequirement(obstacle)}, and no ${runner} has ${most}`;
}

function listUnmet(obstacles: readonly WaitObstacle[]): string {
  const names = obstacles.map(nameRequirement).filter((name) => name !== null);
  return names.length === 0 ? 'no runner accepts such jobs' : `no runner that it may use has ${names.join(' and ')}`;
}

/** Returns the name of the job's requirement that an obstacle concerns, or null if it concerns none. */
export function nameRequirement(obstacle: WaitObstacle): string | null {
  if ('resource' in obstacle) {
    const amount = nameAmount(obstacle.resource, obstacle.wanted, 'up');
    return 'condition' in obstacle ? `${amount} ${obstacle.condition}` : amount;
  }
  if (obstacle.kind !== 'constraint') return null;
  if (isTooOld(obstacle)) return 'a version that is new enough';
  const isolation = isolationIn(obstacle);
  return isolation === undefined ? `"${obstacle.constraint}"` : `the isolation "${isolation}"`;
}

/**
 * Returns the isolation that a constraint demands, or undefined for any other constraint. Such a constraint follows
 * from the job's isolation, which its token may require.
 */
export function isolationIn({ constraint }: { readonly constraint: string }): string | undefined {
  return /^isolation\.(\w+) == yes$/.exec(constraint)?.[1];
}

/** Returns whether the obstacle is that the runners are workers that do not know all fields of the job. */
export function isTooOld(obstacle: WaitObstacle): boolean {
  return obstacle.kind === 'constraint' && obstacle.constraint.startsWith(`${LEVEL_LABEL} not in `);
}

export function describeObstacle(obstacle: WaitObstacle): string {
  return `${formatCount(obstacle.runners, 'runner')} ${stateOf(obstacle)}`;
}

function stateOf(obstacle: WaitObstacle): string {
  switch (obstacle.kind) {
    case 'constraint':
      if (isTooOld(obstacle)) return 'too old for the job';
      return `${isolationIn(obstacle) === undefined ? 'not matching' : 'without'} ${nameRequirement(obstacle)}`;
    case 'size':
      return `too small: ${nameRequirement(obstacle)} requested, ${formatMost(obstacle)} in total`;
    case 'room':
      return `busy: ${nameRequirement(obstacle)} requested, ${formatMost(obstacle)} free`;
    case 'short':
      return `with less than ${nameRequirement(obstacle)} free`;
    default:
      return STATES[obstacle.kind];
  }
}

function formatMost({ resource, most }: { readonly resource: string; readonly most: number }): string {
  return most === 0 ? 'none' : `at most ${formatAmount(resource, most, 'down')}`;
}

/** Formats an amount with the name of its resource, such as "1 CPU" or "2GiB memory". */
export function nameAmount(resource: string, amount: number, rounding: 'up' | 'down'): string {
  const text = formatAmount(resource, amount, rounding);
  return `${text} ${NAMES.get(resource)?.[text === '1' ? 0 : 1] ?? resource}`;
}

/**
 * Formats an amount of a resource. Callers round demands up and capacity down, so that an amount that is too small
 * never looks sufficient.
 * @param amount the amount in its stored unit
 */
export function formatAmount(resource: string, amount: number, rounding: 'up' | 'down'): string {
  if (resource === 'running' || resource === 'gpu') return String(amount);
  if (resource !== 'memoryBytes' && resource !== 'diskBytes') return String(amount / 1000);
  if (amount < 1024) return formatSize(amount);
  const unit = 1024 ** Math.floor(Math.log2(amount) / 10);
  const sizeAt = (round: (tenths: number) => number): number => (round((10 * amount) / unit) * unit) / 10;
  // A size such as 1.1GiB was rounded to whole bytes, so allow a difference of less than one byte.
  const isExact = Math.abs(sizeAt(Math.round) - amount) < 1;
  return formatSize(isExact ? amount : sizeAt(rounding === 'up' ? Math.ceil : Math.floor));
}
