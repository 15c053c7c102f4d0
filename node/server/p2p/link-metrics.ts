import { Counter, type Registry } from 'prom-client';
import { collectedMetrics } from '../observability/collected-metrics.ts';
import type { NetworkStats } from './network.ts';

/** Metrics of the connected members and of connection changes. */
export class LinkMetrics {
  readonly #changes: Counter<'state'> | null;

  constructor(registry: Registry | undefined, stats: () => NetworkStats) {
    this.#changes = null;
    if (registry === undefined) return;
    const { gauge } = collectedMetrics(registry);
    gauge('quorate_p2p_members', 'Other members that this node keeps a connection to.', () => stats().members);
    gauge('quorate_p2p_connected_members', 'Other members that respond.', () => stats().connected);
    this.#changes = new Counter({
      name: 'quorate_p2p_connectivity_changes_total',
      help: 'Connections to members that came up or went down; more ups than members indicate reconnects.',
      labelNames: ['state'],
      registers: [registry],
    });
  }

  changed(state: 'up' | 'down'): void {
    this.#changes?.inc({ state });
  }
}
