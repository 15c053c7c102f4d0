import { errorCode } from '../../../src/base/errors.ts';
import { type AttemptLimits, type AttemptLimitName, limitNames } from '../../../src/jobs/attempt-limits.ts';
import type { DelegatedGroup } from '../launch/job-processes.ts';
import { signalProcess } from '../processes/process-group.ts';
import { type GroupFiles, moveProcess } from './group-files.ts';
import type { CgroupController, Counters, GroupVersion, CgroupSetting } from './group-version.ts';
import { enableControllers } from './unified-place.ts';

/** The hierarchies in which the groups of jobs are created. */
export interface GroupHierarchies {
  readonly version: GroupVersion;
  /** The hierarchy in which all processes are found. */
  readonly main: Hierarchy;
  /** The hierarchy of each available controller. In version 2 it is always the main one. */
  readonly controllers: ReadonlyMap<CgroupController, Hierarchy>;
  /** The remaining hierarchies of version 1, which only delegated groups need. Default: none. */
  readonly others?: readonly Hierarchy[];
}

export interface Hierarchy {
  /** The folders of new groups start with this path. */
  readonly prefix: string;
  /** The group of this process. */
  readonly own: string;
}

export interface GroupOptions {
  readonly name: string;
  /** The maximum number of processes and threads, or null for no limit. */
  readonly processes: number | null;
  /**
   * When the processes enter the memory hierarchy. With `atOnce`, all their memory is counted, so none escapes a limit.
   */
  readonly memory: 'atOnce' | 'later';
}

/** A limit that the system did not accept. */
export interface RefusedLimit {
  readonly name: AttemptLimitName;
  /**
   * The system's error, such as `EBUSY` if the processes already use more memory, or null if the controller is missing.
   */
  readonly error: NodeJS.ErrnoException | null;
}

const CONTROLLER_OF: Readonly<Record<AttemptLimitName, CgroupController>> = {
  memory: 'memory',
  cpu: 'cpu',
  processes: 'pids',
};

/** The folder in which every system mounts its control groups. */
const MOUNT_POINT = '/sys/fs/cgroup';

/** Processes may fork while they are killed, so the search is repeated. */
const ROUNDS_MAX = 100;

/** The maximum rounds per call of `spread`. Each round may block this process for several milliseconds. */
const SPREAD_ROUNDS_MAX = 3;

/** The allowance added to `pids.max` for this process's threads, which count while it is inside the group. */
const OWN_THREADS_MAX = 64;

/**
 * A control group. In version 1 it consists of a group in each hierarchy. Those other than the main one are created
 * when they are needed.
 */
export class ControlGroup {
  readonly #files: GroupFiles;
  readonly #place: GroupHierarchies;
  readonly #name: string;
  /** The hierarchies that this process enters temporarily, so that its children start in them. */
  readonly #entered: readonly Hierarchy[];
  /** The hierarchies into which `spread` moves the processes after their start. */
  readonly #later: readonly Hierarchy[];
  readonly #created: Hierarchy[] = [];
  #folders: ReadonlyMap<string, string> | null = null;
  #cpuShare = 0;
  /**
   * The inner group that holds this group's own processes, if any. Version 2 allows no processes beside a delegated
   * group.
   */
  #leaf: '' | '/main' = '';
  #hasDelegated = false;
  /** Whether this process has entered the group and has not left it again. */
  #isInside = false;

