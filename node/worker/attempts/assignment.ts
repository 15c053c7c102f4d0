import { levelHas } from '../../../src/base/features.ts';
import { attemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { specWithRaisedMemory } from '../../../src/jobs/more-memory.ts';
import { isWithinReusableJob } from '../../../src/jobs/reusable-job.ts';
import { scheduleVariables } from '../../../src/jobs/schedule-variables.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import {
  ANDROID_KIND,
  type Device,
  deviceCount,
  type DeviceRequest,
  deviceRequests,
  GPU_KIND,
} from '../../../src/resources/devices.ts';
import { type Assignment, DEFAULT_PATH } from '../../runner/index.ts';
import type { Assignments, Secrets } from '../control/control.ts';
import { enclosureOf, type WantedIsolation } from '../machine/isolation-here.ts';
import type { RunnerConfig } from '../machine/machine.ts';

interface AssignmentSources {
  readonly assignments: Pick<Assignments, 'memoryRule' | 'level'>;
  readonly secrets: Secrets;
}

/** The settings of this machine that go into the assignment of an attempt. */
export type AssignmentSettings = Pick<WantedIsolation, 'jobUser' | 'sandboxPaths'> &
  Pick<RunnerConfig, 'devices' | 'gpus' | 'gpuVariables' | 'variables'> & {
    /** Returns the devices that the adb server has now, or undefined if the machine follows no adb server. */
    readonly androidDevices?: () => readonly Device[] | undefined;
  };

/**
 * Builds what the runner process needs to run an attempt, including the whole spec. The caller adds secrets and
 * prepared files.
 */
export function createAssignment(
  { assignments, secrets }: AssignmentSources,
  machine: AssignmentSettings,
  assigned: LiveJob,
  isolation: Isolation,
): Assignment {
  const job = { ...assigned, spec: specWithRaisedMemory(assigned.spec, assigned.past) };
  const { attempt, incarnation } = job.current;
  const devices = requestDevices(machine, job);
  const routePaths = secrets.routePaths(job);
  const leavesNothing = needsNoFiles(job.spec) && job.spec.outputs === undefined;
  return {
    job: job.id,
    attempt,
    incarnation,
    spec: addMachineVariables(machine, job, isolation),
    timeoutMs: job.plan.timeoutMs,
    idleTimeoutMs: job.plan.idleTimeoutMs,
    env: clusterVariables(secrets, job),
    ...(routePaths !== null && { routePaths }),
    limits: attemptLimits(job, assignments.memoryRule(job.plan.queue)),
    ...(leavesNothing && levelHas(assignments.level(), 'outcomeSlots') && { leavesNothing }),
    ...enclosureOf(isolation, machine),
    ...(devices.length > 0 && { devices }),
  };
}

function requestDevices(
  { devices, gpus, androidDevices }: AssignmentSettings,
  { plan: { demand }, current }: LiveJob,
): readonly DeviceRequest[] {
  const requests = [...deviceRequests(demand.custom, devices)];
  const count = deviceCount(demand.custom, ANDROID_KIND);
  const among = androidDevices?.();
  if (among !== undefined && count > 0) requests.push({ kind: ANDROID_KIND, count, among, transient: true });
  if (gpus !== undefined && demand.gpu > 0) requests.push({ kind: GPU_KIND, count: demand.gpu, among: gpus });
  return requests.map((request) => {
    const assigned = current.devices?.filter(({ kind }) => kind === request.kind) ?? [];
    return assigned.length === 0 ? request : { ...request, assigned };
  });
}

/**
 * Adds the variables of this machine to the spec. A job in an image gets none, because the variables describe the host
 * and not the image.
 */
function addMachineVariables(machine: AssignmentSettings, job: LiveJob, isolation: Isolation): JobSpec {
  const { variables, gpuVariables } = machine;
  const { spec } = job;
  // The system of a reusable result covers the PATH of this process. A runner process keeps that of an earlier start.
  const path = isWithinReusableJob(job) ? { PATH: process.env['PATH'] ?? DEFAULT_PATH } : undefined;
  if (isolation === 'image' || (variables ?? gpuVariables ?? path) === undefined) return spec;
  // A job may choose among the GPUs that it shares. A variable that names other GPUs is overridden.
  const forced = Object.entries(gpuVariables ?? {}).filter(
    ([name, ids]) => !spec.env?.[name]?.split(',').every((id) => id === '-1' || ids.split(',').includes(id)),
  );
  return {
    ...spec,
    env: {
      ...path,
      ...(spec.baseEnv !== 'none' && variables),
      ...spec.env,
      ...(isolation === 'process' && Object.fromEntries(forced)),
    },
  };
}

/**
 * Returns the variables that the cluster gives a job. A job with an empty base environment gets none, which also saves
 * creating a token.
 */
function clusterVariables(secrets: Secrets, job: LiveJob): Readonly<Record<string, string>> {
  if (job.spec.baseEnv === 'none') return {};
  return {
    ...secrets.apiEnvironment({ id: job.id, attempt: job.current.attempt }),
    ...(job.spec.access === 'project' && { QUORATE_ACCESS: 'project' }),
    ...scheduleVariables(job),
    ...traceVariables(job.spec, secrets.traceparent?.(job)),
  };
}

/** Whether an attempt can start without inputs, caches, an image or the command line being prepared for it. */
export function needsNoFiles({ inputs, caches, image, commandLine }: JobSpec): boolean {
  return inputs === undefined && caches === undefined && image === undefined && commandLine !== true;
}

/** Returns the variable TRACEPARENT, unless the job sets that itself. */
function traceVariables({ env, secrets }: JobSpec, traceparent: string | undefined): Readonly<Record<string, string>> {
  if (traceparent === undefined || env?.['TRACEPARENT'] !== undefined || secrets?.includes('TRACEPARENT')) return {};
  return { TRACEPARENT: traceparent };
}
