import { errorMessage } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import {
  type Assignment,
  type ContainerImage,
  jobFaultEnd,
  machineUnable,
  type RunnerEvent,
  type RunnerSupervisor,
} from '../../runner/index.ts';
import { type Assignments, attemptOf, revealSecrets, type Secrets } from '../control/control.ts';
import type { JobCommandLine } from '../files/job-command-line.ts';
import type { JobFiles, PreparedInputs } from '../files/job-files.ts';
import { planLoan } from '../files/kept-inputs.ts';
import type { HelperImage } from '../images/helper-image.ts';
import type { JobImages, PreparedImages } from '../images/images.ts';
import type { MachineObstacle } from '../machine/isolation-here.ts';
import type { MachineDisk } from '../machine/machine-disk.ts';
import { createAssignment, type AssignmentSettings, needsNoFiles } from './assignment.ts';

export interface StarterDependencies {
  readonly assignments: Pick<Assignments, 'job' | 'memoryRule' | 'level'>;
  readonly supervisor: Pick<RunnerSupervisor, 'start'>;
  readonly secrets: Secrets;
  readonly files: Pick<JobFiles, 'prepare' | 'stop' | 'discard' | 'release'>;
  readonly images: Pick<JobImages, 'prepare' | 'stop' | 'ended'>;
  readonly disk: Pick<MachineDisk, 'reserve' | 'release'>;
  readonly commandLine: Pick<JobCommandLine, 'prepare'>;
  readonly helperImage: Pick<HelperImage, 'prepare'>;
}

export interface StarterOptions extends AssignmentSettings {
  /** Returns the isolation with which a job runs on this machine, or why it cannot run. */
  readonly isolation: (spec: JobSpec) => Isolation | MachineObstacle;
  /** Returns the incarnation of the connected runner process, or null if there is none or the node is stopping. */
  readonly incarnation: () => Incarnation | null;
  /** Called for an attempt that fails before it reaches the runner process. */
  readonly failed: (event: Extract<RunnerEvent, { kind: 'ended' }>) => void;
}

type PreparedParts = Pick<Assignment, 'inputs' | 'inputsHaveOwner' | 'logPreface' | 'images' | 'commandLine'>;

/** The result for an attempt that needs no preparation of this kind. */
const NOTHING = { kind: 'unneeded' } as const;

type PreparedHelper =
  | { readonly kind: 'ready'; readonly image: ContainerImage }
  | { readonly kind: 'failed'; readonly end: AttemptEnd }
  | typeof NOTHING;

/**
 * Passes attempts with their secrets to the runner process. If an attempt needs inputs, an image or the command line,
 * these are prepared first. `begin` is safe to repeat: a preparation runs once, and the runner process ignores
 * duplicates.
 */
export class Starter {
  readonly #dependencies: StarterDependencies;
  readonly #options: StarterOptions;
  /**
   * The attempts that must not be begun again: begun attempts that need secrets or files, and the attempts that the
   * runner process already had on connecting.
   */
  readonly #claimed = new Set<string>();
  /** Attempts that wait until the runner process of an earlier version is replaced. */
  readonly #delayed = new Map<string, LiveJob>();

  constructor(dependencies: StarterDependencies, options: StarterOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  begin(job: LiveJob): void {
    const name = attemptName(attemptOf(job));
    if (this.#claimed.has(name)) return;
    const isolation = this.#options.isolation(job.spec);
    if (typeof isolation !== 'string' && isolation.kind === 'outdated') {
      this.#delayed.set(name, job);
      return;
    }
    const makingRoom = this.#dependencies.disk.reserve(name, job.plan.demand.diskBytes);
    const isReady = needsNoFiles(job.spec) && makingRoom === null;
    if (!isReady || job.spec.secrets !== undefined) this.#claimed.add(name);
    if (isReady) this.#handOver(job, {}, isolation);
    else void this.#prepare(job, isolation, makingRoom);
  }

  async #prepare(
    job: LiveJob,
    isolation: Isolation | MachineObstacle,
    makingRoom: Promise<void> | null,
  ): Promise<void> {
    const { files, images, commandLine } = this.#dependencies;
    const { spec } = job;
    const chosen = typeof isolation === 'string' ? isolation : 'process';
    const sharing = spec.inputs?.writable === true ? 'writable' : chooseInputSharing(chosen);
    const loan = planLoan(job, chosen, this.#options.jobUser);
    const pulling = spec.image === undefined ? Promise.resolve(NOTHING) : this.#stopIfFailed(job, images.prepare(job));
    const [inputs, pulled, installed, helper] = await Promise.all([
      spec.inputs === undefined && spec.caches === undefined
        ? NOTHING
        : this.#stopIfFailed(job, files.prepare(job, sharing, loan)),
      pulling,
      spec.commandLine === true ? commandLine.prepare() : null,
      spec.helper === undefined ? NOTHING : this.#stopIfFailed(job, this.#prepareHelper()),
      makingRoom,
    ]);
    const isWanted = this.#isWanted(job);
    const failure = [inputs, pulled, helper].find((prepared) => prepared.kind === 'failed');
    if (isWanted && allowsStart(inputs) && allowsStart(pulled) && allowsStart(helper)) {
      const prepared: PreparedParts = {
        ...(inputs.kind === 'ready' && { inputs: inputs.folder }),
        ...(inputs.kind === 'ready' && inputs.hasOwner && { inputsHaveOwner: true }),
        ...(inputs.kind === 'ready' && spec.logTransfers === true && { logPreface: inputs.transfers }),
        ...(pulled.kind === 'ready' && {
          images: { ...pulled.images, ...(helper.kind === 'ready' && { helper: helper.image }) },
        }),
        ...(installed !== null && { commandLine: installed }),
      };
      // The isolation is not chosen again, because the files were prepared for the isolation chosen earlier.
      return this.#handOver(job, prepared, isolation);
    }
    if (inputs.kind === 'ready')
      await Promise.all([files.discard(inputs.folder), files.release(attemptOf(job), 'abandoned')]);
    if (isWanted && failure !== undefined) this.#fail(job, failure.end);
  }

  /** Never rejects. */
  async #prepareHelper(): Promise<PreparedHelper> {
    try {
      const image = await this.#dependencies.helperImage.prepare();
      return image === null ? NOTHING : { kind: 'ready', image };
    } catch (error) {
      return { kind: 'failed', end: machineUnable(errorMessage(error)) };
    }
  }

  #handOver(job: LiveJob, prepared: PreparedParts, isolation: Isolation | MachineObstacle): void {
    if (typeof isolation !== 'string') return this.#fail(job, machineUnable(isolation.reason), prepared);
    const secrets = revealSecrets(this.#dependencies.secrets.reveal, job);
    // The job is not retried, because the secrets are missing on every machine.
    if (secrets.kind === 'missing')
      return this.#fail(job, jobFaultEnd(null, `its secrets: ${secrets.reason}`), prepared);
    this.#dependencies.supervisor.start({
      ...createAssignment(this.#dependencies, this.#options, job, isolation),
      ...(job.spec.secrets !== undefined && { secrets: secrets.values }),
      ...prepared,
    });
  }

