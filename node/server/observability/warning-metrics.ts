import type { Registry } from 'prom-client';
import { NODE_WARNING_CODES, type NodeWarnings } from '../../platform/node-warnings.ts';
import { collectedMetrics } from './collected-metrics.ts';

export function registerWarningMetrics(registry: Registry, warnings: Pick<NodeWarnings, 'list'>): void {
  const help = 'Warnings that this node is weaker than configured, by code.';
  collectedMetrics(registry).gaugeBy('code', 'quorate_node_warnings', help, () => {
    const current = warnings.list();
    return NODE_WARNING_CODES.map((code) => [code, current.filter((one) => one.code === code).length]);
  });
}
