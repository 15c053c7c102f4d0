import { readFileSync } from 'node:fs';
import type { DebugRequest } from '../../../../../src/api/endpoints/exec.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote, shorten } from '../../../../../src/base/text.ts';
import { DEBUG_LABEL, EXEC_LABEL, SUPPORTS_DEBUGGING } from '../../../../../src/jobs/debug-copy.ts';
import type { FinalJob } from '../../../../../src/jobs/job.ts';
import { specWithRaisedMemory } from '../../../../../src/jobs/more-memory.ts';
import { scheduleVariables } from '../../../../../src/jobs/schedule-variables.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { requireOfWorkers } from '../../../../../src/jobs/worker-level.ts';
import { LIFETIME_MARGIN_MS } from '../../../../../src/matching/pool-fit.ts';
import {
  reservationJobImage,
  reservationJobScript,
  IMAGE_COMMAND,
  KEEP_ALIVE_SCRIPT,
} from '../../../../platform/reservation-job/reservation-job.ts';

// The copy of a job for debugging is a reservation job with the surroundings of the original. The original's
// command runs only when a client starts it.

const SESSION = shellCode(readFileSync(new URL('./session.sh', import.meta.url), 'utf8'));
const HOOK = shellCode(readFileSync(new URL('./hook.sh', import.meta.url), 'utf8'));
/** The PATH of the job may lack the programs of these scripts. The command gets that PATH back. */
const FIND_PROGRAMS = 'quorate_path=$PATH; PATH=$PATH:/usr/bin:/bin';
/** The room for the processes of these scripts, which would otherwise use up the original's limit. */
const OWN_PROCESSES = 16;
const KEEP_INPUT = '(umask 77 && cat >"$quorate_pipe.stdin") || exit';

/**
 * What a copy does with each field of its original. It has none through which it could change a pipeline, a cache or a
 * result. It keeps the resource group, so that it cannot run beside a deployment.
 */
const FIELDS = {
  isolation: 'kept',
  services: 'kept',
  buildsFolder: 'kept',
  network: 'kept',
  project: 'kept',
  queue: 'kept',
  env: 'kept',
  baseEnv: 'kept',
  commandLine: 'kept',
  secrets: 'kept',
  workdir: 'kept',
  stdin: 'kept',
  inputs: 'kept',
  logTransfers: 'kept',
  resources: 'kept',
  infeasible: 'kept',
  resourceGroup: 'kept',
  command: 'replaced',
  image: 'replaced',
  helper: 'replaced',
  name: 'replaced',
  labels: 'replaced',
  constraints: 'replaced',
  limits: 'replaced',
  caches: 'replaced',
  dependsOn: 'replaced',
  timeout: 'replaced',
  queueTimeout: 'replaced',
  retry: 'replaced',
  access: 'dropped',
  outputs: 'dropped',
  reuse: 'dropped',
  avoidRunners: 'dropped',
  idleTimeout: 'dropped',
  cancelGracePeriod: 'dropped',
  notBefore: 'dropped',
  group: 'dropped',
  parent: 'dropped',
  awaitedBy: 'dropped',
  detach: 'dropped',
  priority: 'dropped',
  retention: 'dropped',
  outputsRetention: 'dropped',
} as const satisfies Record<keyof JobSpec, 'kept' | 'replaced' | 'dropped'>;

/**
 * Returns the spec of the copy with this id.
 * @param lifetimeMs that of the machines of the pool in which the original has run, if they have one
 */