  /** @throws a system error */
  constructor(files: GroupFiles, place: GroupHierarchies, { name, processes, memory }: GroupOptions) {
    this.#files = files;
    this.#place = place;
    this.#name = name;
    const first = [place.main, ...(memory === 'atOnce' ? [place.controllers.get('memory') ?? place.main] : [])];
    this.#entered = [...new Set(first)];
    this.#later = [...new Set(place.controllers.values())].filter((hierarchy) => !first.includes(hierarchy));
    try {
      for (const hierarchy of this.#entered) this.#create(hierarchy);
      if (processes === null) return;
      this.#apply({ controller: 'pids', file: 'pids.max', value: String(processes + OWN_THREADS_MAX) });
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /**
   * Moves this process into the group, so that the processes that it starts are created there.
   * @throws a system error; then `leave` must be called as well
   */
  enter(): void {
    this.#isInside = true;
    for (const hierarchy of this.#entered) this.#enter(this.#folderIn(hierarchy) + this.#leaf);
  }

  /**
   * Moves this process back to its own group if it has entered this one.
   * @throws a system error; then call it again
   */
  leave(): void {
    if (!this.#isInside) return;
    for (const { own } of this.#entered) this.#enter(own);
    this.#isInside = false;
  }

  /**
   * Moves the processes into the other hierarchies, and sets their share of the processors. This process does not enter
   * these groups itself: that would cost it its turn on a busy processor.
   * @returns `some` if the processes fork too fast; then it must be called again
   * @throws a system error
   */
  spread(cpuShareMilli: number): 'all' | 'some' {
    for (const hierarchy of this.#later) if (!this.#created.includes(hierarchy)) this.#create(hierarchy);
    if (cpuShareMilli !== this.#cpuShare) this.#apply(this.#place.version.cpuShare(cpuShareMilli));
    this.#cpuShare = cpuShareMilli;
    const last = this.#later.at(-1);
    if (last === undefined) return 'all';
    for (let round = 0; round < SPREAD_ROUNDS_MAX; round += 1) {
      const all = this.pids();
      // A process starts in the groups of its parent, so the new children of a moved process need not be moved.
      const moved = new Set(pidsIn(this.#files, this.#folderIn(last)));
      const found = all.filter((pid) => !moved.has(pid));
      if (found.length === 0) return 'all';
      for (const pid of found)
        for (const hierarchy of this.#later) moveProcess(this.#files, pid, this.#folderIn(hierarchy));
    }
    return 'some';
  }

  /**
   * Creates an inner group in every hierarchy. All groups that a container creates then count for the limits of this
   * group, and are removed with it. This group must have no processes yet.
   * @throws a system error
   */
  delegate(name: string): DelegatedGroup {
    const { main, version, others = [] } = this.#place;
    this.#hasDelegated = true;
    if (version.version === 2 && this.#leaf === '') {
      this.#leaf = '/main';
      this.#files.create(this.#folderIn(main) + this.#leaf);
      enableControllers(this.#files, this.#folderIn(main));
    }
    const enter = [...this.#entered, ...this.#later, ...others].map((hierarchy) => {
      if (!this.#created.includes(hierarchy)) this.#create(hierarchy);
      // The inner group has the prefix `of-`, because runc would try to manage a group named after a container.
      const outer = this.#folderIn(hierarchy);
      const inner = `${this.#folderIn(hierarchy)}/of-${name}`;
      this.#files.create(inner);
      if (version.version === 1) for (const folder of [outer, inner]) copyCpuSet(this.#files, hierarchy.own, folder);
      return `${inner}/cgroup.procs`;
    });
    return { enter, leave: this.#procsFile(main) };
  }

  /** Sets all limits that the system accepts, and returns the others. */
  limit(limits: AttemptLimits): readonly RefusedLimit[] {
    const errors = new Map<CgroupController, NodeJS.ErrnoException>();
    for (const setting of this.#place.version.limits(limits)) {
      try {
        this.#apply(setting);
        // Programs such as the JVM look for their limits in their own group, so the leaf gets them too.
        if (this.#leaf !== '') this.#apply({ ...setting, file: `${this.#leaf.slice(1)}/${setting.file}` });
      } catch (error) {
        errors.set(setting.controller, error as NodeJS.ErrnoException);
      }
    }
    return limitNames(limits).flatMap((name) => {
      const error = errors.get(CONTROLLER_OF[name]) ?? null;
      return error === null && this.#place.controllers.has(CONTROLLER_OF[name]) ? [] : [{ name, error }];
    });
  }

  /**
   * Sets the group's share and limits again, after its controllers were off.
   * @throws a system error
   */
  restore(limits: AttemptLimits): void {
    const { main, version } = this.#place;
    if (this.#leaf !== '') enableControllers(this.#files, this.#folderIn(main));
    for (const setting of [...version.limits(limits), version.cpuShare(limits.cpuShareMilli)]) this.#apply(setting);
  }

  /** The group's `cgroup.procs` files. A process that writes `0` to all of them moves itself into the group. */
  get procsFiles(): readonly string[] {
    return this.#created.map((hierarchy) => this.#procsFile(hierarchy));
  }

  /**
   * The group's folders, by the paths where programs look for their limits. In version 1, the folder for processors is
   * created later.
   */
  get folders(): ReadonlyMap<string, string> {
    return (this.#folders ??= this.#findFolders());
  }

  #findFolders(): ReadonlyMap<string, string> {
    const { unifiedFolder } = this;
    if (unifiedFolder !== null) return new Map([[MOUNT_POINT, unifiedFolder]]);
    const created = [...this.#place.controllers].filter(([, hierarchy]) => this.#created.includes(hierarchy));
    return new Map(
      created.map(([controller, hierarchy]) => [`${MOUNT_POINT}/${controller}`, this.#folderIn(hierarchy)]),
    );
  }

  /** The folder of a group of version 2, in which the system can create a process; null for version 1. */
  get unifiedFolder(): string | null {
    return this.#place.version.version === 2 ? this.#folderIn(this.#place.main) + this.#leaf : null;
  }

  /**
   * Whether the group has been removed. When the node's service stops, systemd removes its groups that have no
   * processes.
   */
  get isGone(): boolean {
    return !this.#files.exists(this.#folderIn(this.#place.main));
  }

  /** Whether the group's controllers are on. See `restoreControllers`. */
  get hasControllers(): boolean {
    const folder = this.unifiedFolder;
    return (
      folder === null || ['memory.max', 'cpu.max', 'pids.max'].some((file) => this.#files.exists(`${folder}/${file}`))
    );
  }

  /** Whether the group counts what its processes use even before `spread`, as groups of version 2 do. */
  get countsFromStart(): boolean {
    return this.#later.length === 0;
  }

  /**
   * Whether the job has created inner groups or enabled controllers for them. The group cannot be reused then, because
   * version 2 allows no processes beside inner groups.
   */
  get hasInnerGroups(): boolean {
    const folder = this.#folderIn(this.#place.main);
    if (this.#files.childrenOf(folder).length > 0) return true;
    return this.#place.version.version === 2 && this.#files.read(`${folder}/cgroup.subtree_control`).trim() !== '';
  }

  /** Returns all processes in the group except this one, which is still there if it could not leave. */
  pids(): readonly number[] {
    return pidsIn(this.#files, this.#folderIn(this.#place.main)).filter((pid) => pid !== process.pid);
  }

  /** Kills all processes. The group cannot be used for others afterwards. */
  kill(): void {
    killGroup(this.#files, this.#folderIn(this.#place.main));
  }

  counters(): Counters {
    const own = this.#place.version.counters((controller, file) => {
      const hierarchy = this.#place.controllers.get(controller);
      try {
        return hierarchy === undefined ? '' : this.#files.read(`${this.#folderIn(hierarchy)}/${file}`).trim();
      } catch {
        // Not every kernel has every file, and `ReadGroupFile` reports a missing one as empty.
        return '';
      }
    });
    const memory = this.#place.controllers.get('memory');
    // Version 1 counts a kill only in the group of its victim.
    if (!this.#hasDelegated || this.#place.version.version === 2 || memory === undefined) return own;
    return { ...own, memoryKills: own.memoryKills + memoryKillsBelow(this.#files, this.#folderIn(memory)) };
  }

  /** Removes the group. Returns false while processes are left in it. */
  remove(): boolean {
    return this.#created.filter((hierarchy) => !removeGroup(this.#files, this.#folderIn(hierarchy))).length === 0;
  }

  #folderIn({ prefix }: Hierarchy): string {
    return `${prefix}${this.#name}`;
  }

  #procsFile(hierarchy: Hierarchy): string {
    return `${this.#folderIn(hierarchy)}${this.#leaf}/cgroup.procs`;
  }

  #create(hierarchy: Hierarchy): void {
    this.#files.create(this.#folderIn(hierarchy));
    this.#created.push(hierarchy);
    this.#folders = null;
  }

  #enter(folder: string): void {
    this.#files.write(`${folder}/${this.#place.version.enter}`, '0');
  }

  #apply({ controller, file, value, optional }: CgroupSetting): void {
    const hierarchy = this.#place.controllers.get(controller);
    if (hierarchy === undefined) return;
    try {
      this.#files.write(`${this.#folderIn(hierarchy)}/${file}`, value);
    } catch (error) {
      if (optional !== true) throw error;
    }
  }
}

/**
 * Copies the processors and memory nodes of a group. In version 1, a new group of the controller `cpuset` accepts no
 * processes until it has both.
 */
function copyCpuSet(files: GroupFiles, from: string, to: string): void {
  for (const file of ['cpuset.cpus', 'cpuset.mems']) {
    if (files.exists(`${from}/${file}`)) files.write(`${to}/${file}`, files.read(`${from}/${file}`));
  }
}

/**
 * The error codes for a group that was removed, even while it was being read, and for a group that has only threads.
 */
const WITHOUT_PROCESSES = new Set(['ENOENT', 'ENODEV', 'EOPNOTSUPP']);

/** Returns the processes in a group, including those in inner groups, which a job may create and remove at any time. */
function pidsIn(files: GroupFiles, folder: string): readonly number[] {
  const own = unlessGone(() => files.read(`${folder}/cgroup.procs`).split('\n').filter(Boolean).map(Number));
  const children = unlessGone(() => files.childrenOf(folder));
  return children.length === 0 ? own : [...own, ...children.flatMap((child) => pidsIn(files, child))];
}

/** Returns the number of kills for memory in the inner groups of a group of version 1. */
function memoryKillsBelow(files: GroupFiles, folder: string): number {
  const killsIn = (child: string): number => {
    const [control = ''] = unlessGone(() => [files.read(`${child}/memory.oom_control`)]);
    return Number(/^oom_kill (\d+)$/m.exec(control)?.[1] ?? 0) + memoryKillsBelow(files, child);
  };
  return unlessGone(() => files.childrenOf(folder)).reduce((sum, child) => sum + killsIn(child), 0);
}

function unlessGone<Item>(read: () => readonly Item[]): readonly Item[] {
  try {
    return read();
  } catch (error) {
    if (WITHOUT_PROCESSES.has(errorCode(error) ?? '')) return [];
    throw error;
  }
}

/** Kills all processes in a group and in those below it, and returns their pids. */
export function killGroup(files: GroupFiles, folder: string): readonly number[] {
  const first = pidsIn(files, folder);
  if (first.length === 0) return [];
  // `cgroup.kill` is avoided if this process could not leave the group, because it would be killed too.
  if (!first.includes(process.pid) && tryWrite(files, `${folder}/cgroup.kill`, '1')) return first;
  // Forking is forbidden first, so that new processes cannot outrun the loop below.
  tryWrite(files, `${folder}/pids.max`, '0');
  const killed = new Set<number>();
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const found = pidsIn(files, folder).filter((pid) => pid !== process.pid && !killed.has(pid));
    if (found.length === 0) break;
    for (const pid of found) {
      killed.add(pid);
      signalProcess(pid, 'SIGKILL');
    }
  }
  return [...killed];
}

/** Removes a group and those below it. Returns false while it has processes. */
export function removeGroup(files: GroupFiles, folder: string): boolean {
  try {
    for (const child of files.childrenOf(folder)) removeGroup(files, child);
    files.remove(folder);
    return true;
  } catch (error) {
    // In version 1, the killed processes of a paused container end only once they are thawed.
    if (errorCode(error) === 'EBUSY') tryWrite(files, `${folder}/freezer.state`, 'THAWED');
    return errorCode(error) === 'ENOENT';
  }
}

function tryWrite(files: GroupFiles, path: string, text: string): boolean {
  try {
    files.write(path, text);
    return true;
  } catch {
    // The file may be missing in this kernel or hierarchy, and every caller can continue without it.
    return false;
  }
}
