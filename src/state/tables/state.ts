import { assert } from '../../base/errors.ts';
import type { JobId, NodeId } from '../../base/ids.ts';
import type { Job, LiveJob, QueuedJob, UnfinishedJob } from '../../jobs/job.ts';
import { DEFAULT_QUEUE, type QueueSettings } from '../../jobs/queue-settings.ts';
import type { Neighbours } from '../../matching/precaution.ts';
import { RunnerIndex } from '../../matching/runner-index.ts';
import { WarmRunners } from '../../matching/warm-runners.ts';
import { DEFAULT_PROJECT, type ProjectSettings } from '../../projects/project-settings.ts';
import type { Resources } from '../../resources/resources.ts';
import { NestedJobs } from '../../queue/nested-jobs.ts';
import { JobQueue } from '../../queue/queue-order.ts';
import { ProjectUse } from '../../queue/project-use.ts';
import { QueueUse } from '../../queue/queue-use.ts';
import { TurnOrder } from '../../queue/turn-order.ts';
import { DueTimes } from './due-times.ts';
import { noHoldings } from './holdings.ts';
import type { ClusterRecord, RunnerRecord } from './records.ts';
import { Relations } from './relations.ts';
import { Table } from './table.ts';
import { type StateTable, Tables } from './tables.ts';

/** The states of the jobs that are kept in memory. */
export type HeapState = 'waiting' | 'queued' | 'assigned' | 'running';

/** A runner's record together with its current jobs and free resources, which are derived from the jobs. */
export interface Allocation {
  record: RunnerRecord;
  /** A number that is derived from the runner's id, so that all nodes order equal runners in the same way. */
  readonly tieBreaker: number;
  /**
   * The runner's total minus the resources of its live attempts, not counting successors. It is negative if the runner
   * registered again with fewer resources, or while jobs borrow processors.
   */
  free: Resources;
  readonly jobs: Set<JobId>;
  /** The number of the runner's attempts that started on a loan. The default is 0. */
  borrowers?: number;
  /** The jobs that share the machine. Only workers have this field. */
  readonly neighbours?: Neighbours;
  /** The queued jobs for which room is being made here. It is absent if there are none. */
  claims?: Map<JobId, QueuedJob>;
}

/** What the state itself needs of a layer. `LayerHooks` and `StateLayer` add the rest. */
export interface TablesOfLayer {
  /** A class whose fields are new, empty tables. */
  readonly Tables: new () => object;
}

type AnyTable = Table<StateTable, string, unknown>;

/**
 * The replicated state in memory: the records that are needed while jobs are not final, and what is derived from them.
 * Only `apply` changes it. A job leaves it with the entry that makes the job final.
 */
export class ClusterState extends Tables {
  readonly layers: readonly TablesOfLayer[];
  /** The tables of the core and of the layers, by name. */
  readonly tables: ReadonlyMap<string, AnyTable>;
  readonly #ofLayers: ReadonlyMap<TablesOfLayer['Tables'], object>;
  cluster: ClusterRecord | null = null;
  readonly jobs = new Map<JobId, UnfinishedJob>();
  readonly allocations = new Map<NodeId, Allocation>();
  /** The allocations of members and workers. Hosted runners are left out, because they request their jobs. */
  readonly runnerIndex = new RunnerIndex<Allocation>();
  /** The allocations of `runnerIndex` as a list, for random choices. */
  readonly allocationList = this.runnerIndex.list;
  /** Runners that could hold recent submissions, the latest first. Each replica has its own. */
  readonly recentlyFound: NodeId[] = [];
  readonly warmRunners = new WarmRunners();
  /** The runners of the attempts that are being cancelled or preempted. */
  readonly stopping = new Map<JobId, Allocation>();
  /** For each live attempt with a successor, the job that takes over its room, by the id of the attempt's job. */
  readonly successors = new Map<JobId, JobId>();
  readonly queue = new JobQueue();
  readonly use = new QueueUse(this);
  readonly projectUse = new ProjectUse();
  readonly holdings = noHoldings();
  readonly turns = new TurnOrder(this);
  /** The times at which records are due. The kind is the record's table, or `claim` for the claim of a job. */
  readonly due = new DueTimes<StateTable | 'claim'>();
  readonly relations = new Relations(this.groups);
  readonly nested = new NestedJobs(this.jobs);
  /** The unfinished job that was submitted under each share key. */
  readonly shared = new Map<string, JobId>();
  /** The follow-ups in the order in which they are carried out. */
  readonly followUpOrder = new DueTimes();
  /** When the leader has to plan or fire a schedule. */
  readonly schedulesDue = new DueTimes();
  readonly counts: Record<HeapState, number> = { waiting: 0, queued: 0, assigned: 0, running: 0 };

  constructor(layers: readonly TablesOfLayer[]) {
    super();
    this.layers = layers;
    this.#ofLayers = new Map(layers.map((layer) => [layer.Tables, new layer.Tables()]));
    const tables: readonly AnyTable[] = [this, ...this.#ofLayers.values()]
      .flatMap((owner) => Object.values(owner))
      .filter((value) => value instanceof Table);
    // This order decides that of the events at the end of an entry. Schedules come last, as in released versions.
    const ordered = tables.toSorted((a, b) => Number(a.name === 'schedule') - Number(b.name === 'schedule'));
    this.tables = new Map(ordered.map((table) => [table.name, table]));
  }

  /** Returns the tables of a layer. */
  of<Own extends object>(ownTables: new () => Own): Own {
    const tables = this.#ofLayers.get(ownTables);
    assert(tables !== undefined, 'a layer uses only a state that has its tables');
    return tables as Own;
  }
}

/** Returns the settings of a queue, or the defaults. */
export function queueSettingsOf({ queues }: Pick<ClusterState, 'queues'>, queue: string): QueueSettings {
  return queues.get(queue) ?? DEFAULT_QUEUE;
}

/**
 * Returns the settings of a project itself, or the defaults. The settings of the projects that contain it apply too.
 */
export function projectSettingsOf({ projects }: Pick<ClusterState, 'projects'>, project: string): ProjectSettings {
  return projects.get(project) ?? DEFAULT_PROJECT;
}

/** Returns whether the job has a live attempt, which is one that is assigned to a runner or running. */
export function isLive(job: Job): job is LiveJob {
  return job.state === 'assigned' || job.state === 'running';
}
