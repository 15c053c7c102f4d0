import type { Logger } from 'pino';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { PoolMachine } from '../../../src/pools/machine.ts';
import { NOT_STOPPED } from '../../../src/pools/problem.ts';
import type { MachineChange } from '../../../src/state/member.ts';
import type { RunnerRecord } from '../../../src/state/index.ts';
import type { EngineError, EngineMachine, MachineRequest } from '../../pools/index.ts';
import type { ComparisonInput, PoolFailure, EngineListing, MachineNotes, MachineStep } from './compare-machines.ts';
import type { EngineLink } from './engine-link.ts';
import { MANAGER_LIMITS, MANAGER_TIMES, PROBLEM_BACKOFFS, ENGINE_CALL_BACKOFF } from './limits.ts';

export interface EngineCallsDependencies {
  readonly link: () => EngineLink;
  readonly barrier: () => Promise<void>;
  readonly now: () => Timestamp;
  readonly logger: Logger;
  /** Called when a call has ended. */
  readonly wake: () => void;
}

/** The results of the engine calls that have ended since the manager's last round. */
export interface EngineCallOutcomes {
  readonly changes: MachineChange[];
  readonly failures: PoolFailure[];
}

interface Tries {
  readonly count: number;
  /** When the last try ended. Infinite while a try is under way, and if no other is needed. */
  readonly endedAt: Timestamp;
}

const NO_TRIES: Tries = { count: 0, endedAt: -Infinity };

/** The calls of a manager to its engine. They run in the background, and leave their results for the next round. */
export class EngineCalls {
  readonly #dependencies: EngineCallsDependencies;
  readonly #notes = new Map<string, MachineNotes>();
  /** The tries to stop each machine, by the engine's id. */
  readonly #stops = new Map<string, Tries>();
  readonly #workerStarts = new Map<string, Tries>();
  readonly #running = { starts: 0, workerStarts: 0, stops: 0, lists: 0 };
  #outcomes: EngineCallOutcomes = { changes: [], failures: [] };
  #listing: EngineListing | null = null;
  #traits: ComparisonInput['driver'] = {};
  #lastList = { endedAt: -Infinity, failures: 0 };

  constructor(dependencies: EngineCallsDependencies) {
    this.#dependencies = dependencies;
  }

  get listing(): EngineListing | null {
    return this.#listing;
  }

  /** The traits of the driver that made the latest list. */
  get traits(): ComparisonInput['driver'] {
    return this.#traits;
  }

  /** The time of the latest list, or null if there is none or the last call for one has failed. */
  get listedAt(): Timestamp | null {
    return this.#lastList.failures === 0 ? (this.#listing?.at ?? null) : null;
  }

  get stopped(): Pick<ReadonlySet<string>, 'has'> {
    return this.#stops;
  }

  get freeStarts(): number {
    return MANAGER_LIMITS.starts - this.#running.starts;
  }

  /** Returns how many stops of this machine have ended. */
  stopsOf(id: string): number {
    return this.#stops.get(id)?.count ?? 0;
  }

  fail(failure: PoolFailure): void {
    this.#outcomes.failures.push(failure);
  }

  takeOutcomes(): EngineCallOutcomes {
    const outcomes = this.#outcomes;
    this.#outcomes = { changes: [], failures: [] };
    return outcomes;
  }

  notesOf(name: string): MachineNotes {
    return this.#notes.get(name) ?? this.note(name, {});
  }

  note(name: string, news: Partial<MachineNotes>): MachineNotes {
    const notes = { askedAt: this.#dependencies.now(), ...this.#notes.get(name), ...news };
    this.#notes.set(name, notes);
    return notes;
  }

  notePause(name: string, pause: NonNullable<RunnerRecord['paused']>): void {
    const { pauses = [] } = this.notesOf(name);
    if (pauses.at(-1)?.since !== pause.since)
      this.note(name, { pauses: [...pauses, pause].slice(-MANAGER_LIMITS.pauses) });
  }

  /** Makes the next list due. After a change of the settings or secrets, what has failed may work now. */
  listSoon(): void {
    this.#lastList = { ...this.#lastList, endedAt: -Infinity };
  }

  /**
   * Lists the engine's machines in the background, unless a list is under way or not due yet.
   * @param machines reads the current records
   */
  listIfDue(intervalMs: number, machines: () => readonly PoolMachine[]): void {
    const { link, now } = this.#dependencies;
    const { endedAt, failures } = this.#lastList;
    const pauseMs = failures === 0 ? intervalMs : backoffMs(failures - 1, PROBLEM_BACKOFFS.unreachable);
    if (this.#running.lists > 0 || now() - endedAt < Math.max(pauseMs, link().traits?.listIntervalMs ?? 0)) return;
    void this.#run('lists', () => this.#list(machines));
  }

  /**
   * Requests a machine in the background.
   * @param attempt `repeated` if the engine may already have the machine
   */
  start(request: MachineRequest, attempt: 'first' | 'repeated'): void {
    const { link, now, logger } = this.#dependencies;
    const { name } = request;
    this.note(name, { askedAt: Infinity });
    void this.#run('starts', async () => {
      try {
        const id = await link().start(attempt === 'first' ? request : { ...request, isRepeated: true });
        logger.info({ machine: name, id }, 'the engine has accepted a machine');
        this.#outcomes.changes.push({ kind: 'accept', name, ...(id !== undefined && { id }) });
      } catch (error) {
        const { kind, message } = error as EngineError;
        const change =
          attempt === 'first' ? ({ kind: 'forget', name } as const) : ({ kind: 'stop', name, message } as const);
        this.#outcomes.changes.push(kind === 'unreachable' ? { kind: 'message', name, message } : change);
        this.#outcomes.failures.push({ kind, message, source: 'other' });
      }
      this.note(name, { askedAt: now() });
    });
  }

