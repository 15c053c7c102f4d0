import { levelHas } from '../../../src/base/features.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import { attemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { type DeviceRequest, deviceRequests, GPU_KIND } from '../../../src/resources/devices.ts';
import type { InputSharing } from '../../blobs/api/job-trees.ts';
import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { findJobAccount } from '../../runner/isolation/users/job-account.ts';
import { failed, machineUnable } from '../../runner/launch/launch-failure.ts';
import type { Assignment, RunnerEvent, RunnerSupervisor } from '../../runner/protocol/ports.ts';
import { type Assignments, attemptOf, revealSecrets, type Secrets } from '../control/control.ts';
import type { JobCommandLine } from '../files/job-command-line.ts';
import type { JobFiles, Prepared } from '../files/job-files.ts';
import type { JobImages, PreparedImages } from '../images/images.ts';
import { enclosureOf, type Obstacle, type WantedIsolation } from '../machine/isolation-here.ts';
import type { RunnerConfig } from '../machine/machine.ts';

export interface StarterDependencies {
  readonly assignments: Pick<Assignments, 'job' | 'memoryRule' | 'level'>;
  readonly supervisor: Pick<RunnerSupervisor, 'start'>;
  readonly secrets: Secrets;
  readonly files: Pick<JobFiles, 'prepare' | 'stop' | 'discard'>;
  readonly images: Pick<JobImages, 'prepare' | 'stop' | 'ended'>;
  readonly commandLine: Pick<JobCommandLine, 'prepare'>;
}

export interface StarterOptions
  extends
    Pick<WantedIsolation, 'jobUser' | 'sandboxPaths'>,
    Pick<RunnerConfig, 'devices' | 'gpus' | 'gpuVariables' | 'variables'> {
  /** How a job runs on this machine, or why it cannot. */
  readonly isolation: (spec: JobSpec) => Isolation | Obstacle;
  /** The incarnation of the connected runner process, or null if there is none or the node is stopping. */
  readonly incarnation: () => Incarnation | null;
  /** Called for an attempt that could not start because inputs, secrets or an image are missing. */
  readonly failed: (event: Extract<RunnerEvent, { kind: 'ended' }>) => void;
}

type PreparedParts = Pick<Assignment, 'inputs' | 'images' | 'commandLine'>;

/** The result for an attempt that needs no preparation of this kind. */
const NOTHING = { kind: 'ready' } as const;

/**
 * Passes attempts with their secrets to the runner, and those with inputs, an image or the command line once these are
 * prepared. Repeated calls for the same attempt have no effect.
 */
export class Starter {
  readonly #dependencies: StarterDependencies;
  readonly #options: StarterOptions;
  /**
   * Attempts with secrets or a preparation that were started, and all attempts that the runner held when it was
   * connected.
   */
  readonly #claimed = new Set<string>();
  /** Attempts that wait until the runner process of an earlier version is replaced. */
  readonly #heldBack = new Map<string, LiveJob>();

