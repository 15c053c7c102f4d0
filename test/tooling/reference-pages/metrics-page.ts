import { pino } from 'pino';
import { Gate } from '../../../node/platform/libp2p/gate.ts';
import { NETWORK_LIMITS } from '../../../node/platform/libp2p/limits.ts';
import { RpcMetrics } from '../../../node/platform/libp2p/rpc-channel.ts';
import { TrafficMeter } from '../../../node/platform/libp2p/traffic.ts';
import { registerBlobMetrics } from '../../../node/server/blobs/blob-metrics.ts';
import { registerBucketMetrics } from '../../../node/server/blobs/bucket-metrics.ts';
import { createHttpMetrics } from '../../../node/server/http/requests/http-metrics.ts';
import { createComparisonCounter } from '../../../node/server/leader/state-comparer.ts';
import { registerLogMetrics } from '../../../node/server/logs/log-archiver.ts';
import { createRegistry, registerNodeMetrics } from '../../../node/server/observability/registry.ts';
import { LinkMetrics } from '../../../node/server/p2p/peer-link.ts';
import { registerReplicaMetrics } from '../../../node/server/replica/metrics.ts';
import type { Replica } from '../../../node/server/replica/replica.ts';
import { createReuseCounter } from '../../../node/server/reuse/open-look-ups.ts';
import { QuorumWatch } from '../../../node/server/service/cluster/quorum-watch.ts';
import { registerStateMetrics } from '../../../node/server/service/cluster/state-metrics.ts';
import { JobMetrics } from '../../../node/server/service/jobs/job-metrics.ts';
import { registerLimitMetrics } from '../../../node/server/service/storage/limit-metrics.ts';
import type { LogStore } from '../../../node/server/storage/ports.ts';
import { createSpanCounter } from '../../../node/server/traces/span-queue.ts';
import { GatewayMetrics } from '../../../node/server/workers/gateway-metrics.ts';
import { createSupervisorMetrics } from '../../../node/worker/supervisor/supervisor-metrics.ts';
import { openedLayers } from '../../node/server/http/opened-layers.ts';
import { testMember } from '../../support/test-member.ts';
import { markdownTable } from './markdown-table.ts';

interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames: readonly string[];
}

export function metricsPage(): string {
  const rows = registeredMetrics().map(({ name, type, labelNames, help }) => {
    const labels = labelNames.length === 0 ? '' : `{${labelNames.join(',')}}`;
    return [`\`${name}${labels}\``, type, help];
  });
  return `# Metrics

\`GET /metrics\` of a node returns its metrics in the text format of Prometheus. It needs a token with the scope \`metrics:read\`. [Monitoring](../operations/monitoring.md) has alert rules and a dashboard.

${markdownTable(['metric and labels', 'type', 'description'], rows)}

The metrics \`process_*\` and \`nodejs_*\` are the standard ones of the Prometheus client for Node.
`;
}

/** The metrics of Quorate, as a node registers them, by name. */
export function registeredMetrics(): readonly Metric[] {
  const { registry, stop } = createRegistry();
  stop();
  const logger = pino({ level: 'silent' });
  const log: Pick<LogStore, 'onSync'> = { onSync: () => {} };
  new Gate({ logger, registry }, NETWORK_LIMITS);
  new RpcMetrics(registry);
  new TrafficMeter(registry);
  new LinkMetrics(registry, notCollected);
  new JobMetrics(registry, notCollected);
  new GatewayMetrics({ logger, registry }, notCollected);
  new QuorumWatch(testMember({ logger, registry }), notCollected, notCollected);
  createComparisonCounter(registry);
  createSpanCounter(registry);
  createReuseCounter(registry);
  registerReplicaMetrics(registry, {} as Replica, log as LogStore);
  registerBlobMetrics(registry, { figures: notCollected });
  registerBucketMetrics(registry, notCollected);
  registerLogMetrics(registry, []);
  registerStateMetrics(registry, notCollected);
  registerLimitMetrics(registry, notCollected);
  openedLayers({ registry });
  registerNodeMetrics(registry, { warnings: { list: notCollected }, room: notCollected });
  createSupervisorMetrics(registry);
  createHttpMetrics(registry, {
    requestsInFlight: notCollected,
    logFollowers: notCollected,
    eventFollowers: notCollected,
  });
  const metrics = registry.getMetricsAsArray() as unknown as readonly Metric[];
  return metrics.filter(({ name }) => name.startsWith('quorate_')).toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function notCollected(): never {
  throw new Error('the page needs the names of the metrics, not their values');
}