  startWorker(id: string, request: () => MachineRequest): void {
    const { link, now } = this.#dependencies;
    if (link().traits?.startWorker === undefined || this.#running.workerStarts >= MANAGER_LIMITS.starts) return;
    const { count, endedAt } = this.#workerStarts.get(id) ?? NO_TRIES;
    if (now() - endedAt < backoffMs(count - 1, ENGINE_CALL_BACKOFF)) return;
    this.#workerStarts.set(id, { count, endedAt: Infinity });
    const asked = request();
    void this.#run('workerStarts', async () => {
      try {
        await link().startWorker(id, asked);
      } catch (error) {
        this.#workerStarts.set(id, { count: count + 1, endedAt: now() });
        this.#outcomes.changes.push({ kind: 'message', name: asked.name, message: (error as EngineError).message });
      }
    });
  }

  /**
   * Stops a machine in the background, if a try is due. A failed stop is recorded as the machine's message. It does not
   * count as a failure of the pool, because that would delay starts.
   */
  stop({ target, machine: name }: Extract<MachineStep, { kind: 'stop' }>): void {
    const { link, now, logger } = this.#dependencies;
    const { count, endedAt } = this.#stops.get(target.id) ?? NO_TRIES;
    const isDue =
      now() - endedAt >= backoffMs(count - 1, ENGINE_CALL_BACKOFF) && (this.#listing?.at ?? Infinity) > endedAt;
    if (!isDue || this.#running.stops >= MANAGER_LIMITS.stops) return;
    this.#stops.set(target.id, { count, endedAt: Infinity });
    if (name === undefined && count === 0) logger.warn({ target }, 'stopping a machine that has no record');
    void this.#run('stops', async () => {
      try {
        await link().stop(target);
        if (name !== undefined) this.note(name, { isStopped: true });
      } catch (error) {
        const { message } = error as EngineError;
        logger.warn({ target, reason: message }, 'a machine could not be stopped; trying again');
        if (name !== undefined)
          this.#outcomes.changes.push({ kind: 'message', name, message: `${NOT_STOPPED}: ${message}` });
      }
      this.#stops.set(target.id, { count: count + 1, endedAt: now() });
    });
  }

  async #list(records: () => readonly PoolMachine[]): Promise<void> {
    const { barrier, now } = this.#dependencies;
    const link = this.#dependencies.link();
    const at = now();
    let machines: readonly EngineMachine[];
    try {
      machines = await link.list();
    } catch (error) {
      const { kind, message } = error as EngineError;
      this.#lastList = { endedAt: now(), failures: this.#lastList.failures + 1 };
      this.#outcomes.failures.push({ kind, message, source: 'list' });
      return;
    }
    // Every request is committed before the engine gets it. So after the barrier, a listed machine whose record is
    // missing from this replica has no record at all.
    const isCurrent = await barrier().then(
      () => true,
      () => false,
    );
    this.#lastList = { endedAt: now(), failures: 0 };
    if (!isCurrent) return;
    this.#traits = link.traits ?? {};
    this.#listing = { at, machines };
    this.#noteListed(this.#listing, records());
  }

  #noteListed({ at, machines }: EngineListing, records: readonly PoolMachine[]): void {
    const names = new Map(machines.map((entry) => [entry.name, entry]));
    const ids = new Map(machines.map((entry) => [entry.id, entry]));
    for (const { name, id = '' } of records) {
      const entry = ids.get(id) ?? names.get(name);
      if (entry === undefined) continue;
      // After a stop, the engine would name that stop as the reason.
      const said = entry.state === 'pending' || this.#stops.has(entry.id) ? undefined : entry.message;
      this.note(name, { listedAt: at, ...(said !== undefined && { said }) });
    }
    const recorded = new Set(records.flatMap(({ name, id }) => [name, id]));
    for (const name of this.#notes.keys()) if (!recorded.has(name)) this.#notes.delete(name);
    for (const calls of [this.#stops, this.#workerStarts]) {
      for (const id of calls.keys()) if (!ids.has(id) && !recorded.has(id)) calls.delete(id);
    }
  }

  async #run(kind: 'starts' | 'workerStarts' | 'stops' | 'lists', call: () => Promise<void>): Promise<void> {
    this.#running[kind] += 1;
    const ended = call().finally(this.#dependencies.wake);
    try {
      // A hanging start or list is a problem of the whole pool, so it keeps its concurrency slot. Other calls concern
      // one machine, so they free their slot after `slowCallMs`.
      await (kind === 'starts' || kind === 'lists' ? ended : withTimeout(ended, MANAGER_TIMES.slowCallMs));
    } finally {
      this.#running[kind] -= 1;
    }
  }
}
