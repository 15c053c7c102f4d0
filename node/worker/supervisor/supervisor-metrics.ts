import { Counter, Gauge, Histogram } from 'prom-client';
import type { Registry } from 'prom-client';
import type { AttemptEvent } from '../../runner/index.ts';
import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';

export interface SupervisorMetrics {
  startRequested(key: AttemptKey): void;
  observe(event: AttemptEvent): void;
  forget(key: AttemptKey): void;
  lostRunner(): void;
}

/** Creates the metrics of a supervisor, which count repeated events once. */
export function createSupervisorMetrics(registry: Registry | null): SupervisorMetrics {
  const registers = registry === null ? [] : [registry];
  const requestedAt = new Map<string, number>();
  const running = new Set<string>();
  const ended = new Set<string>();
  const attempts: Gauge = new Gauge({
    name: 'quorate_runner_attempts',
    help: 'Attempts running on this machine.',
    registers,
    collect(): void {
      attempts.set(running.size);
    },
  });
  const starts = new Counter({ name: 'quorate_runner_starts_total', help: 'Attempts that were started.', registers });
  const latency = new Histogram({
    name: 'quorate_runner_start_seconds',
    help: 'Time from the request to start an attempt until the runner reports the start.',
    buckets: [0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5],
    registers,
  });
  const outcomes = new Counter({
    name: 'quorate_runner_outcomes_total',
    help: 'Attempts that ended.',
    labelNames: ['outcome'],
    registers,
  });
  const losses = new Counter({ name: 'quorate_runner_losses_total', help: 'Runner processes that died.', registers });

  return {
    startRequested(key) {
      const name = attemptName(key);
      if (!running.has(name) && !ended.has(name) && !requestedAt.has(name)) requestedAt.set(name, performance.now());
    },
    observe(event) {
      const name = attemptName(event);
      const since = requestedAt.get(name);
      requestedAt.delete(name);
      const isNew = !running.has(name) && !ended.has(name);
      if (isNew && (event.kind === 'started' || event.startedAt !== null)) {
        starts.inc();
        if (since !== undefined) latency.observe((performance.now() - since) / 1000);
      }
      if (event.kind === 'started') {
        if (isNew) running.add(name);
        return;
      }
      running.delete(name);
      if (!ended.has(name)) outcomes.inc({ outcome: event.end.outcome });
      ended.add(name);
    },
    forget(key) {
      ended.delete(attemptName(key));
    },
    lostRunner() {
      losses.inc();
      running.clear();
      requestedAt.clear();
    },
  };
}
