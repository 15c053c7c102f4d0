import { ApiError, isClientError } from '../../../../src/client/http/client-error.ts';
import { isTemporaryError } from '../../../../node/client/retry-request.ts';
import type { TestStep, TestStepResult } from '../frameworks/common/framework.ts';
import type { ProjectListing } from './listing.ts';

/** Where tests run: on this machine or on a cluster. */
export interface Site<Opened extends Workspace = Workspace> {
  readonly pools: readonly string[];
  readonly slots: readonly Slot<Opened>[];
  /** The slot whose worker alone runs the final check. That worker stays, and the run ends with it. */
  readonly mainSlot?: Slot<Opened> | undefined;
  /** Slots that may be added while the tests run. */
  readonly laterSlots?: readonly Promise<readonly Slot<Opened>[]>[];
  /** The devices of the cluster. Absent if the workers need none. */
  readonly devices?: Devices | undefined;
  /** The digest of the sources and dependencies. Only a cluster has it, and only with `--reuse`. */
  readonly contents?: string | undefined;
}

/**
 * The devices that a run may use. They come and go, and other runs need them too. A worker cannot choose which one it
 * gets.
 */
export interface Devices {
  /** Whether other jobs were waiting for a device at the last check. */
  readonly areContended: boolean;
  /** The test pools of the devices at the last check, as far as their own labels decide. */
  readonly pools: readonly string[];
  /** How long the run waits for a device that it can use. */
  readonly patienceMs: number;
  /** Waits for the next check, and returns slots for the devices that have appeared. */
  nextCheck(signal: AbortSignal): Promise<readonly Slot[]>;
  accepts(workspace: Workspace): boolean;
  /** Excludes a device with a serial from the rest of the run. */
  reject(workspace: Workspace): void;
  areAllRejected(pool: string): boolean;
  /**
   * Returns the types of the pool's accepted devices, including busy ones. Returns none if there are fewer `slots` than
   * devices, because the run may then never get a device of a given type.
   */
  typesIn(pool: string, slots: number): readonly string[];
}

/** The capacity for one worker at a time. */
export interface Slot<Opened extends Workspace = Workspace> {
  /** The name of this slot's workers in reports. The default is its position among the slots. */
  readonly name?: string;
  /** The test pool, or null if it depends on the device that the worker gets. */
  readonly pool: string | null;
  /**
   * Starts a worker, and waits until it is ready.
   * @param onPlaced called when the worker has a machine, and will be ready soon
   * @throws WorkerLost
   */
  open(signal: AbortSignal, onPlaced: () => void): Promise<Opened>;
}

/** The prepared project on one machine. It runs one step at a time. */
export interface Workspace extends AsyncDisposable {
  readonly machine: string;
  readonly pool: string;
  /** The serial of the worker's device. */
  readonly serial?: string | undefined;
  readonly deviceType?: string | undefined;
  /** Whether the worker is known to share its ports with no other worker. */
  readonly hasOwnNetwork?: boolean | undefined;
  /** Replaces the values of secrets. */
  readonly mask: (text: string) => string;
  /**
   * Runs a step to its end.
   * @param folder an empty folder of this machine, for the files of the step
   * @throws WorkerLost
   */
  run(step: TestStep, folder: string, control: StepControl): Promise<FinishedStep>;
  /**
   * Appends what the running step has added to its files to their copies in a folder of this machine.
   * @returns null if the step has ended, which may leave the copy incomplete
   * @throws WorkerLost
   */
  mirror(folder: string): Promise<(TestStepResult & { readonly hasGrown: boolean }) | null>;
  /**
   * Restores the project to its state after preparing, compiling and `--setup`.
   * @throws WorkerLost
   */
  reset(signal: AbortSignal): Promise<void>;
  /**
   * Takes units away from the running step (see `Framework.claimsUnits`), from `to` down to `from`, and stops at the
   * first that the step has claimed. It never throws.
   * @returns how many it took; 0 if the step has not started yet or has ended
   */
  claim(from: number, to: number): Promise<number>;
}

