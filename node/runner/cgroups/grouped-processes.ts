import { readFileSync } from 'node:fs';
import type { Logger } from 'pino';
import { shellCode } from '../../../src/base/shell-code.ts';
import { type AttemptLimits, type AttemptLimitName, limitNames } from '../../../src/jobs/attempt-limits.ts';
import { withVariables } from '../isolation/users/job-account.ts';
import type {
  DelegatedGroup,
  JobProcesses,
  OutOfMemory,
  ProcessesReport,
  CombinedUsage,
} from '../launch/job-processes.ts';
import type { EnteringRequest, ProcessLauncher } from '../launch/launcher.ts';
import { signalProcess } from '../processes/process-group.ts';
import type { ControlGroup } from './control-group.ts';
import type { GroupFiles } from './group-files.ts';
import { type Counters, NOTHING_COUNTED } from './group-version.ts';
import { exceededLimit } from './measure-processes.ts';

/**
 * The delay before a job's processes are moved into all hierarchies. Most short jobs end earlier, and without limits of
 * their own they need only one hierarchy.
 */
const SETTLE_DELAY_MS = 100;

const SHELL = '/bin/sh';
const JOIN_SCRIPT = shellCode(readFileSync(new URL('./join-groups.sh', import.meta.url), 'utf8'));

export interface GroupedProcessesDependencies {
  readonly logger: Logger;
  readonly group: ControlGroup;
  readonly files: Pick<GroupFiles, 'read'>;
  readonly launcher: Pick<ProcessLauncher, 'inGroup' | 'leftBehind'>;
  /** Called with the counters if the group can be used for another attempt, otherwise with null. */
  readonly release: (counters: Counters | null) => void;
}

export interface GroupedProcessesOptions {
  readonly limits: AttemptLimits;
  /** Whether the job has the limits of most jobs (`usual`), or limits of its own. */
  readonly kind: 'usual' | 'own';
  /** What was counted for the attempts that had the group before. */
  readonly before: Counters;
}

/** The processes of an attempt that has a control group. They cannot leave it. */
export class GroupedProcesses implements JobProcesses {
  readonly #dependencies: GroupedProcessesDependencies;
  readonly #options: GroupedProcessesOptions;
  #settleTimer: NodeJS.Timeout | null = null;
  #settleDelayMs = SETTLE_DELAY_MS;
  #isSpread = false;
  #isLimited = false;
  #isClosed = false;
  #isEmpty = false;
  #started = 0;
  #wasKilled = false;
  #wasEntered = false;
  #processes: OutOfMemory['processes'] = 'own';
  /** Whether the processes needed more memory than the limit before it was set, or while the controllers were off. */
  #isLimitTooLow = false;
  readonly #unenforced: AttemptLimitName[] = [];
  #wasRestored = false;