  constructor(dependencies: StarterDependencies, options: StarterOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** A runner process that holds these attempts was connected. */
  connected(held: readonly AttemptKey[]): void {
    this.#claimed.clear();
    this.#heldBack.clear();
    for (const attempt of held) this.#claimed.add(attemptName(attempt));
  }

  begin(job: LiveJob): void {
    const name = attemptName(attemptOf(job));
    if (this.#claimed.has(name)) return;
    const isolation = this.#options.isolation(job.spec);
    if (typeof isolation !== 'string' && isolation.kind === 'outdated') {
      this.#heldBack.set(name, job);
      return;
    }
    const isReady = needsNoFiles(job.spec);
    if (!isReady || job.spec.secrets !== undefined) this.#claimed.add(name);
    if (isReady) this.#handOver(job, {}, isolation);
    else void this.#startPrepared(job, isolation);
  }

  /**
   * Passes a successor to the runner process, where it waits for its predecessor.
   * @param offered the isolations that are known to work
   * @returns false if it needs something that `begin` prepares
   */
  sendAhead(job: LiveJob, after: AttemptKey, offered: readonly Isolation[]): boolean {
    const { spec } = job;
    if (!needsNoFiles(spec) || spec.secrets !== undefined) return false;
    if (this.#devicesOf(job).length > 0) return false;
    const isolation = this.#options.isolation(spec);
    if (typeof isolation !== 'string' || !offered.includes(isolation)) return false;
    this.#dependencies.supervisor.start(this.#assignmentOf(job, isolation), after);
    return true;
  }

  /** Begins the attempts that were held back; to be called when the abilities of the runner process have changed. */
  resume(): void {
    const jobs = [...this.#heldBack.values()];
    this.#heldBack.clear();
    for (const job of jobs) if (this.#isWanted(job)) this.begin(job);
  }

  stop(attempt: AttemptKey): void {
    this.#dependencies.files.stop(attempt);
    this.#dependencies.images.stop(attempt);
  }

  ended(attempt: AttemptKey): void {
    this.#dependencies.images.ended(attempt);
    this.#claimed.delete(attemptName(attempt));
    this.#heldBack.delete(attemptName(attempt));
  }

  async #startPrepared(job: LiveJob, isolation: Isolation | Obstacle): Promise<void> {
    const { files, images, commandLine } = this.#dependencies;
    const { spec } = job;
    const sharing =
      spec.inputs?.writable === true
        ? 'writable'
        : inputSharingOf(typeof isolation === 'string' ? isolation : 'process', this.#options.jobUser);
    const [inputs, pulled, installed] = await Promise.all([
      spec.inputs === undefined && spec.caches === undefined
        ? NOTHING
        : this.#stopIfFailed(job, files.prepare(job, sharing)),
      spec.image === undefined ? NOTHING : this.#stopIfFailed(job, images.prepare(job)),
      spec.commandLine === true ? commandLine.prepare() : null,
    ]);
    const isWanted = this.#isWanted(job);
    const failure = [inputs, pulled].find((prepared) => prepared.kind === 'failed');
    if (isWanted && inputs.kind === 'ready' && pulled.kind === 'ready') {
      const prepared: PreparedParts = {
        ...('folder' in inputs && { inputs: inputs.folder }),
        ...('images' in pulled && { images: pulled.images }),
        ...(installed !== null && { commandLine: installed }),
      };
      // The files are prepared for this isolation and no other.
      return this.#handOver(job, prepared, isolation);
    }
    if ('folder' in inputs) await files.discard(inputs.folder);
    if (isWanted && failure !== undefined) this.#fail(job, failure.end);
  }

  /** A failed preparation aborts the other one. */
  async #stopIfFailed<Result extends Prepared | PreparedImages>(
    job: LiveJob,
    preparing: Promise<Result>,
  ): Promise<Result> {
    const prepared = await preparing;
    if (prepared.kind === 'failed') this.stop(attemptOf(job));
    return prepared;
  }

  #isWanted({ id, current }: LiveJob): boolean {
    const now = this.#dependencies.assignments.job(id);
    return (
      now?.state === 'assigned' &&
      now.current.attempt === current.attempt &&
      !isToStop(now) &&
      current.incarnation === this.#options.incarnation()
    );
  }

  #fail(job: LiveJob, end: AttemptEnd): void {
    const { incarnation } = job.current;
    this.ended(attemptOf(job));
    this.#options.failed({ kind: 'ended', ...attemptOf(job), startedAt: null, endedAt: Date.now(), end, incarnation });
  }

  #handOver(job: LiveJob, prepared: PreparedParts, isolation: Isolation | Obstacle): void {
    const { inputs } = prepared;
    const { files } = this.#dependencies;
    if (typeof isolation !== 'string') {
      if (inputs !== undefined) void files.discard(inputs);
      return this.#fail(job, machineUnable(isolation.reason));
    }
    const secrets = revealSecrets(this.#dependencies.secrets.reveal, job);
    if (secrets.kind === 'missing') {
      if (inputs !== undefined) void files.discard(inputs);
      // The job is not retried, because the secrets are missing on every machine.
      return this.#fail(job, failed(null, `its secrets: ${secrets.reason}`));
    }
    const devices = this.#devicesOf(job);
    this.#dependencies.supervisor.start({
      ...this.#assignmentOf(job, isolation),
      ...(job.spec.secrets === undefined ? {} : { secrets: secrets.values }),
      ...(devices.length === 0 ? {} : { devices }),
      ...prepared,
    });
  }

