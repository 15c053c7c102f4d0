import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { isDebugCopy } from '../../../src/jobs/debug-copy.ts';
import { demandFromSpec } from '../../../src/jobs/demand.ts';
import { type AttemptEnd, IGNORED_FAILURE, MISSING_SERVICE } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { IGNORED_FAILURE_FILE, mayDecideReuse } from '../../../src/jobs/reuse.ts';
import { signalOfExitCode } from '../../../src/jobs/signal-codes.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import { type AdbRelay, openAdbRelay } from '../adb/adb-relay.ts';
import type { HeldDevices } from '../adb/held-devices.ts';
import type { Entrance } from '../exec/exec-processes.ts';
import { createJobPorts } from '../exec/job-ports.ts';
import { prepareFolder } from '../folders/attempt-folder.ts';
import type { Enclosures, LaunchPreparation, ReadyPreparation } from '../launch/enclosure.ts';
import { DEFAULT_PATH, jobEnvironment } from '../launch/job-environment.ts';
import type { JobProcesses, JobProcessesFactory, ProcessesReport } from '../launch/job-processes.ts';
import { jobFaultEnd, machineFailed, machineUnable } from '../launch/launch-failure.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import { AttemptOutputPipes, type JobOutputDependencies } from '../output/attempt-output-pipes.ts';
import { untilGone } from '../processes/until-gone.ts';
import type { Assignment } from '../protocol/ports.ts';
import { startProcess, type JobProcess, type JobProcessLimits, type ProcessResult } from './job-process.ts';
import type { ResourceUser } from './resource-users.ts';

export interface StartDependencies extends JobOutputDependencies {
  readonly launcher: ProcessLauncher;
  readonly enclosures: Enclosures;
  readonly heldDevices: HeldDevices;
  readonly processes: Pick<JobProcessesFactory, 'create'>;
}

export interface StartOptions extends Pick<JobProcessLimits, 'signalOrder'> {
  /** The PATH of jobs; null for `DEFAULT_PATH`. */
  readonly path: string | null;
  /** The time between TERM and KILL. */
  readonly graceMs: number;
  /** How long processes of a job may write output after its first process has ended. */
  readonly openOutputMs: number;
  /** The folder with the records of Android devices. See `RunnerLayout`. */
  readonly deviceRecords: string;
}

/** What is known about an attempt when its processes have ended, from which `decideEnd` derives the outcome. */
export interface AttemptResult {
  readonly process: ProcessResult;
  readonly command: string;
  /** Why the job's program could not be started, or null. It is an `AttemptEnd` if the job is not at fault. */
  readonly failure: string | AttemptEnd | null;
  /** What all processes of the attempt have used together, and how their limits held. */
  readonly together: ProcessesReport;
  /** Whether the job has written anything to its pipes. */
  readonly hasWritten: boolean;
  /** Why an output is incomplete, or null. */
  readonly lostOutput: string | null;
  /** The notes that are added to the reason of the end. See `LaunchPreparation`. */
  readonly notes: readonly string[];
  /** See `Ending.isVacated`. */
  readonly isVacated?: true;
}

export interface Started {
  readonly kind: 'started';
  /** The first process. If its pid is null, `ended` may have been called already. */
  readonly process: JobProcess;
  /** The means to start further processes in the attempt, or null if its isolation does not allow that. */
  readonly entrance: Entrance | null;
  readonly user: ResourceUser;
}

/** The attempt cannot run, and the listener is not called. */
type Refused = Extract<LaunchPreparation, { kind: 'refused' }>;