/** Returns the same workspace with some methods replaced. */
export function withMethods(workspace: Workspace, methods: Partial<Workspace>): Workspace {
  const { machine, pool, serial, deviceType, hasOwnNetwork, mask } = workspace;
  return {
    machine,
    pool,
    serial,
    deviceType,
    hasOwnNetwork,
    mask,
    run: (step, folder, control) => workspace.run(step, folder, control),
    mirror: (folder) => workspace.mirror(folder),
    reset: (signal) => workspace.reset(signal),
    claim: (from, to) => workspace.claim(from, to),
    [Symbol.asyncDispose]: () => workspace[Symbol.asyncDispose](),
    ...methods,
  };
}

export interface StepControl {
  /** Stops the step. What it has written so far is still returned. */
  readonly signal: AbortSignal;
  /** If set, a step on this machine is stopped as by Ctrl-C, and has this long to clean up. */
  readonly graceMs?: number;
  readonly onOutput?: (chunk: Uint8Array) => void;
  /**
   * Called when the step opens the FIFO of `Framework.select`, with a function that fills it. Without this callback,
   * the step has no FIFO.
   */
  readonly onWaiting?: (select: (selection: string) => void) => void;
  /** Suspends the step's time limits while it waits for other steps, or restarts them. */
  readonly pauseLimits?: (isPaused: boolean) => void;
}

export interface FinishedStep extends TestStepResult {
  readonly files?: StepFiles;
}

/** The project of a worker after a step, until the next one starts. Paths are relative to the root of the project. */
export interface StepFiles {
  /** The absolute paths of the project's root and of `$QUORATE_TEST_OUT` on the worker. */
  readonly project: string;
  readonly out: string;
  readonly listing: ProjectListing;
  /** What the step has created or changed, without folders. */
  readonly written: readonly string[];
  readonly deleted: readonly string[];
  /** What the step or another process has written meanwhile, outside of the folder that the workspace follows. */
  readonly writtenElsewhere?: readonly string[];
  /**
   * Copies those of the paths that are regular files into a folder of this machine.
   * @throws WorkerLost
   */
  fetch(paths: readonly string[], folder: string): Promise<void>;
  /** Copies files as `fetch` does, but in the state in which the worker got them. */
  fetchOriginals(paths: readonly string[], folder: string): Promise<void>;
  /**
   * Makes this the state that `reset` restores. Only the first call for a worker counts.
   * @throws WorkerLost
   */
  keep(signal: AbortSignal): Promise<void>;
}

/** The machine or the connection has failed, which says nothing about the tests. */
export class WorkerLost extends Error {
  override readonly name = 'WorkerLost';
  /** Whether to start a replacement. `endRun` means that no other worker can continue either. */
  readonly next: 'replace' | 'giveUp' | 'endRun';

  /** @param options the `cause` is a refusal by the cluster, with which the run ends if it gets no worker at all */
  constructor(message: string, next: WorkerLost['next'] = 'replace', options: ErrorOptions = {}) {
    super(message, options);
    this.next = next;
  }
}

/**
 * Throws an error of the client as WorkerLost, and any other error unchanged. A refused token ends the run, because all
 * workers share it.
 * @param afterRefusal the `WorkerLost.next` for any other permanent error
 */
export function throwAsLoss(error: unknown, afterRefusal: WorkerLost['next'] = 'replace'): never {
  if (!isClientError(error)) throw error;
  const isDenied = error instanceof ApiError && (error.status === 401 || error.status === 403);
  const afterLastingError = isDenied ? 'endRun' : afterRefusal;
  const next = isTemporaryError(error) ? 'replace' : afterLastingError;
  throw new WorkerLost(error.message, next, next === 'replace' ? {} : { cause: error });
}

/** Preparing or listing has failed because of the project. */
export class StepFailed extends Error {
  override readonly name = 'StepFailed';
  readonly output: string;

  constructor(message: string, output: string) {
    super(message);
    this.output = output;
  }
}
