import { existsSync, readdirSync } from 'node:fs';
import { Rejection, unreachable } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import {
  attemptLayout,
  attemptName,
  type AttemptKey,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import { OutputTimes, type OutputStream } from '../../platform/attempts/output-times.ts';
import type { Entrance } from '../exec/exec-processes.ts';
import { createFolder, completeFolder, type FolderState } from '../folders/attempt-folder.ts';
import { scheduleMeta } from '../folders/meta-file.ts';
import { writeOutcome, type Ending } from '../folders/outcome-file.ts';
import type { Retention } from '../folders/retention.ts';
import type { SpareFolders, WorkFolder } from '../folders/spare-folders.ts';
import { launchFailed, machineFailed, machineUnable, systemCode } from '../launch/launch-failure.ts';
import { IdleWatch, limitOutput, type OutputSizes } from '../output/output-watch.ts';
import type { AttemptEvent } from '../protocol/messages.ts';
import type { Assignment } from '../protocol/ports.ts';
import { endOf } from './attempt-end.ts';
import { cleanUpAttempt, emptyFolders, giveUpFolder, type CleanUpDependencies } from './clean-up-attempt.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { EndCause, JobProcess } from './job-process.ts';
import type { MemoryWatch } from './memory-watch.ts';
import type { RecoveredEnding } from './recover.ts';
import type { ResourceUser } from './resource-users.ts';
import { startAttempt, type AttemptResult, type StartDependencies, type StartOptions } from './start-attempt.ts';

export interface AttemptsDependencies extends CleanUpDependencies, StartDependencies {
  readonly retention: Retention;
  /** Called for every start and end, and again for an end when the start of the same attempt is repeated. */
  readonly emit: (event: AttemptEvent) => void;
  readonly disk: Pick<DiskWatch, 'isLow' | 'fault' | 'explain'>;
  /** Null where jobs have control groups. */
  readonly memory: Pick<MemoryWatch, 'wake' | 'explain'> | null;
  /** Called when the first process of an attempt has ended, before its end is reported. */
  readonly onExit: (key: AttemptKey) => void;
}

export interface AttemptsOptions extends StartOptions {
  readonly folder: string;
  readonly incarnation: Incarnation;
  readonly logBytes: number;
  readonly heldMax: number;
  /** Ends of attempts of earlier runner processes that the node has not confirmed yet. */
  readonly recovered: readonly RecoveredEnding[];
}

interface IdleLimit {
  readonly timeoutMs: number;
  readonly watch: IdleWatch;
}

type Held =
  | { readonly state: 'starting'; readonly key: AttemptKey }
  | {
      readonly state: 'running';
      readonly key: AttemptKey;
      readonly layout: AttemptLayout;
      readonly process: JobProcess;
      readonly idle: IdleLimit | null;
      readonly user: ResourceUser;
      /** Outputs that were truncated while the attempt ran. */
      readonly cut: Set<OutputStream>;
      readonly times: OutputTimes;
      readonly metaTimer: NodeJS.Timeout | null;
      /** Null when its isolation offers none. */
      readonly entrance: Entrance | null;
    }
  | {
      readonly state: 'ended';
      readonly key: AttemptKey;
      readonly layout: AttemptLayout;
      readonly ending: Ending;
      readonly bytes: number;
      /** False until the outcome could be written to the disk. */
      readonly stored: boolean;
      /** Whether no process of the attempt is left that could use its folder. */
      readonly allExited: boolean;
      /** Where its outcome is if it has given up its folder. */
      readonly slot: number | null;
    };

/** The attempts that are running, and those whose end the node has not confirmed with `forget`. */
export class Attempts {
  readonly #dependencies: AttemptsDependencies;
  readonly #options: AttemptsOptions;
  readonly #held = new Map<string, Held>();
  #live = 0;

  constructor(dependencies: AttemptsDependencies, options: AttemptsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    for (const { job, attempt, ending, bytes } of options.recovered) {
      const key = { job, attempt };
      const layout = attemptLayout(options.folder, key);
      this.#held.set(attemptName(key), {
        state: 'ended',
        key,
        layout,
        ending,
        bytes,
        stored: true,
        allExited: false,
        slot: null,
      });
    }
    for (const { key, ending, slot } of dependencies.slots.recovered) {
      this.#held.set(attemptName(key), withoutFolder(key, attemptLayout(options.folder, key), ending, slot));
    }
  }

  get live(): number {
    return this.#live;
  }

  get held(): readonly AttemptKey[] {
    return [...this.#held.values()].map((held) => held.key);
  }

  get users(): readonly ResourceUser[] {
    return [...this.#held.values()].flatMap((held) => (held.state === 'running' ? [held.user] : []));
  }

  get endedFolders(): readonly string[] {
    return [...this.#held.values()].flatMap((held) => (held.state === 'ended' ? [held.layout.root] : []));
  }

  stateOf(key: AttemptKey): Held['state'] | 'unknown' {
    return this.#held.get(attemptName(key))?.state ?? 'unknown';
  }

  /** Whether the process of a held attempt was started and has ended. */
  hasRun(key: AttemptKey): boolean {
    const held = this.#held.get(attemptName(key));
    return held?.state === 'ended' && held.ending.startedAt !== null;
  }

  /** Sends all held starts and ends to a node that has just connected. */
  replay(): void {
    for (const held of this.#held.values()) this.#report(held);
  }

  start(assignment: Assignment): void {
    const key = { job: assignment.job, attempt: assignment.attempt };
    const name = attemptName(key);
    const known = this.#held.get(name);
    if (known !== undefined) return this.#report(known);
    if (this.#held.size >= this.#options.heldMax) {
      return this.#refuse(key, machineUnable(`this runner holds ${this.#held.size} attempts already`));
    }
    const layout = attemptLayout(this.#options.folder, key);
    const work = assignment.inputs === undefined ? 'wanted' : 'brought';
    let folder: FolderState;
    try {
      folder = this.#createFolder(name, layout, work);
      if (folder === 'forgotten') return;
      if (folder === 'unfinished')
        return this.#end(key, layout, null, machineFailed('an earlier start was interrupted'));
    } catch (error) {
      return this.#refuse(key, machineUnable('this machine could not create its folder', error));
    }
    this.#held.set(name, { state: 'starting', key });
    const refusal = this.#completeFolder(folder, layout, work) ?? this.#launch(assignment, key, layout);
    if (refusal !== null) this.#end(key, layout, null, refusal);
  }

  /** An unknown attempt is recorded as ended, so that a start that arrives later does not run it. */
  stop(key: AttemptKey, cause: EndCause, graceMs: number = this.#options.graceMs): void {
    const held = this.#held.get(attemptName(key));
    if (held === undefined) return this.#stopUnknown(key, cause);
    switch (held.state) {
      case 'starting':
        return;
      case 'running':
        return held.process.end(cause, graceMs);
      case 'ended':
        return this.#report(held);
      default:
        unreachable(held);
    }
  }

  /** How a further process is started in an attempt. @throws Rejection `wrongState`, `notSupported` */
  entranceOf(key: AttemptKey): Entrance {
    const held = this.#held.get(attemptName(key));
    // Processes that clients have started end with the first process, so no other may follow them.
    if (held?.state !== 'running' || held.process.hasExited())
      throw new Rejection('wrongState', 'the job has ended on its machine');
    if (held.entrance !== null) return held.entrance;
    throw new Rejection('notSupported', 'no command can be started in a job with this isolation');
  }

  stopAll(cause: EndCause, graceMs: number): void {
    for (const held of this.#held.values()) {
      if (held.state === 'running') held.process.end(cause, graceMs);
    }
  }

  forget(key: AttemptKey): void {
    const name = attemptName(key);
    const held = this.#held.get(name);
    if (held === undefined || held.state !== 'ended') return;
    const { layout, ending, bytes, allExited, slot } = held;
    this.#held.delete(name);
    let hasFolder = slot === null;
    try {
      if (slot !== null) this.#dependencies.slots.free(slot);
      else
        hasFolder =
          cleanUpAttempt(this.#dependencies, { name, layout, endedAt: ending.endedAt, bytes, allExited }) === 'kept';
    } catch (err) {
      this.#dependencies.logger.warn(
        { err, job: key.job, attempt: key.attempt },
        'the folder of an attempt could not be cleaned up',
      );
    }
    // Its age counts from now, as after a restart: a node that was away for long has not archived its log yet.
    this.#dependencies.retention.keep({ name, endedAt: Date.now(), bytes, hasFolder });
  }

  /**
   * Called several times per second. Truncates outputs beyond the limit, records when outputs grew, ends attempts whose
   * outputs have stopped growing, and retries outcomes that could not be stored.
   */
  check(): void {
    for (const [name, held] of this.#held) {
      if (held.state === 'running') this.#checkRunning(held);
      if (held.state === 'ended' && !held.stored) {
        this.#held.set(name, { ...held, stored: this.#store(held.layout, held.ending) });
      }
    }
  }

  #checkRunning({ layout, process, cut, idle, times }: Extract<Held, { state: 'running' }>): void {
    const measure = (): 'busy' | 'idle' => {
      const sizes = this.#limitOutput(layout);
      if (sizes === null) return 'busy';
      this.#noteTimes(layout, times, sizes);
      for (const stream of sizes.cut) cut.add(stream);
      return idle?.watch.look(sizes, performance.now()) ?? 'busy';
    };
    if (measure() === 'busy' || idle === null) return;
    // After a stall of this process, what the job has written meanwhile is still in its pipes.
    process.copyOutput();
    if (measure() === 'busy') return;
    const reason = `it wrote nothing for its idleTimeout of ${idle.timeoutMs} ms`;
    process.end({ outcome: 'timedOut', reason }, this.#options.graceMs);
  }

  #createFolder(name: string, layout: AttemptLayout, work: WorkFolder): FolderState {
    const { retention, spares } = this.#dependencies;
    return retention.keeps(name) ? 'forgotten' : createFolder(layout, spares, work);
  }

  /** The reason why the attempt cannot run, or null. */
  #completeFolder(folder: FolderState, layout: AttemptLayout, work: WorkFolder): AttemptEnd | null {
    try {
      completeFolder(layout, folder, work);
      return null;
    } catch (error) {
      return machineUnable('this machine could not create its folders', error);
    }
  }

  /** The reason why the attempt cannot run, or null. */
  #launch(assignment: Assignment, key: AttemptKey, layout: AttemptLayout): AttemptEnd | null {
    const fault = this.#dependencies.disk.fault();
    if (fault !== null) return machineUnable(fault);
    const started = startAttempt(this.#dependencies, this.#options, assignment, layout, {
      exited: () => this.#dependencies.onExit(key),
      ended: (result) => this.#explain(key, result, (explained) => this.#finish(assignment, key, layout, explained)),
    });
    if (started.kind === 'refused') return started.end;
    const { process, entrance, user } = started;
    if (process.pid === null) return null;
    const held: Held = {
      state: 'running',
      key,
      layout,
      process,
      entrance,
      idle: idleLimit(assignment),
      user,
      cut: new Set(),
      times: new OutputTimes(layout.times),
      metaTimer: scheduleMeta(this.#dependencies, layout, { pid: process.pid, incarnation: this.#options.incarnation }),
    };
    this.#live += 1;
    this.#dependencies.memory?.wake();
    this.#held.set(attemptName(key), held);
    this.#report(held);
    return null;
  }

  /** Adds the cause to a failure during a shortage. Only then may `finish` be called later. */
  #explain(key: AttemptKey, attempt: AttemptResult, finish: (attempt: AttemptResult) => void): void {
    const { process, together } = attempt;
    if (process.kind !== 'exited' || process.cause !== null || process.exit.exitCode === 0) return finish(attempt);
    const held = this.#held.get(attemptName(key));
    if (held?.state !== 'running' || together.outOfMemory !== null) return finish(attempt);
    const { disk, memory } = this.#dependencies;
    const found = memory?.explain(held.user) ?? disk.explain(held.user);
    const finishWith = (cause: EndCause | null) => finish({ ...attempt, process: { ...process, cause } });
    if (found instanceof Promise) void found.then(finishWith, () => finish(attempt));
    else finishWith(found);
  }

  /** Removes unneeded files on a nearly full disk: the node may need their space to record the end. */
  #freeDisk(layout: AttemptLayout, { spec }: Assignment, cause: EndCause | null): void {
    const isWanted = (spec.outputs ?? []).length > 0 || spec.caches !== undefined;
    const isDiscarded = cause?.outcome === 'failed' || cause?.outcome === 'lost';
    if ((isWanted && !isDiscarded) || !this.#dependencies.disk.isLow) return;
    emptyFolders(this.#dependencies, [layout.work, layout.tmp, ...(isDiscarded ? [layout.outputs] : [])]);
  }

  #finish(assignment: Assignment, key: AttemptKey, layout: AttemptLayout, attempt: AttemptResult): void {
    const { process: result, command, together, failure, lostOutput } = attempt;
    switch (result.kind) {
      case 'failed': {
        // ENOENT does not say which path is missing, so check whether it is the folder and not the program.
        const end = existsSync(layout.work) ? launchFailed(result.code, command) : machineFailed('its folder is gone');
        return this.#end(key, layout, null, end);
      }
      case 'unable': {
        const what = 'this machine could not prepare the start of its processes';
        return this.#end(key, layout, null, machineUnable(what, { code: result.code }));
      }
      case 'exited': {
        this.#live -= 1;
        const end = endOf(result.exit, result.cause, together);
        const isText = typeof failure === 'string' || failure === null;
        const isUnstarted = !isText && end.outcome === 'failed' && end.signal === null;
        // Why the runner has ended a job is compared as text, and matters more.
        const notes = result.cause === null ? attempt.notes : [];
        const reasons = [end.reason, isText ? failure : failure.reason, lostOutput, ...notes];
        const reason = reasons.filter((text) => text !== null).join('; ') || null;
        const mayGiveUp = assignment.leavesNothing === true && !attempt.hasWritten && !isUnstarted;
        if (mayGiveUp && this.#endSilently(key, layout, result.startedAt, { ...end, reason, silent: true })) return;
        this.#freeDisk(layout, assignment, result.cause);
        return isUnstarted
          ? this.#end(key, layout, null, failure)
          : this.#end(key, layout, result.startedAt, { ...end, reason });
      }
      default:
        unreachable(result);
    }
  }

  /** @returns false if the attempt has to keep its folder */
  #endSilently(key: AttemptKey, layout: AttemptLayout, startedAt: Timestamp, end: AttemptEnd): boolean {
    if (this.#dependencies.launcher.leftBehind() !== 'nothing') return false;
    const { incarnation } = this.#options;
    const ending: Ending = { startedAt, endedAt: Date.now(), end, left: 'nothing', incarnation };
    const slot = giveUpFolder(this.#dependencies, key, layout, ending);
    if (slot !== null) this.#holdEnd(withoutFolder(key, layout, ending, slot));
    return slot !== null;
  }

  #holdEnd(held: Extract<Held, { state: 'ended' }>): void {
    const name = attemptName(held.key);
    const before = this.#held.get(name);
    if (before?.state === 'running' && before.metaTimer !== null) clearTimeout(before.metaTimer);
    this.#held.set(name, held);
    this.#report(held);
  }

  #end(key: AttemptKey, layout: AttemptLayout, startedAt: Timestamp | null, end: AttemptEnd): void {
    const sizes = this.#limitOutput(layout);
    const { bytes = 0, cut = [] } = sizes ?? {};
    const before = this.#held.get(attemptName(key));
    const cuts = new Set([...(before?.state === 'running' ? before.cut : []), ...cut]);
    const reported: AttemptEnd = {
      ...end,
      ...(cuts.size > 0 && { cut: [...cuts], reason: withCut(end.reason, [...cuts], this.#options.logBytes) }),
      ...(sizes?.bytes === 0 && startedAt !== null && { silent: true }),
      ...(bytes > 0 && { logBytes: bytes }),
    };
    const left = hasLeft(layout) ? 'something' : 'nothing';
    const { incarnation } = this.#options;
    const ending: Ending = { startedAt, endedAt: Date.now(), end: reported, left, incarnation };
    const stored = this.#store(layout, ending);
    const allExited = this.#dependencies.launcher.leftBehind() === 'nothing';
    this.#holdEnd({ state: 'ended', key, layout, ending, bytes, stored, allExited, slot: null });
  }

  #stopUnknown(key: AttemptKey, cause: EndCause): void {
    const layout = attemptLayout(this.#options.folder, key);
    const { reason, ...rest } = cause;
    const end = { ...machineFailed(reason ?? 'it was stopped before it started'), ...rest };
    try {
      if (this.#dependencies.retention.keeps(attemptName(key))) return this.#refuse(key, end);
      if (createFolder(layout, NO_SPARES, 'wanted') === 'forgotten') return this.#refuse(key, end);
      this.#end(key, layout, null, end);
    } catch (error) {
      this.#refuse(key, { ...end, reason: `${end.reason}; its folder: ${systemCode(error)}` });
    }
  }

  /** Reports an end of which this runner keeps no record. */
  #refuse(key: AttemptKey, end: AttemptEnd): void {
    const { incarnation } = this.#options;
    this.#dependencies.emit({ kind: 'ended', ...key, startedAt: null, endedAt: Date.now(), end, incarnation });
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

  #store(layout: AttemptLayout, ending: Ending): boolean {
    try {
      writeOutcome(layout, ending);
      return true;
    } catch (err) {
      this.#dependencies.logger.error({ err, path: layout.outcome }, 'an outcome cannot be stored; it will be retried');
      return false;
    }
  }

  /** Null when the sizes could not be read or reduced. */
  #limitOutput(layout: AttemptLayout): OutputSizes | null {
    try {
      return limitOutput(layout, this.#options.logBytes);
    } catch (err) {
      this.#dependencies.logger.warn(
        { err, path: layout.root },
        'the size of an output could not be checked or limited',
      );
      return null;
    }
  }

  #noteTimes({ root }: AttemptLayout, times: OutputTimes, { stdout, stderr }: OutputSizes): void {
    try {
      times.note({ at: Date.now(), stdout, stderr });
    } catch (err) {
      // Logged at debug level: on a full disk this happens several times per second for each job that writes.
      this.#dependencies.logger.debug({ err, path: root }, 'the time of an output could not be recorded');
    }
  }
}

function withoutFolder(
  key: AttemptKey,
  layout: AttemptLayout,
  ending: Ending,
  slot: number,
): Extract<Held, { state: 'ended' }> {
  return { state: 'ended', key, layout, ending, bytes: 0, stored: true, allExited: true, slot };
}

/** Whether QUORATE_OUTPUTS has entries, so that outputs are collected even if the spec names none. */
function hasLeft({ outputs }: AttemptLayout): boolean {
  try {
    return readdirSync(outputs).length > 0;
  } catch {
    return false;
  }
}

function idleLimit({ idleTimeoutMs }: Assignment): IdleLimit | null {
  // Absent in assignments of earlier versions.
  const timeoutMs = idleTimeoutMs ?? null;
  return timeoutMs === null ? null : { timeoutMs, watch: new IdleWatch(timeoutMs, performance.now()) };
}

const NO_SPARES: Pick<SpareFolders, 'take'> = { take: () => 'nothing' };

function withCut(reason: string | null, cut: readonly string[], limit: number): string {
  const text = `${cut.join(' and ')} cut at ${limit} bytes`;
  return reason === null ? text : `${reason}; ${text}`;
}
