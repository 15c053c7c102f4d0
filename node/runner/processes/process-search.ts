import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type AttemptLimitName, limitNames, USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { readTextOrEmpty } from '../../platform/fs/files.ts';
import type { JobProcesses, JobProcessesFactory, ProcessesReport } from '../launch/job-processes.ts';
import type { EnteringRequest, ProcessLauncher } from '../launch/launcher.ts';
import { isInContainer } from './container-processes.ts';
import { isGroupLeft, signalGroup, signalProcess } from './process-group.ts';
import { allPidsIfReadable, type ProcessStat, readProcessStat } from './process-identity.ts';

/** Processes may fork while they are killed, so the search is repeated. */
const ROUNDS_MAX = 10;
const INIT_PID = 1;

type Orphans = Pick<ProcessLauncher, 'adoptsOrphans' | 'leftBehind'>;

/**
 * Keeps track of processes on machines without control groups. It finds the processes of an attempt by their process
 * group. On Linux it also finds those that have left the group, as daemons do: they descend from the first process, or
 * are orphans that this process has adopted. If the launcher cannot adopt orphans, a daemon is found only while it has
 * the job's environment.
 */
export function searchProcesses({ launcher }: { readonly launcher: Orphans }): JobProcessesFactory {
  const firsts = new Set<unknown>();
  return {
    create: ({ limits = USUAL_LIMITS }, { root }) => new SearchedProcesses(launcher, firsts, root, limitNames(limits)),
    check() {},
    close: () => Promise.resolve(),
  };
}

class SearchedProcesses implements JobProcesses {
  readonly groups = new Map<string, string>();
  readonly #orphans: Orphans;
  /** The pids of the first processes of all attempts, which no other attempt needs to examine. */
  readonly #firsts: Set<unknown>;
  readonly #folder: string;
  readonly #unenforced: readonly AttemptLimitName[];
  #first: unknown = null;
  #hasFirstEnded = false;

  constructor(orphans: Orphans, firsts: Set<unknown>, folder: string, unenforced: readonly AttemptLimitName[]) {
    this.#orphans = orphans;
    this.#firsts = firsts;
    this.#folder = folder;
    this.#unenforced = unenforced;
  }

  start<Result>(launch: () => Result): Result {
    const first = launch();
    this.#first = first;
    this.#firsts.add(first);
    return first;
  }

  join(request: EnteringRequest): EnteringRequest {
    return request;
  }

