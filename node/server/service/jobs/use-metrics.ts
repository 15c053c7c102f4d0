import { Histogram, type Registry } from 'prom-client';
import { laneLoads } from '../../../../src/api/views/load-view.ts';
import { OTHER_PROJECTS, type UsageAmounts } from '../../../../src/projects/usage.ts';
import type { Resources } from '../../../../src/resources/resources.ts';
import { type ChangeEvent, type ClusterState, isLive } from '../../../../src/state/index.ts';
import { collectedMetrics, type MetricSample } from '../../observability/collected-metrics.ts';

const WAIT_BUCKETS = [0.1, 1, 5, 15, 60, 180, 600, 1800, 7200];

/**
 * The maximum number of projects, and of pools, with time series of their own. Clients choose these names, so the
 * cardinality of the labels would otherwise be unbounded.
 */
export const NAMED_SERIES = 500;
/** The label that all further projects or pools share. No project or pool has this name. */
export const OTHERS_LABEL = '(others)';

const RESOURCES = [
  {
    used: 'quorate_project_used_cpus',
    offered: 'quorate_capacity_cpus',
    what: 'Processors',
    of: ({ cpuMilli }: Resources) => cpuMilli / 1000,
  },
  {
    used: 'quorate_project_used_memory_bytes',
    offered: 'quorate_capacity_memory_bytes',
    what: 'Memory',
    of: ({ memoryBytes }: Resources) => memoryBytes,
  },
  {
    used: 'quorate_project_used_gpus',
    offered: 'quorate_capacity_gpus',
    what: 'GPUs',
    of: ({ gpu }: Resources) => gpu,
  },
] as const;

const USAGE_COUNTERS = [
  {
    name: 'quorate_project_requested_cpu_seconds_total',
    help: 'Processors that the ended attempts of a project have requested, times their run time.',
    field: 'requestedCpuSeconds',
  },
  {
    name: 'quorate_project_used_cpu_seconds_total',
    help: 'Processor time that the ended attempts of a project have used.',
    field: 'usedCpuSeconds',
  },
  {
    name: 'quorate_project_requested_memory_byte_seconds_total',
    help: 'Memory that the ended attempts of a project have requested, times their run time.',
    field: 'requestedMemoryByteSeconds',
  },
  {
    name: 'quorate_project_peak_memory_byte_seconds_total',
    help: 'Peak memory of the ended attempts of a project, times their run time.',
    field: 'peakMemoryByteSeconds',
  },
] as const;

/**
 * The metrics of resource use and waiting time, by project and by pool. A project does not include its subprojects, so
 * the series can be summed. All members report the same values.
 */
export class UseMetrics {
  readonly #state: () => ClusterState;
  readonly #projectLabel = boundedLabel();
  readonly #poolLabel = boundedLabel();
  readonly #projectWait: Histogram<'project'>;
  readonly #poolWait: Histogram<'pool'>;

  constructor(registry: Registry, state: () => ClusterState) {
    this.#state = state;
    const registers = [registry];
    const { gauges, gaugeBy, counters } = collectedMetrics(registry);
    gauges('quorate_project_jobs', ['project', 'state'], 'Jobs that are queued or running, by project.', () =>
      this.#jobs(),
    );
    gaugeBy(
      'project',
      'quorate_project_queued_seconds',
      'The longest wait so far among the jobs of a project that are next in their queues.',
      () => this.#longestWaits(Date.now()),
    );
    for (const { used, offered, what, of } of RESOURCES) {
      gauges(used, ['project'], `${what} that the running jobs of a project have requested.`, () => this.#used(of));
      gauges(offered, ['pool'], `${what} of the ready runners, by pool; those of members have "".`, () =>
        this.#offered(of),
      );
    }
    for (const { name, help, field } of USAGE_COUNTERS) counters(name, ['project'], help, () => this.#usage(field));
    this.#projectWait = new Histogram({
      name: 'quorate_project_wait_seconds',
      help: 'Time from queueing until an attempt gets room at a runner, by project.',
      labelNames: ['project'],
      buckets: WAIT_BUCKETS,
      registers,
    });
    this.#poolWait = new Histogram({
      name: 'quorate_pool_wait_seconds',
      help: 'Time from queueing until an attempt gets room at a worker, by pool.',
      labelNames: ['pool'],
      buckets: WAIT_BUCKETS,
      registers,
    });
  }

  changed({ job, waitedMs }: Extract<ChangeEvent, { readonly kind: 'job' }>): void {
    if (waitedMs === undefined || !isLive(job)) return;
    const seconds = Math.max(0, waitedMs) / 1000;
    this.#projectWait.observe({ project: this.#projectLabel(job.plan.project) }, seconds);
    const pool = this.#state().runners.get(job.current.runner)?.worker?.pool;
    if (pool !== undefined) this.#poolWait.observe({ pool: this.#poolLabel(pool) }, seconds);
  }

  *#jobs(): Generator<MetricSample> {
    for (const { project, queued, running } of laneLoads(this.#state())) {
      yield [[this.#projectLabel(project), 'queued'], queued];
      yield [[this.#projectLabel(project), 'running'], running];
    }
  }

  #longestWaits(now: number): ReadonlyMap<string, number> {
    const waits = new Map<string, number>();
    for (const { lanes } of this.#state().queue.queues.values()) {
      for (const lane of lanes.values()) {
        const label = this.#projectLabel(lane.project);
        const queuedAt = lane.first()?.job.queuedAt ?? now;
        waits.set(label, Math.max(waits.get(label) ?? 0, (now - queuedAt) / 1000));
      }
    }
    return waits;
  }

  *#used(of: (resources: Resources) => number): Generator<MetricSample> {
    for (const { projects } of this.#state().use.queues.values()) {
      for (const [project, { use }] of projects) yield [[this.#projectLabel(project)], of(use.taken)];
    }
  }

  /** Each record has its own series, so that all members divide the usage alike. `projectUsageRecords` bounds them. */
  *#usage(field: keyof UsageAmounts): Generator<MetricSample> {
    for (const [project, { total }] of this.#state().projectUsage)
      yield [[project === OTHER_PROJECTS ? OTHERS_LABEL : project], total[field]];
  }

  /**
   * Yields the capacity of each pool. It is summed here, because a sample for each of thousands of runners would take
   * milliseconds.
   */
  *#offered(of: (resources: Resources) => number): Generator<MetricSample> {
    const totals = new Map([['', 0]]);
    for (const { record } of this.#state().allocationList) {
      const pool = record.worker?.pool ?? '';
      if (record.state === 'ready') totals.set(pool, (totals.get(pool) ?? 0) + of(record.total));
    }
    for (const [pool, total] of totals) yield [[pool === '' ? '' : this.#poolLabel(pool)], total];
  }
}

/**
 * Returns a function that maps a name to its label. The first names that this process meets keep their own series, and
 * the rest share `OTHERS_LABEL`.
 */
function boundedLabel(): (name: string) => string {
  const named = new Set<string>();
  return (name) => {
    if (named.size < NAMED_SERIES) named.add(name);
    return named.has(name) ? name : OTHERS_LABEL;
  };
}