  #assignmentOf(job: LiveJob, isolation: Isolation): Assignment {
    const { attempt, incarnation } = job.current;
    const { assignments } = this.#dependencies;
    const leavesNothing = needsNoFiles(job.spec) && job.spec.outputs === undefined;
    return {
      job: job.id,
      attempt,
      incarnation,
      spec: this.#specOf(job, isolation),
      timeoutMs: job.plan.timeoutMs,
      idleTimeoutMs: job.plan.idleTimeoutMs,
      env: this.#envOf(job),
      limits: attemptLimits(job, assignments.memoryRule(job.plan.queue)),
      ...(leavesNothing && levelHas(assignments.level(), 'outcomeSlots') && { leavesNothing }),
      ...enclosureOf(isolation, this.#options),
    };
  }

  #devicesOf({ plan: { demand } }: LiveJob): readonly DeviceRequest[] {
    const { devices, gpus } = this.#options;
    const requests = deviceRequests(demand.custom, devices);
    if (gpus === undefined || demand.gpu === 0) return requests;
    return [...requests, { kind: GPU_KIND, count: demand.gpu, among: gpus }];
  }

  /** Adds the variables of this machine, which do not describe the files of an image. */
  #specOf({ spec }: LiveJob, isolation: Isolation): JobSpec {
    const { variables, gpuVariables } = this.#options;
    if (isolation === 'image' || (variables ?? gpuVariables) === undefined) return spec;
    // A job may choose among the GPUs that it shares.
    const forced = Object.entries(gpuVariables ?? {}).filter(
      ([name, ids]) => !spec.env?.[name]?.split(',').every((id) => id === '-1' || ids.split(',').includes(id)),
    );
    return {
      ...spec,
      env: {
        ...(spec.baseEnv !== 'none' && variables),
        ...spec.env,
        ...(isolation === 'process' && Object.fromEntries(forced)),
      },
    };
  }

  /** A job with an empty base environment gets no extra variables, which also saves creating a token. */
  #envOf(job: LiveJob): Readonly<Record<string, string>> {
    if (job.spec.baseEnv === 'none') return {};
    return {
      ...this.#dependencies.secrets.apiEnvironment({ id: job.id, attempt: job.current.attempt }),
      ...(job.spec.access === 'project' && { QUORATE_ACCESS: 'project' }),
      ...scheduleOf(job),
      ...traceOf(job.spec, this.#dependencies.secrets.traceparent?.(job)),
    };
  }
}

function needsNoFiles({ inputs, caches, image, commandLine }: JobSpec): boolean {
  return inputs === undefined && caches === undefined && image === undefined && commandLine !== true;
}

/** Environment variables that describe the schedule that submitted the job. */
function scheduleOf({ schedule }: LiveJob): Readonly<Record<string, string>> {
  if (schedule === undefined) return {};
  const { name, due } = schedule;
  return { QUORATE_SCHEDULE: name, ...(due === null ? {} : { QUORATE_SCHEDULE_DUE: new Date(due).toISOString() }) };
}

/** A job that sets the variable itself keeps its value. */
function traceOf({ env, secrets }: JobSpec, traceparent: string | undefined): Readonly<Record<string, string>> {
  if (traceparent === undefined || env?.['TRACEPARENT'] !== undefined || secrets?.includes('TRACEPARENT')) return {};
  return { TRACEPARENT: traceparent };
}

export function isToStop({ cancel, preempt }: LiveJob): boolean {
  return cancel !== null || preempt !== undefined;
}

/**
 * Input files belong to the user of the node and are read-only, which that user and the root of a container can change.
 * Plain processes share them nevertheless, because nothing else separates them either.
 * @param jobUser the user as which jobs run; null for that of this process, or `nobody` for a sandbox of root
 */
export function inputSharingOf(isolation: Isolation, jobUser: string | null): InputSharing {
  if (isolation === 'process') return 'shared';
  return isolation === 'sandbox' && process.getuid?.() === 0 && !isRoot(jobUser) ? 'shared' : 'own';
}

function isRoot(user: string | null): boolean {
  try {
    return user !== null && findJobAccount(user).uid === 0;
  } catch {
    // The runner process refuses the job with the reason.
    return true;
  }
}
