import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import type { JobProcesses, JobProcessesFactory } from '../launch/job-processes.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import type { Assignment } from '../protocol/ports.ts';
import { limitNames, USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { ControlGroup, type GroupHierarchies } from './control-group.ts';
import type { GroupFiles } from './group-files.ts';
import { type Counters, NOTHING_COUNTED } from './group-version.ts';
import { GroupedProcesses } from './grouped-processes.ts';
import { restoreControllers } from './unified-place.ts';

/**
 * The maximum number of free groups. They are kept because creating and removing a group is a noticeable part of a
 * short job's time.
 */
const FREE_MAX = 64;
/**
 * The highest memory peak with which a group is reused. The peak cannot be reset, and the files that the system has
 * cached for one job would count for the next.
 */
const REUSED_PEAK_BYTES = 32 * 1024 * 1024;

/** How long `close` waits for killed processes to end, since a group with processes cannot be removed. */
const CLOSE_MAX_MS = 2_000;
const CLOSE_CHECK_MS = 10;

export interface JobGroupsDependencies {
  readonly logger: Logger;
  readonly launcher: Pick<ProcessLauncher, 'inGroup' | 'leftBehind'>;
  readonly files: GroupFiles;
}

interface FreeGroup {
  readonly group: ControlGroup;
  readonly counters: Counters;
}

/** Keeps the processes of each attempt in a control group of their own. */
export class JobGroups implements JobProcessesFactory {
  readonly #logger: Logger;
  readonly #launcher: Pick<ProcessLauncher, 'inGroup' | 'leftBehind'>;
  readonly #files: GroupFiles;
  readonly #place: GroupHierarchies;
  readonly #free: FreeGroup[] = [];
  /** Groups whose processes were killed and have not ended yet. */
  readonly #ending = new Set<ControlGroup>();
  readonly #running = new Set<GroupedProcesses>();
  #isRestoreDue = false;
  #created = 0;

  constructor({ logger, launcher, files }: JobGroupsDependencies, place: GroupHierarchies) {
    this.#logger = logger;
    this.#launcher = launcher;
    this.#files = files;
    this.#place = place;
  }

  create({ limits = USUAL_LIMITS }: Pick<Assignment, 'limits'>): JobProcesses {
    // Groups with limits are used only once.
    const kind = limitNames(limits).length === 0 ? 'usual' : 'own';
    const free = kind === 'usual' ? this.#takeFree() : undefined;
    const group = free?.group ?? this.#createGroup(limits.processes, kind === 'usual' ? 'later' : 'atOnce');
    const release = (counters: Counters | null): void => {
      this.#running.delete(processes);
      this.#release(group, kind === 'usual' ? counters : null);
    };
    const before = free?.counters ?? NOTHING_COUNTED;
    const processes = new GroupedProcesses(
      { logger: this.#logger, launcher: this.#launcher, files: this.#files, group, release },
      { limits, kind, before },
    );
    this.#running.add(processes);
    return processes;
  }

  nodeConnected(): void {
    this.#isRestoreDue = this.#place.version.version === 2;
    this.#restore();
  }

  check(): void {
    this.#restore();
    for (const processes of this.#running) processes.check();
    for (const group of this.#ending) {
      try {
        group.kill();
        group.leave();
      } catch (err) {
        this.#logger.error({ err }, 'the control group of an ended job could not be emptied; it will be retried');
      }
      if (group.remove()) this.#ending.delete(group);
    }
  }

  async close(): Promise<void> {
    for (const { group } of this.#free.splice(0)) this.#ending.add(group);
    const deadline = performance.now() + CLOSE_MAX_MS;
    this.check();
    while (this.#ending.size > 0 && performance.now() < deadline) {
      await sleep(CLOSE_CHECK_MS);
      this.check();
    }
    const { size } = this.#ending;
    if (size > 0)
      this.#logger.warn({ groups: size }, 'control groups could not be removed, because their processes do not exit');
  }

  #restore(): void {
    if (!this.#isRestoreDue) return;
    try {
      const wereOff = restoreControllers(this.#files, this.#place.main.own);
      this.#isRestoreDue = false;
      if (!wereOff) return;
      for (const { group } of this.#free.splice(0)) this.#ending.add(group);
      for (const processes of this.#running) processes.restore();
    } catch (err) {
      this.#logger.error({ err }, 'the controllers for the limits of jobs could not be turned on; it will be retried');
    }
  }

  #takeFree(): FreeGroup | undefined {
    while (this.#free.at(-1)?.group.isGone === true) this.#free.pop()?.group.remove();
    return this.#free.pop();
  }

  #createGroup(processes: number | null, memory: 'atOnce' | 'later'): ControlGroup {
    this.#created += 1;
    return new ControlGroup(this.#files, this.#place, { name: String(this.#created), processes, memory });
  }

  /**
   * Keeps a group for reuse, or removes it.
   * @param counters null if the group cannot be used again
   */
  #release(group: ControlGroup, counters: Counters | null): void {
    if (counters !== null && this.#free.length < FREE_MAX && (counters.memoryPeakBytes ?? 0) <= REUSED_PEAK_BYTES) {
      this.#free.push({ group, counters });
    } else if (!group.remove()) {
      this.#ending.add(group);
    }
  }
}
