import { Rejection, unreachable } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { formatDuration } from '../../../src/base/units.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Entrance } from '../exec/exec-processes.ts';
import { hasOutputs } from '../folders/attempt-folder.ts';
import type { AttemptStore, LocalAttempt } from '../folders/attempt-store.ts';
import { scheduleMeta } from '../folders/meta-file.ts';
import type { Ending } from '../folders/outcome-file.ts';
import { machineFailed, machineUnable, systemCode } from '../launch/launch-failure.ts';
import { OutputWatch } from '../output/output-watch.ts';
import type { AttemptEvent } from '../protocol/messages.ts';
import type { Assignment } from '../protocol/ports.ts';
import { decideEnd } from './attempt-end.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { EndCause } from './job-process.ts';
import type { MemoryWatch } from './memory-watch.ts';
import {
  type AttemptResult,
  startAttempt,
  type StartDependencies,
  type Started,
  type StartOptions,
} from './start-attempt.ts';

export interface AttemptsDependencies extends StartDependencies {
  readonly store: AttemptStore;
  /** Called for every start and end, and again when the start of the same attempt is repeated. */
  readonly emit: (event: AttemptEvent) => void;
  readonly disk: Pick<DiskWatch, 'isLow' | 'fault' | 'explain'>;
  /** The watch that stands in for control groups, or null where jobs have them. */
  readonly memory: Pick<MemoryWatch, 'wake' | 'explain'> | null;
  /** Called when the first process of an attempt has ended, before its end is reported. */
  readonly onExit: (key: AttemptKey) => void;
}

export interface AttemptsOptions extends StartOptions {
  readonly incarnation: Incarnation;
  readonly logBytes: number;
  readonly heldMax: number;
}

interface Running extends LocalAttempt, Started {
  readonly state: 'running';
  readonly output: OutputWatch;
  readonly metaTimer: NodeJS.Timeout | null;
}

type Held =
  | (LocalAttempt & { readonly state: 'starting' })
  | Running
  | (LocalAttempt & { readonly state: 'ended'; readonly ending: Ending });

/**
 * The life of an attempt in the runner process: `start`, `#finish`, `forget`. An attempt is held from its start until
 * the node confirms that its end is committed. The node may repeat any request, and the attempt still runs only once.
 */
export class Attempts {
  readonly #dependencies: AttemptsDependencies;
  readonly #options: AttemptsOptions;
  readonly #held = new Map<string, Held>();

  constructor(dependencies: AttemptsDependencies, options: AttemptsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    for (const { key, layout, ending } of dependencies.store.unconfirmed) {
      this.#held.set(attemptName(key), { state: 'ended', key, layout, ending });
    }
  }

  // The normal case, in order.