  signal(first: number, name: NodeJS.Signals): void {
    const others = this.#othersOf(first);
    // Once the first process has ended, its pid may be reused for another group, so we check before signalling.
    if (!this.#hasFirstEnded || isGroupLeft(first)) signalGroup(first, name);
    for (const pid of others) signalProcess(pid, name);
    if (name !== 'SIGKILL') return;
    const killed = new Set(others);
    for (let round = 1; round < ROUNDS_MAX; round += 1) {
      const found = this.#othersOf(first).filter((pid) => !killed.has(pid));
      if (found.length === 0) return;
      for (const pid of found) {
        killed.add(pid);
        signalProcess(pid, name);
      }
    }
  }

  list(first: number): readonly number[] {
    return [...this.#search(first).found.keys()];
  }

  hasSurvivors(first: number): boolean {
    this.#hasFirstEnded = true;
    return isGroupLeft(first) || (this.#orphans.leftBehind() === 'maybe' && this.#othersOf(first).length > 0);
  }

  close(): ProcessesReport {
    this.#firsts.delete(this.#first);
    return { used: null, outOfMemory: null, unenforced: this.#unenforced };
  }

  /** Returns the attempt's processes outside the process group of the first one. */
  #othersOf(first: number): readonly number[] {
    const { found, isReused } = this.#search(first);
    return [...found].flatMap(([pid, { group }]) => (group !== first || isReused ? [pid] : []));
  }

  #search(first: number): { readonly found: ReadonlyMap<number, ProcessStat>; readonly isReused: boolean } {
    const childrenOf = openProcessTree();
    // Once the first process has ended, its pid may be reused, but only after its whole session has ended too.
    const isReused = this.#hasFirstEnded && readLiveProcess(first) !== null;
    const isOwn = (pid: number, { session, parent }: ProcessStat): boolean => {
      if (pid === first) return !isReused;
      if (session === first && !isReused) return true;
      // The working directory counts only for children of this process. Those of other adopters may be unrelated, such
      // as the shell of an operator who looks into the job's folder.
      return parent === process.pid ? belongsToFolder(pid, this.#folder) : hasJobEnvironment(pid, this.#folder);
    };
    // Another thread may have started the first process, which the children of the main thread do not list then.
    const started = readProcessStat(first)?.parent === process.pid ? [first] : [];
    const adopters = this.#orphans.adoptsOrphans ? [process.pid] : possibleAdopters();
    const found = new Map<number, ProcessStat>();
    const seen = new Set<number>();
    // The search repeats, because further orphans may be adopted while the children are read.
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const children = new Set([...started, ...adopters.flatMap((pid) => childrenOf(pid))]);
      const roots = [...children].filter((pid) => !seen.has(pid) && (pid === first || !this.#firsts.has(pid)));
      if (roots.length === 0) break;
      for (const pid of roots) {
        seen.add(pid);
        const stat = readLiveProcess(pid);
        if (stat !== null && isOwn(pid, stat)) addWithDescendants(found, pid, stat, childrenOf);
      }
    }
    return { found, isReused };
  }
}

/**
 * Returns the pids to which Linux may hand an orphan: those of this process, its ancestors, and the init process.
 * The init process is not an ancestor if the pid namespace was entered from outside, as with `docker exec`.
 */
function possibleAdopters(): readonly number[] {
  const pids = new Set([INIT_PID]);
  for (let pid = process.pid; pid > 0 && !pids.has(pid); pid = readProcessStat(pid)?.parent ?? 0) pids.add(pid);
  return [...pids];
}

function addWithDescendants(
  found: Map<number, ProcessStat>,
  pid: number,
  stat: ProcessStat,
  childrenOf: ChildrenOf,
): void {
  found.set(pid, stat);
  for (const child of childrenOf(pid)) {
    const next = found.has(child) ? null : readLiveProcess(child);
    if (next !== null) addWithDescendants(found, child, next, childrenOf);
  }
}

/** Returns the pids of the children of a process. */
type ChildrenOf = (pid: number) => readonly number[];

/**
 * Returns a function that finds the children of a process. Most kernels list them. Where they do not, all processes are
 * read once.
 */
function openProcessTree(): ChildrenOf {
  return existsSync(childrenFile(process.pid, process.pid)) ? listedChildren : searchedChildren();
}

/** Returns the state of a process, or null if it has ended, even if it was not reaped yet. */
function readLiveProcess(pid: number): ProcessStat | null {
  const stat = readProcessStat(pid);
  return stat === null || stat.state === 'Z' ? null : stat;
}

/**
 * Returns the children that the kernel lists for the threads of a process. In this process only the main thread counts,
 * which adopts the orphans.
 */
function listedChildren(pid: number): readonly number[] {
  try {
    const threads = pid === process.pid ? [pid] : readdirSync(`/proc/${pid}/task`);
    return threads.flatMap((thread) =>
      readFileSync(childrenFile(pid, thread), 'latin1').split(' ').filter(Boolean).map(Number),
    );
  } catch {
    // The process or one of its threads has ended, and its children have a new parent.
    return [];
  }
}

function searchedChildren(): ChildrenOf {
  const children = new Map<number, number[]>();
  for (const pid of allPidsIfReadable()) {
    const parent = readProcessStat(pid)?.parent;
    if (parent !== undefined) children.set(parent, [...(children.get(parent) ?? []), pid]);
  }
  return (pid) => children.get(pid) ?? [];
}

function childrenFile(pid: number, thread: number | string): string {
  return `/proc/${pid}/task/${thread}/children`;
}

/**
 * Returns whether a process belongs to a job in this folder. Most processes of a job have its folder in their
 * environment or as working directory, unless they deliberately changed both.
 * @param folder the folder of one attempt, or the folder of all attempts
 */
export function belongsToFolder(pid: number, folder: string): boolean {
  try {
    if (readlinkSync(`/proc/${pid}/cwd`).startsWith(`${folder}/`)) return true;
    // A container's processes run as other users, whose environment may be unreadable, so they are checked separately.
    return hasJobEnvironment(pid, folder) || isInContainer(pid, folder);
  } catch {
    // A process that has ended, or that this user may not examine, cannot be attributed to a job.
    return false;
  }
}

/** Returns whether a process has inherited the environment of a job in this folder. */
function hasJobEnvironment(pid: number, folder: string): boolean {
  const mark = `QUORATE_OUTPUTS=${folder}/`;
  const environment = readTextOrEmpty(`/proc/${pid}/environ`, 'latin1');
  return environment.startsWith(mark) || environment.includes(`\0${mark}`);
}
