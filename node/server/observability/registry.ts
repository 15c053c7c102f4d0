import { type ELDHistogram, type EventLoopMonitorOptions, monitorEventLoopDelay } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import type { DiskRoom } from '../../platform/fs/disk-room.ts';
import { NODE_WARNING_CODES, type NodeWarnings } from '../../platform/node-warnings.ts';
import { VERSION } from '../../platform/version.ts';
import { collectedMetrics } from './collected-metrics.ts';

/**
 * The interval for prom-client's event loop timer, which in effect disables it. By default, that timer would wake an
 * idle node 100 times a second.
 */
const LIBRARY_TIMER_MS = 2 ** 31 - 1;
/** An idle event loop delays nothing, so the delay is sampled once per iteration instead of by a timer. */
const EACH_TURN: EventLoopMonitorOptions & { readonly samplePerIteration: boolean } = { samplePerIteration: true };
const NANOSECONDS = 1e9;

/** The metrics of the library that its own timer would have measured. */
const LIBRARY_DELAYS: Readonly<Record<string, (delay: ELDHistogram) => number>> = {
  min: ({ count, min }) => (count === 0 ? 0 : min),
  max: ({ max }) => max,
  mean: ({ count, mean }) => (count === 0 ? 0 : mean),
  stddev: ({ count, stddev }) => (count === 0 ? 0 : stddev),
  p50: (delay) => delay.percentile(50),
  p90: (delay) => delay.percentile(90),
  p99: (delay) => delay.percentile(99),
};

/** The library names the sums of these gauges like counters. */
const MISNAMED_TOTALS = ['nodejs_active_resources', 'nodejs_active_handles', 'nodejs_active_requests'];

export interface NodeMetricsDependencies {
  readonly warnings: Pick<NodeWarnings, 'list'>;
  /**
   * Returns the space on the file system of the data folder.
   * @throws a system error
   */
  readonly room: () => DiskRoom;
}

/** Creates the registry of the node's metrics, in which each part declares its own. */
export function createRegistry(): { readonly registry: Registry; stop(): void } {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LIBRARY_TIMER_MS });
  for (const name of MISNAMED_TOTALS) {
    const total = registry.getSingleMetric(`${name}_total`);
    if (total === undefined) continue;
    const read = async (): Promise<number> => (await total.get()).values[0]?.value ?? 0;
    replaceGauge(registry, `${name}_total`, read, `Deprecated: use the sum of ${name}.`);
  }
  const delay = monitorEventLoopDelay(EACH_TURN);
  delay.enable();
  for (const [name, valueOf] of Object.entries(LIBRARY_DELAYS)) {
    replaceGauge(registry, `nodejs_eventloop_lag_${name}_seconds`, () => valueOf(delay) / NANOSECONDS);
  }
  collectedMetrics(registry).gauge(
    'quorate_event_loop_delay_max_seconds',
    'The longest delay of the main thread since the last scrape; consensus runs on it.',
    () => delay.max / NANOSECONDS,
  );
  new Gauge({
    name: 'quorate_event_loop_delay_seconds',
    help: 'Deprecated: use quorate_event_loop_delay_max_seconds, or nodejs_eventloop_lag_p50_seconds and its like.',
    labelNames: ['quantile'],
    registers: [registry],
    collect() {
      for (const quantile of [50, 99, 100]) {
        this.set({ quantile: String(quantile / 100) }, delay.percentile(quantile) / NANOSECONDS);
      }
      // This gauge is the last that reads the histogram in a scrape, so it resets it.
      delay.reset();
    },
  });
  return { registry, stop: () => delay.disable() };
}

function replaceGauge(
  registry: Registry,
  name: string,
  read: () => number | Promise<number>,
  help = registry.getMetricsAsArray().find((metric) => metric.name === name)?.help ?? name,
): void {
  registry.removeSingleMetric(name);
  collectedMetrics(registry).gauge(name, help, read);
}

/** Registers the metrics of this node's program and machine. */
export function registerNodeMetrics(
  registry: Registry,
  { warnings, room }: NodeMetricsDependencies,
): { readonly certificateExpiry: Gauge<'listener'> } {
  const { gauge, gaugeBy } = collectedMetrics(registry);
  gaugeBy('version', 'quorate_build_info', 'Always 1, with the version of this node.', () => [[VERSION, 1]]);
  gaugeBy('code', 'quorate_node_warnings', 'Warnings that this node is weaker than configured, by code.', () => {
    const current = warnings.list();
    return NODE_WARNING_CODES.map((code) => [code, current.filter((warning) => warning.code === code).length]);
  });
  const disk = (figure: keyof DiskRoom) => (): number => {
    try {
      return room()[figure];
    } catch {
      // The other metrics matter most when the disk fails.
      return Number.NaN;
    }
  };
  gauge('quorate_disk_free_bytes', 'Free space on the file system of the data folder.', disk('free'));
  gauge('quorate_disk_size_bytes', 'Size of the file system of the data folder.', disk('total'));
  const certificateExpiry = new Gauge({
    name: 'quorate_certificate_expiry_timestamp_seconds',
    help: 'When the certificate in use, or an intermediate one, expires; for each listener with TLS.',
    labelNames: ['listener'],
    registers: [registry],
  });
  return { certificateExpiry };
}