  /** Claims a folder, starts the process, and reports the start. */
  start(assignment: Assignment): void {
    const { memory, onExit } = this.#dependencies;
    const { incarnation, logBytes } = this.#options;
    const attempt = this.#dependencies.store.locate(assignment);
    const { key, layout } = attempt;
    if (!this.#admit(attempt, assignment)) return;
    this.#hold({ state: 'starting', key, layout });

    const started = startAttempt(this.#dependencies, this.#options, assignment, layout, {
      exited: () => onExit(key),
      ended: (result) =>
        this.#explainShortage(key, result, (explained) => this.#finish(attempt, assignment, explained)),
    });
    if (started.kind === 'refused') return this.#recordEnd(attempt, null, started.end);
    const { pid } = started.process;
    // If no process was started, the `ended` callback above reports why, so nothing is left to do.
    if (pid === null) return;

    const output = new OutputWatch(this.#dependencies, { layout, logBytes, idleTimeoutMs: assignment.idleTimeoutMs });
    const metaTimer = scheduleMeta(this.#dependencies, layout, { pid, incarnation });
    memory?.wake();
    this.#hold({ state: 'running', key, layout, output, metaTimer, ...started });
  }

  /**
   * Records the end of an attempt whose processes have ended. `startProcess` has made sure that an interrupted job has
   * a cause.
   */
  #finish(attempt: LocalAttempt, assignment: Assignment, result: AttemptResult): void {
    const { startedAt, end } = decideEnd(result, attempt.layout);
    const isSilent = assignment.leavesNothing === true && !result.hasWritten && startedAt !== null;
    if (isSilent && this.#recordSilentEnd(attempt, startedAt, end)) return;
    this.#relieveFullDisk(attempt, assignment, result);
    this.#recordEnd(attempt, startedAt, end, result);
  }

  /** Stores the outcome before it reports the end, so that the next runner process can repeat the report. */
  #recordEnd(
    { key, layout }: LocalAttempt,
    startedAt: Timestamp | null,
    end: AttemptEnd,
    { isVacated }: Pick<AttemptResult, 'isVacated'> = {},
  ): void {
    const { incarnation, logBytes } = this.#options;
    const output = this.#findRunning(key)?.output ?? new OutputWatch(this.#dependencies, { layout, logBytes });
    const ending: Ending = {
      startedAt,
      endedAt: Date.now(),
      end: output.addToEnd(end, startedAt),
      left: hasOutputs(layout) ? 'something' : 'nothing',
      ...(isVacated && { isVacated }),
      incarnation,
    };
    this.#dependencies.store.storeOutcome({ key, layout }, ending);
    this.#hold({ state: 'ended', key, layout, ending });
  }

  /** Drops an attempt whose end is committed. Only its log is kept. */
  forget(key: AttemptKey, keepMs?: number): void {
    if (this.stateOf(key) !== 'ended') return;
    this.#held.delete(attemptName(key));
    this.#dependencies.store.release(key, keepMs);
  }

  // Special cases of the start and the end.

  /** Claims the folder. Returns false if the attempt must not start, after reporting what the node needs to know. */
  #admit(attempt: LocalAttempt, { inputs }: Assignment): boolean {
    const { store, disk } = this.#dependencies;
    const known = this.#held.get(attemptName(attempt.key));
    if (known !== undefined) {
      this.#report(known);
      return false;
    }
    if (this.#held.size >= this.#options.heldMax) {
      this.#refuse(attempt.key, machineUnable(`this runner holds ${this.#held.size} attempts already`));
      return false;
    }
    const claim = store.claim(attempt, inputs === undefined ? 'wanted' : 'brought');
    switch (claim.kind) {
      case 'claimed': {
        const fault = disk.fault();
        if (fault !== null) this.#recordEnd(attempt, null, machineUnable(fault));
        return fault === null;
      }
      case 'forgotten':
        return false;
      case 'unfinished':
        this.#recordEnd(attempt, null, machineFailed('an earlier start was interrupted'));
        return false;
      case 'incomplete':
        this.#recordEnd(attempt, null, machineUnable('this machine could not create its folders', claim.error));
        return false;
      case 'noFolder':
        this.#refuse(attempt.key, machineUnable('this machine could not create its folder', claim.error));
        return false;
      default:
        return unreachable(claim);
    }
  }

