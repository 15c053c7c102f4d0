import { encodeDump, readDump } from '../../../node/server/storage/dump-codec.ts';
import type {
  SearchCandidate,
  JobsAmong,
  StoredJobSearch,
  KeptJob,
  ReceivedSnapshot,
  SnapshotInbox,
  StateStore,
} from '../../../node/server/storage/ports.ts';
import { databaseKey, FINAL_JOB_PREFIX, recordOf, TABLE_PREFIXES } from '../../../node/server/storage/state-keys.ts';
import type { AuditEntry } from '../../../src/access/audit/entry.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type FinalJob, isFinal, type Job, keptUntil } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { decodeRecord } from '../../../src/state/codec.ts';
import type { StateRecord, StateTable } from '../../../src/state/tables/tables.ts';
import { isAmong } from '../../node/server/storage/state-model.ts';
import type { EventLoop, Owner } from './event-loop.ts';
import type { SimDisk } from './sim-disk.ts';
import { StateImage } from './state-image.ts';

interface Waiting {
  readonly records: readonly StateRecord[];
  readonly applied: number;
  resolve(): void;
  reject(error: Error): void;
}

export interface StateWatch {
  /** The database holds exactly what was applied up to its index. */
  written(image: StateImage): void;
}

export interface DiskParts {
  readonly disk: SimDisk;
  readonly loop: EventLoop;
  readonly owner: Owner;
  readonly watch: StateWatch;
}

/** The state's store on a simulated disk: writes are not synced until a flush. */
export class SimStateStore implements StateStore {
  readonly #parts: DiskParts;
  readonly #image: StateImage;
  readonly #unwritten = new Map<string, StateRecord>();
  #waiting: Waiting[] = [];
  #lastWrite: Promise<void> = Promise.resolve();
  #writing: Promise<void> | null = null;
  #ended: Error | null = null;

  constructor(parts: DiskParts, image: StateImage) {
    this.#parts = parts;
    this.#image = image;
  }

  get applied(): number {
    return this.#image.applied;
  }