  /**
   * Passes a successor to the runner process, where it waits for its predecessor.
   * @param offered the isolations that are known to work
   * @returns false if the successor needs files, secrets, devices or an isolation that is not in `offered`
   */
  sendAhead(job: LiveJob, after: AttemptKey, offered: readonly Isolation[]): boolean {
    const { spec } = job;
    if (!needsNoFiles(spec) || spec.secrets !== undefined) return false;
    const isolation = this.#options.isolation(spec);
    if (typeof isolation !== 'string' || !offered.includes(isolation)) return false;
    const assignment = createAssignment(this.#dependencies, this.#options, job, isolation);
    if (assignment.devices !== undefined) return false;
    this.#dependencies.supervisor.start(assignment, after);
    return true;
  }

  /** Resets the bookkeeping for a newly connected runner process, which holds the given attempts. */
  connected(held: readonly AttemptKey[]): void {
    this.#claimed.clear();
    this.#delayed.clear();
    for (const attempt of held) this.#claimed.add(attemptName(attempt));
  }

  /** Begins the attempts that were delayed. Call it when the abilities of the runner process have changed. */
  resume(): void {
    const jobs = [...this.#delayed.values()];
    this.#delayed.clear();
    for (const job of jobs) if (this.#isWanted(job)) this.begin(job);
  }

  stop(attempt: AttemptKey): void {
    this.#dependencies.disk.release(attemptName(attempt));
    this.#dependencies.files.stop(attempt);
    this.#dependencies.images.stop(attempt);
  }

  ended(attempt: AttemptKey): void {
    this.#dependencies.images.ended(attempt);
    this.#dependencies.disk.release(attemptName(attempt));
    this.#claimed.delete(attemptName(attempt));
    this.#delayed.delete(attemptName(attempt));
  }

  /** Awaits one preparation. If it fails, those of the inputs and of the image are aborted. */
  async #stopIfFailed<Result extends PreparedInputs | PreparedImages | PreparedHelper>(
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
      !shouldStopAttempt(now) &&
      current.incarnation === this.#options.incarnation()
    );
  }

  #fail(job: LiveJob, end: AttemptEnd, { inputs }: PreparedParts = {}): void {
    if (inputs !== undefined) void this.#dependencies.files.discard(inputs);
    const { incarnation } = job.current;
    this.ended(attemptOf(job));
    this.#options.failed({ kind: 'ended', ...attemptOf(job), startedAt: null, endedAt: Date.now(), end, incarnation });
  }
}

/** Whether the cluster wants the attempt stopped, because its job is cancelled or preempted. */
export function shouldStopAttempt({ cancel, preempt }: LiveJob): boolean {
  return cancel !== null || preempt !== undefined;
}

/**
 * Decides whether a job shares its input files with other jobs. A lock on a shared file would affect those jobs, so only
 * plain processes share them, which nothing else separates either.
 */
function chooseInputSharing(isolation: Isolation): 'shared' | 'own' {
  return isolation === 'process' ? 'shared' : 'own';
}

function allowsStart({ kind }: PreparedInputs | PreparedImages | PreparedHelper): boolean {
  return kind === 'ready' || kind === 'unneeded';
}
