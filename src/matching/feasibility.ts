import { LIMITS } from '../base/limits.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { ANDROID_KIND, type OfferedDevice } from '../resources/devices.ts';
import { amountOf, fits, PLENTY, type Resources } from '../resources/resources.ts';
import { asksForIsolation, hasSuitableDevices, meetsConstraint } from './device-choice.ts';
import { EXECUTOR_LABEL, type HostedRunner } from './hosted-runner.ts';
import { servesProject, type WorkerRunner } from './worker.ts';

const BUILT_IN_RESOURCES = [
  { resource: 'cpuMilli', field: 'resources.cpu', perUnit: 1000 },
  { resource: 'memoryBytes', field: 'resources.memory', perUnit: 1 },
  { resource: 'gpu', field: 'resources.gpu', perUnit: 1 },
  { resource: 'diskBytes', field: 'resources.disk', perUnit: 1 },
] as const;

/** The resources and labels of a runner. */
export interface RunnerCapacity {
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  readonly exposesDevices?: true;
  readonly devices?: readonly OfferedDevice[];
  readonly hosted?: HostedRunner;
  readonly worker?: WorkerRunner;
}

interface Readiness {
  readonly state: 'ready' | 'draining' | 'lost';
  readonly paused?: object;
  readonly stopped?: object;
}

/** The requirements of a job. Without a project, as for a class of jobs, the projects of workers are not compared. */
export type JobRequirements = Pick<JobPlan, 'demand' | 'constraints'> & { readonly project?: string };

/** The demand of a job for one resource. */
export interface ResourceDemand {
  /** A field of `Resources`, or the name of a custom resource. */
  readonly resource: string;
  /** The amount, in the units of `Resources`. */
  readonly wanted: number;
  /** The number of units of `Resources` that make one unit in a spec. */
  readonly perUnit: number;
  /** The path of the field in a spec. */
  readonly field: string;
  /** Reads the amount of this resource. */
  readonly of: (resources: Resources) => number;
}

/** Whether a runner gets jobs at all. */
export function takesJobs({ state, paused, stopped }: Readiness): boolean {
  return state === 'ready' && paused === undefined && stopped === undefined;
}

/** Whether a runner accepts jobs with these requirements, ignoring its current load and its remaining time. */
export function accepts(runner: RunnerCapacity & Readiness, wanted: JobRequirements): boolean {
  return takesJobs(runner) && meetsConstraints(runner, wanted);
}

/**
 * Whether the runner's executor label permits the job. A hosted runner with that label runs only jobs that ask for an
 * executor. All other runners are open to every job.
 */
export function isOpenTo(
  { labels, hosted }: RunnerCapacity,
  { constraints }: Pick<JobRequirements, 'constraints'>,
): boolean {
  if (hosted === undefined || !Object.hasOwn(labels, EXECUTOR_LABEL)) return true;
  return constraints.some(({ label, operator }) => label === EXECUTOR_LABEL && operator === 'in');
}

/**
 * Whether the job is denied the runner's Android devices because they are exposed (`EXPOSED_LABEL`). That holds for
 * jobs that ask for isolation, and for all jobs if the runner offers no such devices, as when it isolates by default.
 */
export function withholdsDevices({ exposesDevices, total }: RunnerCapacity, wanted: JobRequirements): boolean {
  if (!exposesDevices || amountOf(wanted.demand.custom, ANDROID_KIND) === 0) return false;
  return amountOf(total.custom, ANDROID_KIND) === 0 || asksForIsolation(wanted);
}

function meetsConstraints(runner: RunnerCapacity, wanted: JobRequirements): boolean {
  if (withholdsDevices(runner, wanted)) return false;
  if (wanted.project !== undefined && !servesProject(runner, wanted.project)) return false;
  if (runner.devices !== undefined && !hasSuitableDevices(runner, wanted)) return false;
  return isOpenTo(runner, wanted) && wanted.constraints.every((one) => meetsConstraint(runner, wanted, one));
}

/** Returns the resources that all jobs of a runner may use together. */
export function resourceBounds({ total, hosted }: RunnerCapacity): Resources {
  return hosted?.resources === 'uncounted' ? PLENTY : total;
}

/** Returns the maximum number of attempts that a runner holds. */
export function attemptLimit({ hosted, worker }: Pick<RunnerCapacity, 'hosted' | 'worker'>): number {
  return hosted?.maxJobs ?? Math.min(worker?.jobsLeft ?? Infinity, LIMITS.runnerAttempts);
}

/** Whether a runner could run a job with these requirements if it were idle, even if it is lost or draining now. */
export function couldRun(runner: RunnerCapacity, wanted: JobRequirements): boolean {
  return fits(wanted.demand, resourceBounds(runner)) && meetsConstraints(runner, wanted);
}

/** Whether one more job with this demand fits into the free resources, and within the limit `runnerAttempts`. */
export function hasRoom(
  offer: { readonly free: Resources; readonly attempts: number },
  { demand }: JobRequirements,
): boolean {
  return offer.attempts < LIMITS.runnerAttempts && fits(demand, offer.free);
}

/** Splits a job's demand into one entry for each built-in and each requested custom resource. */
export function demandsByResource({ demand }: Pick<JobRequirements, 'demand'>): ResourceDemand[] {
  const demands: ResourceDemand[] = BUILT_IN_RESOURCES.map(({ resource, field, perUnit }) => ({
    resource,
    field,
    wanted: demand[resource],
    perUnit,
    of: (resources) => resources[resource],
  }));
  for (const resource of Object.keys(demand.custom)) {
    const of = ({ custom }: Resources): number => amountOf(custom, resource);
    demands.push({ resource, field: `resources.custom.${resource}`, wanted: of(demand), perUnit: 1000, of });
  }
  return demands;
}