  async *load(): AsyncIterable<readonly StateRecord[]> {
    await this.#settled();
    const keys = [...this.#image.rows.keys()].filter((key) => !key.startsWith(FINAL_JOB_PREFIX)).toSorted();
    for (const key of keys) yield [recordOf([key, this.#image.rows.get(key)!])];
  }

  write(records: readonly StateRecord[], applied: number): Promise<void> {
    if (this.#ended !== null) return Promise.reject(this.#ended);
    for (const record of records) this.#unwritten.set(databaseKey(record.table, record.key), record);
    this.#lastWrite = new Promise((resolve, reject) => {
      this.#waiting.push({ records, applied, resolve, reject });
      this.#writing ??= this.#writeAll();
    });
    return this.#lastWrite;
  }

  async get<Table extends StateTable>(table: Table, key: string): Promise<StateRecord<Table>['value']> {
    if (this.#ended !== null) throw this.#ended;
    const newest = this.#unwritten.get(databaseKey(table, key));
    if (newest !== undefined) return newest.value as never;
    const { rows } = this.#image;
    const keys = [databaseKey(table, key), ...(table === 'job' ? [FINAL_JOB_PREFIX + key] : [])];
    const found = keys.map((at) => rows.get(at)).find((value) => value !== undefined);
    return found === undefined ? null : (decodeRecord(table, found) as never);
  }

  async auditEntries(keys: readonly string[]): Promise<readonly (AuditEntry | null)[]> {
    return await Promise.all(keys.map((key) => this.get('audit', key)));
  }

  async *jobs(before: string | null): AsyncIterable<Job> {
    await this.#settled();
    const letters = [TABLE_PREFIXES.job, FINAL_JOB_PREFIX];
    const keys = [...this.#image.rows.keys()].filter((key) => letters.includes(key.charAt(0)));
    const newestFirst = keys.toSorted((left, right) => (left.slice(1) < right.slice(1) ? 1 : -1));
    for (const key of newestFirst) {
      const value = this.#image.rows.get(key);
      if (value !== undefined && (before === null || key.slice(1) < before)) yield decodeRecord('job', value);
    }
  }

  async *jobsAmong(among: JobsAmong, before: string | null): AsyncIterable<Job> {
    for await (const job of this.jobs(before)) if (isAmong(job, among)) yield job;
  }

  async *candidates({ live }: StoredJobSearch, before: string | null): AsyncIterable<SearchCandidate> {
    for await (const job of this.jobs(before)) yield { id: job.id, job: live.get(job.id) ?? job };
  }

  async firstToExpire(limit: number, after: KeptJob | null = null): Promise<readonly KeptJob[]> {
    await this.#settled();
    const kept = this.#finalJobs().map((job) => ({ id: job.id, index: job.index, until: keptUntil(job) }));
    const compare = (a: KeptJob, b: KeptJob): number => a.until - b.until || Number(a.id > b.id) - Number(a.id < b.id);
    return kept
      .filter((job) => after === null || compare(job, after) > 0)
      .toSorted(compare)
      .slice(0, limit);
  }

  async countFinal(): Promise<number> {
    await this.#settled();
    return this.#finalJobs().length;
  }

  async countByProject(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for await (const { plan } of this.jobs(null)) counts.set(plan.project, (counts.get(plan.project) ?? 0) + 1);
    counts.delete(DEFAULT_NAME);
    return counts;
  }

  #finalJobs(): FinalJob[] {
    const rows = [...this.#image.rows].filter(([key]) => key.startsWith(FINAL_JOB_PREFIX));
    return rows.map(([, value]) => decodeRecord('job', value)).filter(isFinal);
  }

  async flush(): Promise<void> {
    await this.#settled();
    await this.#pass('sync');
    if (this.#ended !== null) throw this.#ended;
    this.#image.flush();
  }

  async dump(): ReturnType<StateStore['dump']> {
    await this.#settled();
    const { applied } = this.#image;
    const frozen = [...this.#image.rows].toSorted(([left], [right]) => (left < right ? -1 : 1));
    const rows = async function* (): AsyncIterable<[string, Uint8Array]> {
      yield* frozen;
    };
    return { applied, chunks: encodeDump(applied, rows()), close: async () => undefined };
  }

  /** Nobody asks for it here: the simulation compares the whole databases of all members itself. */
  digest(): Promise<never> {
    return Promise.reject(new Fault('stopping', 'the simulation compares databases itself'));
  }

  async close(): Promise<void> {
    this.#ended ??= new Fault('stopping', 'the state is closed');
    await this.#writing;
  }

  async #settled(): Promise<void> {
    await this.#lastWrite;
    if (this.#ended !== null) throw this.#ended;
  }

  async #writeAll(): Promise<void> {
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const group = this.#waiting.splice(0);
      await this.#pass('write');
      this.#finish(group);
    }
    this.#writing = null;
  }

  /** A record that changed several times within the group is written once. */
  #finish(group: readonly Waiting[]): void {
    const { disk, watch } = this.#parts;
    if (disk.trouble === 'diskFull') {
      this.#ended ??= new Fault('diskFull', 'the simulated disk is full');
      for (const { reject } of [...group, ...this.#waiting.splice(0)]) reject(this.#ended);
      return;
    }
    const changed = new Map<string, StateRecord>();
    for (const { records } of group)
      for (const record of records) changed.set(databaseKey(record.table, record.key), record);
    this.#image.write([...changed.values()], group.at(-1)?.applied ?? this.#image.applied);
    watch.written(this.#image);
    for (const [name, record] of changed) if (this.#unwritten.get(name) === record) this.#unwritten.delete(name);
    for (const { resolve } of group) resolve();
  }

  #pass(kind: 'sync' | 'write'): Promise<void> {
    const { disk, loop, owner } = this.#parts;
    return new Promise((resolve) => loop.in(disk.delay(loop.now, kind), owner, resolve));
  }
}

/** Received snapshots beside the state that counts; one at a time. */
export class SimSnapshotInbox implements SnapshotInbox {
  readonly #parts: DiskParts;
  #state: 'empty' | 'taken' = 'empty';

  constructor(parts: DiskParts) {
    this.#parts = parts;
  }

  async receive(chunks: AsyncIterable<Uint8Array>): Promise<ReceivedSnapshot> {
    if (this.#state === 'taken') throw new Fault('overloaded', 'another snapshot is being received');
    this.#state = 'taken';
    try {
      const image = await this.#read(chunks);
      await this.#pass();
      if (this.#parts.disk.trouble === 'diskFull') throw new Fault('diskFull', 'the simulated disk is full');
      this.#parts.disk.offer = image;
      return this.#received(image);
    } catch (error) {
      this.#state = 'empty';
      throw error;
    }
  }

  async #read(chunks: AsyncIterable<Uint8Array>): Promise<StateImage> {
    const { applied, frames } = await readDump(chunks);
    const image = new StateImage();
    for await (const rows of frames) for (const [key, value] of rows) image.put(key, new Uint8Array(value));
    image.applied = applied;
    return image;
  }

  #received(image: StateImage): ReceivedSnapshot {
    const { disk, watch } = this.#parts;
    return {
      applied: image.applied,
      install: async () => {
        await this.#pass();
        disk.state = image;
        disk.offer = null;
        this.#state = 'empty';
        watch.written(image);
        return new SimStateStore(this.#parts, image);
      },
      discard: async () => {
        await this.#pass();
        disk.offer = null;
        this.#state = 'empty';
      },
    };
  }

  #pass(): Promise<void> {
    const { disk, loop, owner } = this.#parts;
    return new Promise((resolve) => loop.in(disk.delay(loop.now, 'sync'), owner, resolve));
  }
}