export function debugCopyOf(original: FinalJob, id: JobId, lifetimeMs = Infinity): JobSpec {
  const spec = specWithRaisedMemory(original.spec, original.past);
  const { image, inputs, caches, helper, limits } = spec;
  const producers = new Set(inputs?.outputsOf?.map(({ job }) => job));
  return {
    ...Object.fromEntries(Object.entries(spec).filter(([field]) => FIELDS[field as keyof JobSpec] === 'kept')),
    ...(image !== undefined && { image: reservationJobImage(image) }),
    command: [shellOf(spec), '-c', [nameJob(id), FIND_PROGRAMS, reservationJobScript(KEEP_INPUT)].join('\n')],
    ...(original.schedule && spec.baseEnv !== 'none' && { env: { ...spec.env, ...scheduleVariables(original) } }),
    name: shorten(`debug ${spec.name ?? original.id}`),
    ...(hasSteps(spec) && { stdin: `quorate_copy=true\n${spec.stdin}` }),
    labels: { [DEBUG_LABEL]: original.id },
    constraints: [...(spec.constraints ?? []), `${EXEC_LABEL} != no`, requireOfWorkers('debugCopies')],
    ...(limits && { limits: withOwnProcesses(limits) }),
    ...(helper?.before && { helper: { before: helper.before } }),
    ...(caches && { caches: caches.filter(({ mode }) => mode !== 'write').map((one) => ({ ...one, mode: 'read' })) }),
    ...(producers.size > 0 && { dependsOn: Array.from(producers, (job) => ({ job, on: 'finished' })) }),
    timeout: `${timeoutOfCopy(original, lifetimeMs)}ms`,
    queueTimeout: `${LIMITS.debugQueueMs}ms`,
    retry: 'never',
  };
}

function withOwnProcesses({ processes, ...others }: NonNullable<JobSpec['limits']>): JobSpec['limits'] {
  if (processes === undefined) return others;
  return { ...others, processes: Math.min(processes + OWN_PROCESSES, LIMITS.jobProcessesMax) };
}

/** Leaves time for the shell after the command, as far as the original's pool can still run the copy. */
function timeoutOfCopy({ plan, past }: FinalJob, lifetimeMs: number): number {
  const last = past.at(-1);
  const ranMs = last === undefined ? 0 : Math.max(0, last.endedAt - (last.startedAt ?? last.endedAt));
  // The second margin is for a machine that takes long to start, and then has less than its lifetime left.
  const inPoolMs = Math.max(lifetimeMs - 2 * LIFETIME_MARGIN_MS, plan.timeoutMs ?? 1);
  return Math.min((plan.timeoutMs ?? ranMs) + LIMITS.debugMs, inPoolMs, LIMITS.timeoutMaxMs);
}

/** Returns the command that a client starts in the copy with this id. */
export function debugCommandOf({ spec }: FinalJob, id: JobId, { shell = 'atFailure' }: DebugRequest): string[] {
  const entrypoint = typeof spec.image === 'object' ? spec.image.entrypoint : undefined;
  const script = [
    nameJob(id),
    FIND_PROGRAMS,
    KEEP_ALIVE_SCRIPT,
    ...(entrypoint === undefined ? [] : ['unset QUORATE_ENTRYPOINT QUORATE_COMMAND']),
    IMAGE_COMMAND,
    ...passOtherVariables(spec),
    `quorate_shell=${shell} quorate_has_steps=${hasSteps(spec) ? 'true' : ''} quorate_hook_code=${quote(HOOK)}`,
    SESSION,
  ];
  // Dockerfiles and GitLab write `[""]` for no entrypoint.
  const words = entrypoint?.length === 1 && entrypoint[0] === '' ? [] : (entrypoint ?? []);
  return [shellOf(spec), '-c', script.join('\n'), 'sh', ...words, ...spec.command];
}

function shellOf({ env }: JobSpec): string {
  return env?.['PATH'] === undefined ? 'sh' : '/bin/sh';
}

/** Returns the code that gives the command those variables that a shell drops, such as `discovery.type`. */
function passOtherVariables({ env = {}, command }: JobSpec): readonly string[] {
  // `env` would take such a program for a variable, and run nothing.
  if (command[0]?.includes('=')) return [];
  const others = Object.entries(env).filter(([name]) => !/^[A-Za-z_]\w*$/.test(name));
  const words = others.map(([name, value]) => quote(`${name}=${value}`));
  return words.length === 0 ? [] : [`set -- "$(command -v env)" -- ${words.join(' ')} "$@"`];
}

function hasSteps({ stdin = '' }: JobSpec): boolean {
  return stdin.includes(`\n${SUPPORTS_DEBUGGING}\n`);
}

/** A job with `baseEnv: none` lacks this variable. The assignment does not export it. */
function nameJob(id: JobId): string {
  return `QUORATE_JOB_ID=${id}`;
}
