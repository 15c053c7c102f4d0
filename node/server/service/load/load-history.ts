import { allowsIn, type Rights } from '../../../../src/access/grants.ts';
import { laneLoads, type LoadHistoryView } from '../../../../src/api/views/load-view.ts';
import { seesPool } from '../../../../src/api/views/pool-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { type FinalState, isFinal } from '../../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../../src/state/index.ts';
import type { Member } from '../../member/member.ts';
import { addFigures, DAY_MS, type LoadFiles, type LoadMinute, MINUTE_MS, noFigures } from './load-files.ts';
import { type SeriesRequest, toLoadSeries } from './load-series.ts';

const SAMPLE_MS = 5000;
/** The most projects that have figures of their own in one minute. */
export const PROJECTS_PER_MINUTE = 100;
/** The most records in memory. It is twice the minutes of a day, because restarts add records. */
const MINUTES_KEPT = (2 * DAY_MS) / MINUTE_MS;

/** What an ended job and a failed job add to the figures, in the order of `FIGURES`. */
const ENDED = [0, 0, 0, 1, 0];
const FAILED = [0, 0, 0, 1, 1];
const NO_FAILURES: ReadonlySet<FinalState> = new Set(['succeeded', 'cancelled']);

export interface HistoryQuery extends Pick<SeriesRequest, 'period' | 'project'> {
  readonly pool?: string | undefined;
}

interface OpenMinute {
  readonly at: number;
  samples: number;
  cpuMilliTotal: number;
  readonly projects: Map<string, number[]>;
  readonly pools: Map<string, number>;
}

/** The load of the last day, as this node has seen it. */
export class LoadHistory {
  readonly #member: Member;
  readonly #files: Pick<LoadFiles, 'read' | 'append'>;
  #minutes: LoadMinute[] = [];
  #open: OpenMinute | null = null;
  /**
   * Jobs that ended before this time are not counted. Their ends are applied late, after a restart or a partition, and
   * belong to a gap in the history.
   */
  #countsFrom: number;
  #disk: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  constructor(member: Member, files: Pick<LoadFiles, 'read' | 'append'>) {
    this.#member = member;
    this.#files = files;
    this.#countsFrom = member.now();
  }

  start(): void {
    this.#onDisk(async () => {
      const stored = await this.#files.read(this.#member.now());
      this.#minutes = [...stored, ...this.#minutes];
    });
    this.#timer = setInterval(() => this.sample(), SAMPLE_MS).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#close();
    await this.#disk;
  }

  /** Counts the jobs that end, because the state has no such counts by project. */
  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind !== 'job' || !isFinal(event.job) || event.job.finalAt < this.#countsFrom) continue;
      const { plan, state } = event.job;
      addTo(this.#open ?? this.#current(), plan.project, NO_FAILURES.has(state) ? ENDED : FAILED);
    }
  }

  sample(): void {
    const { state, leader } = this.#member.replica;
    const minute = this.#current();
    // Take no sample without a leader, because the state of this node may be out of date.
    if (leader === null) {
      this.#countsFrom = this.#member.now();
      return;
    }
    minute.samples += 1;
    minute.cpuMilliTotal += state.use.capacity.total.cpuMilli;
    for (const { project, running, queued, cpuMilli } of laneLoads(state)) {
      addTo(minute, project, [running, queued, cpuMilli]);
    }
    for (const { pool } of state.machines.values()) minute.pools.set(pool, (minute.pools.get(pool) ?? 0) + 1);
  }

  /**
   * Returns the history of the projects and pools that the caller may see.
   * @throws Rejection `forbidden` if the caller may not read the jobs of the requested project
   */
  async read(rights: Rights, { pool, ...query }: HistoryQuery): Promise<LoadHistoryView> {
    if (query.project !== undefined && !allowsIn(rights, 'jobs:read', query.project)) {
      throw new Rejection('forbidden', `this needs the scope jobs:read in the project ${query.project}`);
    }
    await this.#disk;
    if (this.#current().samples === 0) this.sample();
    const { replica, now } = this.#member;
    const visible = replica.state.pools
      .values()
      .filter((one) => (pool ?? one.name) === one.name && seesPool(rights, one));
    const pools = new Set(visible.map(({ name }) => name));
    return toLoadSeries([...this.#minutes, toMinute(this.#current())], { ...query, rights, pools, now: now() });
  }

  #current(): OpenMinute {
    const at = Math.floor(this.#member.now() / MINUTE_MS) * MINUTE_MS;
    if (this.#open?.at !== at) this.#close();
    return (this.#open ??= { at, samples: 0, cpuMilliTotal: 0, projects: new Map(), pools: new Map() });
  }

  #close(): void {
    const open = this.#open;
    this.#open = null;
    if (open === null || open.samples === 0) return;
    const minute = toMinute(open);
    this.#minutes = [...this.#minutes.filter(({ at }) => at > minute.at - DAY_MS), minute].slice(-MINUTES_KEPT);
    this.#onDisk(() => this.#files.append(minute));
  }

  #onDisk(work: () => Promise<void>): void {
    this.#disk = this.#disk.then(work).catch((error: unknown) => {
      this.#member.logger.warn({ err: error }, 'the files of the load history cannot be used; a restart leaves a gap');
    });
  }
}

function addTo({ projects }: OpenMinute, project: string, figures: readonly number[]): void {
  const sum = projects.get(project) ?? noFigures();
  addFigures(sum, figures);
  projects.set(project, sum);
}

function toMinute({ at, samples, cpuMilliTotal, projects, pools }: OpenMinute): LoadMinute {
  const all = noFigures();
  for (const figures of projects.values()) addFigures(all, figures);
  const jobsOf = ([running = 0, queued = 0, , finished = 0]: readonly number[]): number => running + queued + finished;
  const busiest = [...projects].sort(([, a], [, b]) => jobsOf(b) - jobsOf(a)).slice(0, PROJECTS_PER_MINUTE);
  return {
    at,
    samples,
    all,
    cpuMilliTotal,
    projects: busiest,
    isCut: busiest.length < projects.size,
    pools: [...pools],
  };
}
