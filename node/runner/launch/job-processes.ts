import type { LimitName } from '../../../src/jobs/attempt-limits.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { EnteringRequest } from './launcher.ts';
import type { Assignment } from '../protocol/ports.ts';

/** The processes of one attempt: the first one, which the launcher starts, and all that descend from it. */
export interface JobProcesses {
  /** Their control group, which says how much they may use: its folders by the paths where programs look for them. */
  readonly groups: ReadonlyMap<string, string>;
  /**
   * Creates a control group inside theirs, which a container may manage. Called before `start`; absent without groups.
   * @throws a system error
   */
  readonly delegateGroup?: (name: string) => DelegatedGroup;
  /** Calls `launch`, and the first process, which it starts, belongs to the attempt from the beginning. */
  start<Result>(launch: () => Result): Result;
  /** Changes what the launcher starts for a further process, so that it belongs to the attempt as well. */
  join(request: EnteringRequest): EnteringRequest;
  /** @param first the pid of the first process, which may have ended */
  signal(first: number, name: NodeJS.Signals): void;
  /** Absent where a control group measures them. */
  list?(first: number): readonly number[];
  /** Whether others are left after the first one has ended and was reaped. */
  hasSurvivors(first: number): boolean;
  /** Called once the attempt has ended. Returns what is known of all its processes together. */
  close(): ProcessesReport;
}

/** Paths of `cgroup.procs` files. */
export interface DelegatedGroup {
  /** Those of the group, one for each hierarchy. */
  readonly enter: readonly string[];
  /** That of the other processes of the attempt. */
  readonly leave: string;
}

export interface ProcessesReport {
  /** Null where the system does not measure it. */
  readonly used: CombinedUsage | null;
  /** Processes were killed for lack of memory. Null: none, or this is unknown. */
  readonly outOfMemory: OutOfMemory | null;
  /** Those of their limits that did not hold. Default: none. */
  readonly unenforced?: readonly LimitName[];
}

/** Null: the system does not measure it. */
export interface CombinedUsage {
  readonly cpuUserMs: number | null;
  readonly cpuSystemMs: number | null;
  readonly memoryPeakBytes: number | null;
  readonly readBytes: number | null;
  readonly writtenBytes: number | null;
}

export interface OutOfMemory {
  /** Null when it is unknown. */
  readonly peakBytes: number | null;
  /** Null: the attempt has not reached a limit of its own, but its machine had no memory left. */
  readonly limitBytes: number | null;
  /** `joined`: others have joined the attempt, and it is unknown whether one of these was killed. */
  readonly processes: 'own' | 'joined';
}

export interface JobProcessesFactory {
  /** @throws a system error if the machine cannot keep the processes of another attempt together */
  create(assignment: Pick<Assignment, 'limits'>, layout: Pick<AttemptLayout, 'root'>): JobProcesses;
  /** Called when a node has connected, which may have been restarted. */
  nodeConnected?(): void;
  /** Called several times per second. */
  check(): void;
  /** Called before this process exits. Waits a moment for killed processes to end. */
  close(): Promise<void>;
}