/** What an attempt holds on this machine while it runs. */
interface Acquired {
  readonly kind: 'acquired';
  readonly assignment: Assignment;
  readonly layout: AttemptLayout;
  readonly isolation: ReadyPreparation;
  readonly allProcesses: JobProcesses;
  /** The job's own processes, without those that only serve it. */
  readonly processes: JobProcesses;
  readonly output: AttemptOutputPipes;
}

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
): Started | Refused {
  const startedAt = performance.now();
  let relay: AdbRelay | null;
  try {
    relay = openAdbRelay(dependencies, assignment, options.deviceRecords);
  } catch (error) {
    return refused(machineUnable('this machine could not open a port for its Android devices', error));
  }
  const acquired = acquire(dependencies, options, relay?.assignment ?? assignment, layout);
  if (acquired.kind === 'refused') {
    relay?.close();
    return acquired;
  }
  const { isolation, processes, output } = acquired;
  if (isolation.network !== undefined) relay?.useNetwork(isolation.network, layout.root);
  if (assignment.logPreface !== undefined) {
    const preface = output.join();
    preface.write('stdout', Buffer.from(assignment.logPreface));
    preface.end();
  }
  const { start = (launch) => launch() } = isolation;
  const { graceMs, openOutputMs, signalOrder } = options;
  const process = startProcess(
    {
      launcher: { launch: (...what) => start(() => dependencies.launcher.launch(...what)) },
      output,
      processes,
      onExit: () => listener.exited(),
    },
    { ...isolation.request, ...output.paths },
    { timeoutMs: assignment.timeoutMs, graceMs, openOutputMs, signalOrder },
    (ended) => {
      const hasFiles = assignment.inputs !== undefined;
      const owners = hasFiles ? tryCleanUp(dependencies, assignment, isolation.namespaceOwners) : null;
      const released = release(dependencies, acquired, ended);
      const settle = (result: AttemptResult): void => {
        if (isolation.settle === undefined || ended.kind !== 'exited') listener.ended(result);
        else isolation.settle(() => listener.ended(result));
      };
      const report = (): void => {
        if (!owners) return settle(released);
        void untilGone(owners).then((isVacated) => settle(isVacated ? { ...released, isVacated } : released));
      };
      if (relay === null) report();
      else relay.close(report);
    },
  );
  output.opened();
  output.watch();
  const user = createResourceUser(acquired, process, startedAt);
  return { kind: 'started', process, entrance: createEntrance(acquired, process), user };
}

/** Creates the control group, the isolation and the pipes: all of them, or none. */
function acquire(
  dependencies: StartDependencies,
  options: StartOptions,
  assignment: Assignment,
  layout: AttemptLayout,
): Acquired | Refused {
  let allProcesses: JobProcesses;
  try {
    allProcesses = dependencies.processes.create(assignment, layout);
  } catch (error) {
    return refused(machineUnable('this machine could not create the control group for it', error));
  }
  const isolation = prepareLaunch(dependencies, options, assignment, layout, allProcesses);
  if (isolation.kind === 'refused') {
    allProcesses.close();
    return isolation;
  }
  const processes = isolation.select?.(allProcesses) ?? allProcesses;
  try {
    const output = new AttemptOutputPipes(dependencies, layout, assignment, isolation.owner);
    return { kind: 'acquired', assignment, layout, isolation, allProcesses, processes, output };
  } catch (error) {
    processes.close();
    tryCleanUp(dependencies, assignment, isolation.release);
    return refused(machineUnable('this machine could not create the pipes for its output', error));
  }
}

/** Fills the folder, and turns the spec into what the launcher starts. */
function prepareLaunch(
  { enclosures }: StartDependencies,
  { path }: StartOptions,
  assignment: Assignment,
  layout: AttemptLayout,
  { groups, delegateGroup }: JobProcesses,
): LaunchPreparation {
  const isolation = assignment.isolation ?? 'process';
  const enclose = enclosures.get(isolation);
  if (enclose === undefined) return refused(machineUnable(`this machine does not offer the isolation "${isolation}"`));
  let folder: ReturnType<typeof prepareFolder>;
  try {
    folder = prepareFolder(layout, assignment);
  } catch (error) {
    if (error instanceof Rejection) return refused(jobFaultEnd(null, error.message));
    return refused(machineFailed('this machine could not fill its folder', error));
  }
  const env = jobEnvironment(assignment, layout, { path: path ?? DEFAULT_PATH });
  return enclose(assignment, layout, { command: assignment.spec.command, env, groups, delegateGroup, ...folder });
}

function refused(end: AttemptEnd): Refused {
  return { kind: 'refused', end };
}

