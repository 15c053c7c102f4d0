import { Counter, Histogram, type Registry } from 'prom-client';
import { isFinal } from '../../../../src/jobs/job.ts';
import { type ChangeEvent, type ClusterState, countsByState } from '../../../../src/state/index.ts';
import { queuedByQueue } from '../../../../src/state/member.ts';
import { collectedMetrics } from '../../observability/collected-metrics.ts';
import { UseMetrics } from './use-metrics.ts';

const LATENCY_BUCKETS = [0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.3, 1, 3, 10, 60, 600];

/**
 * The maximum number of queues with a time series of their own. Clients choose the names of queues, so the label's
 * cardinality would otherwise be unbounded.
 */
export const QUEUE_SERIES = 1000;

/**
 * The metrics of the queue, from the state of this node. Durations are measured between the leader's times of log
 * entries.
 */
export class JobMetrics {
  readonly #finished: Counter<'state'>;
  readonly #queueSeconds: Histogram;
  readonly #totalSeconds: Histogram;
  readonly #use: UseMetrics;

  constructor(registry: Registry, state: () => ClusterState) {
    const registers = [registry];
    this.#use = new UseMetrics(registry, state);
    const { gaugeBy } = collectedMetrics(registry);
    gaugeBy('state', 'quorate_jobs', 'Jobs that are not final, by state.', () =>
      Object.entries(countsByState(state())),
    );
    gaugeBy(
      'queue',
      'quorate_queue_length',
      `Jobs waiting for a runner, by queue. Above ${QUEUE_SERIES} queues, small ones without settings are summed under "".`,
      () => queueLengths(state()),
    );
    gaugeBy('state', 'quorate_workers', 'Workers that the cluster knows, by state.', () => workerCounts(state()));
    this.#finished = new Counter({
      name: 'quorate_jobs_finished_total',
      help: 'Jobs that became final, by state, since this node started.',
      labelNames: ['state'],
      registers,
    });
    this.#queueSeconds = new Histogram({
      name: 'quorate_job_queue_seconds',
      help: 'Time from submission to the assignment of the first attempt.',
      buckets: LATENCY_BUCKETS,
      registers,
    });
    this.#totalSeconds = new Histogram({
      name: 'quorate_job_total_seconds',
      help: 'Time from submission to the final state.',
      buckets: LATENCY_BUCKETS,
      registers,
    });
  }

  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind !== 'job') continue;
      const { job, before } = event;
      this.#use.changed(event);
      if (job.state === 'assigned' && job.past.length === 0 && before !== 'assigned') {
        this.#queueSeconds.observe((job.current.assignedAt - job.submittedAt) / 1000);
      }
      if (isFinal(job)) {
        this.#finished.inc({ state: job.state });
        this.#totalSeconds.observe((job.finalAt - job.submittedAt) / 1000);
      }
    }
  }
}

function workerCounts({ runners }: ClusterState): readonly (readonly [string, number])[] {
  const counts = { ready: 0, draining: 0, lost: 0 };
  for (const { worker, state } of runners.values()) if (worker !== undefined) counts[state] += 1;
  return Object.entries(counts);
}

/**
 * Returns the queue lengths to report. The empty name, which no queue has, stands for all queues that have no series of
 * their own.
 */
function queueLengths(state: ClusterState): ReadonlyMap<string, number> {
  const lengths = [...queuedByQueue(state)].map(([name, { size }]) => ({ name, size, isSet: state.queues.has(name) }));
  if (lengths.length > QUEUE_SERIES) {
    lengths.sort((a, b) => Number(b.isSet) - Number(a.isSet) || b.size - a.size || (a.name < b.name ? -1 : 1));
    const others = lengths.splice(QUEUE_SERIES);
    lengths.push({ name: '', size: others.reduce((sum, { size }) => sum + size, 0), isSet: false });
  }
  return new Map(lengths.map(({ name, size }) => [name, size]));
}