  constructor(dependencies: GroupedProcessesDependencies, options: GroupedProcessesOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  get groups(): ReadonlyMap<string, string> {
    return this.#dependencies.group.folders;
  }

  readonly delegateGroup = (name: string): DelegatedGroup => this.#dependencies.group.delegate(name);

  start<Result>(launch: () => Result): Result {
    this.#started += 1;
    try {
      return this.#startInGroup(launch);
    } finally {
      // An attempt whose program cannot be started is closed during `launch`, and its group may already be reused.
      if (!this.#isClosed) {
        if (this.#options.kind === 'own') this.#settle();
        else this.#settleLater();
      }
    }
  }

  /**
   * Starts a process in the group, directly if the launcher can. In version 2, moving this process into the group and
   * back can take 20 ms, in which it does nothing else.
   */
  #startInGroup<Result>(launch: () => Result): Result {
    const { group, launcher } = this.#dependencies;
    const folder = group.unifiedFolder;
    if (folder !== null && launcher.inGroup !== undefined) {
      this.#wasEntered = true;
      return launcher.inGroup(folder, launch);
    }
    try {
      group.enter();
      this.#wasEntered = true;
      return launch();
    } finally {
      this.#leave();
    }
  }

  join(request: EnteringRequest): EnteringRequest {
    this.#started += 1;
    this.#processes = 'joined';
    if (!this.#isSpread) this.#settle();
    return joinGroups(this.#dependencies.group.procsFiles, request);
  }

  signal(_first: number, name: NodeJS.Signals): void {
    if (name === 'SIGKILL') this.#kill();
    else for (const pid of this.#pids() ?? []) signalProcess(pid, name);
  }

  hasSurvivors(): boolean {
    // The result is cached, because no process can enter the group once it is empty.
    if (!this.#isEmpty) this.#isEmpty = this.#hasOnlyFirst() || this.#pids()?.length === 0;
    return !this.#isEmpty;
  }

  /** Sets the limits again after the controllers were off. The end reports that they did not hold all the time. */
  restore(): void {
    this.#wasRestored = true;
    try {
      this.#dependencies.group.restore(this.#options.limits);
    } catch (err) {
      this.#dependencies.logger.error({ err }, 'a limit of a job could not be set');
    }
  }

  /**
   * Enforces the limits by measuring the processes, if the controllers have been off. Controllers do not count memory
   * that was allocated before they were turned on again.
   */
  check(): void {
    const { files } = this.#dependencies;
    const { kind, limits } = this.#options;
    if (kind === 'usual' || this.#wasKilled || !this.#hadGap()) return;
    const exceeded = exceededLimit(files, this.#pids() ?? [], limits);
    if (exceeded === 'memory') this.#isLimitTooLow = true;
    if (exceeded !== null) this.#kill();
  }

  #hadGap(): boolean {
    return this.#wasRestored || (this.#options.kind === 'own' && !this.#dependencies.group.hasControllers);
  }

  close(): ProcessesReport {
    const { group, release } = this.#dependencies;
    this.#isClosed = true;
    if (this.#settleTimer !== null) clearTimeout(this.#settleTimer);
    const isOutside = this.#leave();
    const { limits } = this.#options;
    const before = this.#wasRestored ? withoutControllers(this.#options.before) : this.#options.before;
    const hadGap = this.#hadGap();
    const hasCounted = this.#isSpread || group.countsFromStart;
    // The counters are read after each attempt, so that the next attempt in this group does not report its usage.
    const after = hasCounted ? group.counters() : before;
    release(isOutside && this.#isReusable() ? after : null);
    if (!hasCounted) return { used: null, outOfMemory: null };
    return {
      used: usedBetween(before, after),
      outOfMemory: this.#outOfMemory(before, after),
      unenforced: hadGap ? limitNames(limits) : this.#unenforced,
    };
  }

  #isReusable(): boolean {
    if (!this.#wasEntered || this.#wasKilled || this.hasSurvivors()) return false;
    try {
      return !this.#dependencies.group.hasInnerGroups;
    } catch {
      // A group that cannot be inspected is removed instead of reused, which is always safe.
      return false;
    }
  }

  /** Leaves the group. Returns false if this process is still in it; the call must then be repeated. */
  #leave(): boolean {
    try {
      this.#dependencies.group.leave();
      return true;
    } catch (err) {
      this.#dependencies.logger.error({ err }, 'the runner process could not leave the control group of a job');
      return false;
    }
  }

  /**
   * Returns true if the first process has left no others, which is known if this process has adopted no orphans. That
   * saves reading the group of most jobs.
   */
  #hasOnlyFirst(): boolean {
    return this.#started === 1 && this.#dependencies.launcher.leftBehind() === 'nothing';
  }

  /**
   * Spreads the processes and sets their limits after a start. This process must have left the group first, because the
   * limits would apply to it as well.
   */
  #settle(): void {
    const isOutside = this.#leave();
    const spread = this.#spread();
    if (isOutside && this.#options.kind === 'own' && !this.#isLimited) this.#limit();
    if (!isOutside || spread === 'some') this.#settleLater();
  }

  #settleLater(): void {
    if (this.#settleTimer !== null) clearTimeout(this.#settleTimer);
    this.#settleTimer = setTimeout(() => this.#settle(), this.#settleDelayMs).unref();
    this.#settleDelayMs *= 2;
  }

  #limit(): void {
    const { limits } = this.#options;
    this.#isLimited = true;
    for (const { name, error: err } of this.#dependencies.group.limit(limits)) {
      if (err?.code === 'EBUSY') {
        this.#isLimitTooLow = true;
        this.#kill();
      } else {
        this.#unenforced.push(name);
        if (err !== null) this.#dependencies.logger.error({ err, limits }, 'a limit of a job could not be set');
      }
    }
  }

  /** Moves the processes into the other hierarchies. Returns `some` if it must be called again. */
  #spread(): 'all' | 'some' {
    const { group, logger } = this.#dependencies;
    this.#isSpread = true;
    try {
      return group.spread(this.#options.limits.cpuShareMilli);
    } catch (err) {
      logger.error({ err }, 'the processes of a job could not be moved to all of their control groups');
      return 'all';
    }
  }

  /**
   * Returns the processes, or null if they cannot be read, for example because this process has too many open files.
   */
  #pids(): readonly number[] | null {
    try {
      return this.#dependencies.group.pids();
    } catch (err) {
      this.#dependencies.logger.error({ err }, 'the processes of a job could not be read');
      return null;
    }
  }

  /** Kills all processes. If that fails, `JobGroups` repeats it after the end of the attempt. */
  #kill(): void {
    this.#wasKilled = true;
    this.#leave();
    try {
      this.#dependencies.group.kill();
    } catch (err) {
      this.#dependencies.logger.error({ err }, 'the processes of a job could not be killed');
    }
  }

  #outOfMemory(before: Counters, after: Counters): OutOfMemory | null {
    const { memoryBytes: limitBytes } = this.#options.limits;
    const peakBytes = after.memoryPeakBytes;
    const processes = this.#processes;
    if (this.#isLimitTooLow) return { peakBytes: this.#wasRestored ? null : peakBytes, limitBytes, processes };
    if (after.memoryKills <= before.memoryKills) return null;
    const isOwnLimit = after.memoryLimitHits > before.memoryLimitHits;
    return { peakBytes, limitBytes: isOwnLimit ? limitBytes : null, processes };
  }
}

/** Returns the counters of a group that has lost its controllers, which keeps only its processor time. */
function withoutControllers({ cpuUserMs, cpuSystemMs }: Counters): Counters {
  return { ...NOTHING_COUNTED, cpuUserMs, cpuSystemMs };
}

function usedBetween(before: Counters, after: Counters): CombinedUsage {
  const peak = after.memoryPeakBytes;
  return {
    cpuUserMs: difference(after.cpuUserMs, before.cpuUserMs),
    cpuSystemMs: difference(after.cpuSystemMs, before.cpuSystemMs),
    // A reused group keeps the highest peak of all its attempts, so the peak is known only if this attempt raised it.
    memoryPeakBytes: peak !== null && peak > (before.memoryPeakBytes ?? 0) ? peak : null,
    readBytes: difference(after.readBytes, before.readBytes),
    writtenBytes: difference(after.writtenBytes, before.writtenBytes),
  };
}

function difference(after: number | null, before: number | null): number | null {
  return after === null ? null : after - (before ?? 0);
}

/**
 * Returns a request for a process that moves itself into control groups before it becomes the wanted program. So this
 * process need not enter groups with limits, where the system could kill it for the memory that a job uses.
 * @param files the `cgroup.procs` files of the groups
 */
function joinGroups(files: readonly string[], request: EnteringRequest): EnteringRequest {
  const { executable, argv, env } = request;
  const program = [executable, ...argv.slice(1)];
  // Shells pass on only variables whose names are identifiers, so any other name needs `withVariables`.
  const isPassedOn = Object.keys(env).every((name) => /^[A-Za-z_]\w*$/.test(name));
  const started = isPassedOn ? { variables: env, argv: program } : withVariables(program, env, 'asTheyAre');
  return {
    ...request,
    executable: SHELL,
    argv: [SHELL, '-c', JOIN_SCRIPT, SHELL, ...files, '--', ...started.argv],
    env: started.variables,
  };
}
