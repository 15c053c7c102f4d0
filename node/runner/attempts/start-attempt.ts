import { USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { demandFromSpec } from '../../../src/jobs/demand.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { signalOfExitCode } from '../../../src/jobs/retry.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { Entrance } from '../exec/exec-processes.ts';
import type { EnteringProcess, Enclosures } from '../launch/enclosure.ts';
import type { JobProcesses, JobProcessesFactory, ProcessesReport } from '../launch/job-processes.ts';
import { machineUnable } from '../launch/launch-failure.ts';
import type { Launcher } from '../launch/launcher.ts';
import { JobOutput, type JobOutputDependencies } from '../output/job-output.ts';
import type { Assignment } from '../protocol/ports.ts';
import { startProcess, type JobProcess, type JobProcessLimits, type ProcessResult } from './job-process.ts';
import { prepareLaunch } from './prepare-launch.ts';
import type { ResourceUser } from './resource-users.ts';

export interface StartDependencies extends JobOutputDependencies {
  readonly launcher: Launcher;
  readonly enclosures: Enclosures;
  readonly processes: Pick<JobProcessesFactory, 'create'>;
}

export interface StartOptions extends Pick<JobProcessLimits, 'signalOrder'> {
  /** The PATH of jobs; null for `DEFAULT_PATH`. */
  readonly path: string | null;
  /** The time between TERM and KILL. */
  readonly graceMs: number;
  /** How long processes of a job may write output after its first process has ended. */
  readonly openOutputMs: number;
}

export interface AttemptResult {
  readonly process: ProcessResult;
  readonly command: string;
  /** Why the job's program could not be started, or null. An end if that is not the job's fault. */
  readonly failure: string | AttemptEnd | null;
  readonly together: ProcessesReport;
  /** Whether anything came through its pipes. */
  readonly hasWritten: boolean;
  /** Why an output is incomplete, or null. */
  readonly lostOutput: string | null;
  /** As in `Preparation`. */
  readonly notes: readonly string[];
}

export type Start =
  /** If its pid is null, `ended` was called before this is returned. */
  | {
      readonly kind: 'started';
      readonly process: JobProcess;
      readonly entrance: Entrance | null;
      readonly user: ResourceUser;
    }
  /** The attempt cannot run, and the listener is not called. */
  | { readonly kind: 'refused'; readonly end: AttemptEnd };

export interface AttemptListener {
  /** The first process has ended; others may still write its output. */
  exited(): void;
  /** The attempt has ended. */
  ended(result: AttemptResult): void;
}

/** Starts the process of an attempt whose folder is complete. */
export function startAttempt(
  dependencies: StartDependencies,
  options: StartOptions,
  assignment: Assignment,
  layout: AttemptLayout,
  listener: AttemptListener,
): Start {
  const { launcher, enclosures } = dependencies;
  const startedAt = performance.now();
  let all: JobProcesses;
  try {
    all = dependencies.processes.create(assignment, layout);
  } catch (error) {
    return { kind: 'refused', end: machineUnable('this machine could not create the control group for it', error) };
  }
  const prepared = prepareLaunch(assignment, layout, { path: options.path, enclosures, groups: all.groups });
  if (prepared.kind === 'refused') {
    all.close();
    return prepared;
  }
  const { request, owner, select = (found) => found, start = (launch) => launch(), failure, release, enter } = prepared;
  /** What throws when an attempt ends would end this process, and with it the jobs of others. */
  function guard<Result>(call: (() => Result) | undefined): Result | undefined {
    try {
      return call?.();
    } catch (err) {
      const { job, attempt } = assignment;
      dependencies.logger.error({ err, job, attempt }, 'the resources of an attempt could not be cleaned up');
      return undefined;
    }
  }

  const processes = select(all);
  let output: JobOutput;
  try {
    output = new JobOutput(dependencies, layout, assignment, owner);
  } catch (error) {
    processes.close();
    guard(release);
    return { kind: 'refused', end: machineUnable('this machine could not create the pipes for its output', error) };
  }
  const limits = {
    timeoutMs: assignment.timeoutMs,
    graceMs: options.graceMs,
    openOutputMs: options.openOutputMs,
    signalOrder: options.signalOrder,
  };
  const process = startProcess(
    {
      launcher: { launch: (...what) => start(() => launcher.launch(...what)) },
      output,
      processes,
      onExit: () => listener.exited(),
    },
    { ...request, ...output.paths },
    limits,
    (result) => {
      const lostOutput = output.end();
      const together = processes.close();
      const notStarted = guard(failure) ?? null;
      guard(release);
      const reported = prepared.first === 'monitor' ? ofProgram(result) : result;
      const command = request.argv[0] ?? '';
      const { notes = [] } = prepared;
      const ended = () =>
        listener.ended({
          process: reported,
          command,
          failure: notStarted,
          together,
          lostOutput,
          hasWritten: output.hasWritten,
          notes,
        });
      if (prepared.settle === undefined || result.kind !== 'exited') ended();
      else prepared.settle(ended);
    },
  );
  output.opened();
  output.watch();
  const { pid } = process;
  const isOpen = pid !== null && enter !== undefined;
  const { project = DEFAULT_NAME } = assignment.spec;
  const entrance = isOpen
    ? {
        project,
        processes,
        tmp: layout.tmp,
        owner,
        output,
        ending: () => process.ending(),
        enter: (wanted: EnteringProcess) => enter(wanted, pid),
      }
    : null;
  const user: ResourceUser = {
    key: { job: assignment.job, attempt: assignment.attempt },
    folder: layout.root,
    startedAt,
    limits: assignment.limits ?? USUAL_LIMITS,
    isPlain: (assignment.isolation ?? 'process') === 'process' && assignment.user === undefined,
    requested: () => demandFromSpec(assignment.spec.resources),
    pids: () => (pid === null ? [] : (all.list?.(pid) ?? [])),
    kill: (cause) => process.end(cause, 0),
  };
  return { kind: 'started', process, entrance, user };
}

/**
 * How the job's program ended, from what its monitor reports. A program that ends by itself with the code of a signal, as
 * shells do after one has ended their last command, looks the same.
 */
function ofProgram(result: ProcessResult): ProcessResult {
  if (result.kind !== 'exited') return result;
  const { exitCode, signal } = result.exit;
  const ended = exitCode === null ? null : signalOfExitCode(exitCode);
  const exit = ended === null ? { exitCode, signal } : { exitCode: null, signal: ended };
  return { ...result, exit: { ...exit, usage: null } };
}