/** Frees what `acquire` has created, and collects what each part knows about the end. */
function release(dependencies: StartDependencies, acquired: Acquired, ended: ProcessResult): AttemptResult {
  const { assignment, isolation, processes, output } = acquired;
  const remarks =
    ended.kind === 'exited' && ended.cause === null && tryCleanUp(dependencies, assignment, isolation.remarks);
  if (remarks) output.join().write('stderr', Buffer.from(remarks));
  const flaws = tryCleanUp(dependencies, assignment, () => findFlaws(acquired)) ?? [];
  const diagnostics = hasFailed(ended) && tryCleanUp(dependencies, assignment, isolation.diagnostics);
  if (diagnostics) output.join().write('stderr', Buffer.from(diagnostics));
  const lostOutput = output.end();
  const together = processes.close();
  const failure = tryCleanUp(dependencies, assignment, isolation.failure) ?? null;
  tryCleanUp(dependencies, assignment, isolation.release);
  return {
    process: isolation.first === 'monitor' ? translateMonitorExit(ended) : ended,
    command: isolation.request.argv[0] ?? '',
    failure,
    together,
    lostOutput,
    hasWritten: output.hasWritten,
    notes: [...flaws, ...(isolation.notes ?? [])],
  };
}

/** Returns the notes that keep a result from being reused. They come first, because a long reason is cut. */
function findFlaws({ assignment, isolation, layout }: Acquired): readonly string[] {
  if (!mayDecideReuse(assignment.spec)) return [];
  return [
    ...(isolation.lackedService?.() ? [MISSING_SERVICE] : []),
    ...(existsSync(join(layout.work, IGNORED_FAILURE_FILE)) ? [IGNORED_FAILURE] : []),
  ];
}

function hasFailed(result: ProcessResult): boolean {
  if (result.kind !== 'exited') return false;
  return result.cause === null ? result.exit.exitCode !== 0 : ['failed', 'timedOut'].includes(result.cause.outcome);
}

/**
 * Runs a step, and logs its error. An exception at the end of an attempt would end this process, and with it all other
 * jobs.
 */
function tryCleanUp<Result>(
  { logger }: StartDependencies,
  { job, attempt }: Assignment,
  step: (() => Result) | undefined,
): Result | undefined {
  try {
    return step?.();
  } catch (err) {
    logger.error({ err, job, attempt }, 'the resources of an attempt could not be cleaned up');
    return undefined;
  }
}

function createEntrance(acquired: Acquired, process: JobProcess): Entrance | null {
  const { assignment, layout, isolation, processes, output } = acquired;
  const { owner, enter, network } = isolation;
  const { job, attempt } = assignment;
  const { pid } = process;
  if (pid === null || enter === undefined) return null;
  return {
    project: assignment.spec.project ?? DEFAULT_NAME,
    processes,
    tmp: layout.tmp,
    owner,
    // Every reader of the project would otherwise see what a user types and looks at while debugging.
    output: isDebugCopy(assignment.spec) ? null : output,
    ending: () => process.ending(),
    enter: (wanted) => enter(wanted, pid),
    createPorts:
      network === undefined ? undefined : () => createJobPorts(network, { key: { job, attempt }, folder: layout.root }),
  };
}

function createResourceUser(acquired: Acquired, process: JobProcess, startedAt: number): ResourceUser {
  const { assignment, layout, allProcesses } = acquired;
  return {
    key: { job: assignment.job, attempt: assignment.attempt },
    folder: layout.root,
    startedAt,
    limits: assignment.limits ?? USUAL_LIMITS,
    isPlain: (assignment.isolation ?? 'process') === 'process' && assignment.user === undefined,
    requested: () => demandFromSpec(assignment.spec.resources),
    pids: () => (process.pid === null ? [] : (allProcesses.list?.(process.pid) ?? [])),
    kill: (cause) => process.end(cause, 0),
  };
}

/**
 * Derives how the job's program ended from the exit code of its monitor. A program that exits with the code of a signal
 * looks like one that the signal has killed. Shells do that after a signal has ended their last command.
 */
function translateMonitorExit(result: ProcessResult): ProcessResult {
  if (result.kind !== 'exited') return result;
  const { exitCode, signal } = result.exit;
  const ended = exitCode === null ? null : signalOfExitCode(exitCode);
  const exit = ended === null ? { exitCode, signal } : { exitCode: null, signal: ended };
  return { ...result, exit: { ...exit, usage: null } };
}
