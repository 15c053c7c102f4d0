import type { AttemptLimitName } from '../../../src/jobs/attempt-limits.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { EnteringRequest } from './launcher.ts';
import type { Assignment } from '../protocol/ports.ts';

/** The processes of one attempt: the first one, which the launcher starts, and all that descend from it. */
export interface JobProcesses {
  /** The folders of the attempt's control group, by the paths where programs look for their limits. */
  readonly groups: ReadonlyMap<string, string>;
  /**
   * Creates a control group that a container may manage, inside that of the attempt. It must be called before `start`,
   * and is absent where jobs have no groups.
   * @throws a system error
   */
  readonly delegateGroup?: (name: string) => DelegatedGroup;
  /** Calls `launch` so that the first process, which it starts, belongs to the attempt from the beginning. */
  start<Result>(launch: () => Result): Result;
  /** Changes what the launcher starts for a further process, so that it belongs to the attempt as well. */
  join(request: EnteringRequest): EnteringRequest;
  /**
   * Sends a signal to all processes.
   * @param first the pid of the first process, which may have ended
   */
  signal(first: number, name: NodeJS.Signals): void;
  /** Returns all processes. It is absent where a control group measures them. */
  list?(first: number): readonly number[];
  /** Returns whether other processes are left after the first one has ended and was reaped. */
  hasSurvivors(first: number): boolean;
  /** Called once the attempt has ended. Returns what is known of all its processes together. */
  close(): ProcessesReport;
}

/** The `cgroup.procs` files through which a process enters and leaves a container's own control group. */
export interface DelegatedGroup {
  /** The files of the delegated group, one for each hierarchy. */
  readonly enter: readonly string[];
  /** The file of the group that has the other processes of the attempt. */
  readonly leave: string;
}

/** What is known about all processes of an attempt together, once they have ended. */
export interface ProcessesReport {
  /** What the processes have used, or null where the system does not measure it. */
  readonly used: CombinedUsage | null;
  /** The details if processes were killed for lack of memory. It is null if none were, or if that is unknown. */
  readonly outOfMemory: OutOfMemory | null;
  /** The limits of the attempt that did not hold, if any. */
  readonly unenforced?: readonly AttemptLimitName[];
}

/** What all processes of an attempt have used. A field is null if the system does not measure it. */
export interface CombinedUsage {
  readonly cpuUserMs: number | null;
  readonly cpuSystemMs: number | null;
  readonly memoryPeakBytes: number | null;
  readonly readBytes: number | null;
  readonly writtenBytes: number | null;
}

export interface OutOfMemory {
  /** The highest memory use, or null if it is unknown. */
  readonly peakBytes: number | null;
  /** The limit that the attempt has reached, or null if its machine had no memory left instead. */
  readonly limitBytes: number | null;
  /** With `joined`, further processes have joined the attempt, and the killed one may be among them. */
  readonly processes: 'own' | 'joined';
}

export interface JobProcessesFactory {
  /**
   * Creates the means to keep the processes of one attempt together.
   * @throws a system error if the machine cannot do that for another attempt
   */
  create(assignment: Pick<Assignment, 'limits'>, layout: Pick<AttemptLayout, 'root'>): JobProcesses;
  /** Called when a node has connected, which may have been restarted. */
  nodeConnected?(): void;
  /** Does periodic work, and is called several times per second. */
  check(): void;
  /** Called before this process exits. Waits a moment for killed processes to end. */
  close(): Promise<void>;
}
