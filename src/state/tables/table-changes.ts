import type { AuditEntry } from '../../access/audit/entry.ts';
import { assert } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Timestamp } from '../../base/time.ts';
import { INTERRUPTED_PER_MACHINE, isInterrupted } from '../../jobs/interruptions.ts';
import type { Job, LiveJob } from '../../jobs/job.ts';
import { machineShare } from '../../pools/pool.ts';
import { OTHER_PROJECTS, usageOfAttempt, withMoreUsage } from '../../projects/usage.ts';
import type { Resources } from '../../resources/resources.ts';
import type { ChangeEvent } from './change-event.ts';
import { clusterHas, levelOf } from './cluster-level.ts';
import { setExpiry } from './derived.ts';
import { countRecord } from './holdings.ts';
import type { LogLocationRecord } from './records.ts';
import type { ClusterState } from './state.ts';
import type { Table } from './table.ts';
import type { StateRecord, StateTable } from './tables.ts';

/** Changes the tables of a state by one entry of the log, and collects the changed records and the events. */
export class TableChanges {
  readonly state: ClusterState;
  readonly events: ChangeEvent[] = [];
  readonly #records = new Map<string, StateRecord>();
  /** Keys of changed records, for tables that need a step at the end of the entry. */
  readonly #touched = new Map<StateTable, Set<string>>();

  constructor(state: ClusterState) {
    this.state = state;
  }

  /** Puts a record into its table, or removes it (null), and applies the options of the table. */
  put<Key extends string, Value>(table: Table<StateTable, Key, Value>, givenKey: Key, given: Value | null): void {
    assert(table.level <= levelOf(this.state), 'a table is written only from its level on');
    const { key, value } = given === null ? { key: givenKey, value: null } : table.compact(givenKey, given);
    const { event, eventPer, newest, counts } = table.options;
    if (counts !== undefined) countRecord(this.state.holdings, counts, table.get(key) ?? null, value);
    if (value === null) table.delete(key);
    else table.set(key, value);
    setExpiry(this.state, table, key, value);
    if (newest === undefined || value === null) this.#note(table.name, key, value);
    if (newest !== undefined || eventPer === 'entry') this.#touch(table.name, key);
    else if (event !== undefined) this.events.push(event(key, value));
  }

  /** Records where the log of an attempt lies. Only the database keeps these records. */
  putLog(key: string, log: LogLocationRecord): void {
    this.#note('log', key, log);
  }

  /** Adds an entry to the audit log, or removes it (null). Only the database keeps these records. */
  putAudit(key: string, entry: AuditEntry | null): void {
    this.#note('audit', key, entry);
  }

  /** Notes at a machine, and for the project of the job, that an attempt has ended there. */
  protected countAtMachine(name: string, total: Resources, before: LiveJob, after: Job): void {
    const { machines, poolUse, cluster } = this.state;
    const machine = machines.get(name);
    const ended = after.past.at(-1);
    // A job that was handed back has no ended attempt with this number, so nothing is counted.
    if (machine === undefined || ended?.attempt !== before.current.attempt) return;
    const hasWorked = ended.exitCode !== null && ended.causedBy === undefined && ended.outcome !== 'lost';
    const isNoted = isInterrupted(ended) && clusterHas(this.state, 'interruptions');
    this.put(machines, name, {
      ...machine,
      attempts: (machine.attempts ?? 0) + 1,
      lastEndedAt: cluster?.clock ?? 0,
      ...(hasWorked && { hasWorked }),
      ...(isNoted && { interrupted: [...(machine.interrupted ?? []), after.id].slice(-INTERRUPTED_PER_MACHINE) }),
    });
    const { startedAt, endedAt } = ended;
    const machineMs = machineShare(before.plan.demand, total) * (endedAt - (startedAt ?? endedAt));
    if (machineMs <= 0) return;
    const { pool } = machine;
    const hasRoom = poolUse.size < LIMITS.poolUseRecords || poolUse.has(`${pool} ${before.plan.project}`);
    const project = hasRoom ? before.plan.project : null;
    const key = `${pool} ${project ?? ''}`;
    this.put(poolUse, key, { pool, project, machineMs: (poolUse.get(key)?.machineMs ?? 0) + machineMs });
  }

  /** Adds an attempt that has left its runner to the usage of its project. */
  protected countUsage(before: LiveJob, after: Job, now: Timestamp): void {
    const ended = after.past[before.past.length];
    // A job that was handed back has no such attempt.
    if (ended === undefined || ended.startedAt === null || !clusterHas(this.state, 'projectUsage')) return;
    const { projectUsage } = this.state;
    const { project, demand } = before.plan;
    const hasRoom = projectUsage.size < LIMITS.projectUsageRecords || projectUsage.has(project);
    const key = hasRoom ? project : OTHER_PROJECTS;
    this.put(projectUsage, key, withMoreUsage(projectUsage.get(key), usageOfAttempt(ended, demand), now));
  }

  #note(table: StateTable, key: string, value: unknown): void {
    this.#records.set(`${table} ${key}`, { table, key, value } as StateRecord);
  }

  #touch(table: StateTable, key: string): void {
    const keys = this.#touched.get(table);
    if (keys === undefined) this.#touched.set(table, new Set([key]));
    else keys.add(key);
  }

  /** Completes the tables, and returns each changed record once, with its final value. */
  protected finishTables(): StateRecord[] {
    for (const table of this.state.tables.values()) {
      const keys = this.#touched.get(table.name);
      if (keys !== undefined) this.#finishTable(table, keys);
    }
    return [...this.#records.values()];
  }

  #finishTable(table: Table<StateTable, string, unknown>, touched: ReadonlySet<string>): void {
    const { event, newest } = table.options;
    if (event !== undefined) for (const key of touched) this.events.push(event(key, table.get(key) ?? null));
    if (newest !== undefined) this.#keepNewest(table, touched, newest);
  }

  /**
   * Drops the oldest records of a table beyond its limit. The records of one entry are ordered by key, because that is
   * their order after a reload.
   */
  #keepNewest(table: Table<StateTable, string, unknown>, touched: ReadonlySet<string>, limit: number): void {
    for (const key of [...touched].toSorted()) {
      const value = table.get(key);
      if (value === undefined) continue;
      table.delete(key);
      table.set(key, value);
      this.#note(table.name, key, value);
    }
    for (const key of table.keys()) {
      if (table.size <= limit) break;
      table.delete(key);
      this.#note(table.name, key, null);
    }
  }
}