  /**
   * Adds the cause to a failure during a shortage of memory or disk space. `finish` is called synchronously unless
   * there is such a shortage.
   */
  #explainShortage(key: AttemptKey, result: AttemptResult, finish: (result: AttemptResult) => void): void {
    const { process, together } = result;
    if (process.kind !== 'exited' || process.cause !== null || process.exit.exitCode === 0) return finish(result);
    const user = this.#findRunning(key)?.user;
    if (user === undefined || together.outOfMemory !== null) return finish(result);
    const { disk, memory } = this.#dependencies;
    const found = memory?.explain(user) ?? disk.explain(user);
    const finishWith = (cause: EndCause | null) => finish({ ...result, process: { ...process, cause } });
    if (found instanceof Promise) void found.then(finishWith, () => finish(result));
    else finishWith(found);
  }

  /**
   * Records the end of an attempt that has left no log and no files, and frees its folder for reuse at once.
   * @returns false if the attempt has to keep its folder
   */
  #recordSilentEnd(attempt: LocalAttempt, startedAt: Timestamp, end: AttemptEnd): boolean {
    const { incarnation } = this.#options;
    const ending: Ending = {
      startedAt,
      endedAt: Date.now(),
      end: { ...end, silent: true },
      left: 'nothing',
      incarnation,
    };
    if (!this.#dependencies.store.storeInSlot(attempt, ending)) return false;
    this.#hold({ state: 'ended', ...attempt, ending });
    return true;
  }

  /** Removes unneeded files on a nearly full disk: the node may need their space to record the end. */
  #relieveFullDisk({ layout }: LocalAttempt, { spec }: Assignment, { process }: AttemptResult): void {
    if (process.kind !== 'exited') return;
    const { disk, store } = this.#dependencies;
    const isWanted = (spec.outputs ?? []).length > 0 || spec.caches !== undefined;
    const isDiscarded = process.cause?.outcome === 'failed' || process.cause?.outcome === 'lost';
    if ((isWanted && !isDiscarded) || !disk.isLow) return;
    store.emptyFolders([layout.work, layout.tmp, ...(isDiscarded ? [layout.outputs] : [])]);
  }

  // Ending attempts early.

  stop(key: AttemptKey, cause: EndCause, graceMs: number = this.#options.graceMs): void {
    const held = this.#held.get(attemptName(key));
    if (held === undefined) this.#stopUnknown(key, cause);
    else if (held.state === 'running') held.process.end(cause, graceMs);
    else this.#report(held);
  }

  stopAll(cause: EndCause, graceMs: number): void {
    for (const { process } of this.running) process.end(cause, graceMs);
  }

  /** Records the attempt as ended, so that a start that arrives later does not run it. */
  #stopUnknown(key: AttemptKey, { reason, ...cause }: EndCause): void {
    const { store } = this.#dependencies;
    const attempt = store.locate(key);
    const end = { ...machineFailed(reason ?? 'it was stopped before it started'), ...cause };
    try {
      if (store.claimEmpty(attempt) === 'forgotten') this.#refuse(key, end);
      else this.#recordEnd(attempt, null, end);
    } catch (error) {
      this.#refuse(key, { ...end, reason: `${end.reason}; its folder: ${systemCode(error)}` });
    }
  }

  /**
   * Limits the outputs, and ends attempts whose outputs have stopped growing. It is called several times per second.
   */
  checkOutputs(): void {
    for (const { process, output } of this.running) {
      if (output.check() === 'busy') continue;
      // After a stall of this process, recent output may still be in the pipes, so we copy it and check again.
      process.copyOutput();
      if (output.check() === 'busy') continue;
      const reason = `it wrote nothing for its idleTimeout of ${formatDuration(output.idleTimeoutMs ?? 0)}`;
      process.end({ outcome: 'timedOut', reason }, this.#options.graceMs);
    }
  }

  // Reports to the node.

  /** Sends all held starts and ends to a node that has just connected. */
  replay(): void {
    for (const held of this.#held.values()) this.#report(held);
  }

  /** Changes the state of an attempt, and reports the new one. */
  #hold(held: Held): void {
    clearTimeout(this.#findRunning(held.key)?.metaTimer ?? undefined);
    this.#held.set(attemptName(held.key), held);
    this.#report(held);
  }

  #report(held: Held): void {
    switch (held.state) {
      case 'starting':
        return;
      case 'running':
        return this.#dependencies.emit({ kind: 'started', ...held.key, at: held.process.startedAt });
      case 'ended':
        return this.#dependencies.emit({ kind: 'ended', ...held.key, ...held.ending });
      default:
        unreachable(held);
    }
  }

  /** Reports an end of which this runner keeps no record. */
  #refuse(key: AttemptKey, end: AttemptEnd): void {
    const { incarnation } = this.#options;
    this.#dependencies.emit({ kind: 'ended', ...key, startedAt: null, endedAt: Date.now(), end, incarnation });
  }

  // Queries.

  get held(): readonly AttemptKey[] {
    return [...this.#held.values()].map((held) => held.key);
  }

  get running(): readonly Running[] {
    return [...this.#held.values()].filter((held) => held.state === 'running');
  }

  stateOf(key: AttemptKey): Held['state'] | 'unknown' {
    return this.#held.get(attemptName(key))?.state ?? 'unknown';
  }

  /** Returns whether the process of a held attempt was started and has ended. */
  hasRun(key: AttemptKey): boolean {
    const held = this.#held.get(attemptName(key));
    return held?.state === 'ended' && held.ending.startedAt !== null;
  }

  /**
   * Returns the means to start a further process in a running attempt.
   * @throws Rejection `wrongState`, `notSupported`
   */
  findEntrance(key: AttemptKey): Entrance {
    const running = this.#findRunning(key);
    // Clients' commands are killed when the job's first process exits, so no new command may start after that.
    if (running === undefined || running.process.hasExited())
      throw new Rejection('wrongState', 'the job has ended on its machine');
    if (running.entrance !== null) return running.entrance;
    throw new Rejection('notSupported', 'no command can be started in a job with this isolation');
  }

  #findRunning(key: AttemptKey): Running | undefined {
    const held = this.#held.get(attemptName(key));
    return held?.state === 'running' ? held : undefined;
  }
}
