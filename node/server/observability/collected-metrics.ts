import { Counter, Gauge, type Registry } from 'prom-client';

type Read = () => number | Promise<number>;

/** The values of the labels, and that of the metric. Samples with equal labels are added. */
export type MetricSample = readonly [readonly string[], number];

/** Registers metrics whose values are read at each scrape. */
export function collectedMetrics(registry: Registry) {
  const registers = [registry];
  const labelled =
    (kind: typeof Gauge | typeof Counter) =>
    (name: string, labelNames: readonly string[], help: string, read: () => Iterable<MetricSample>): void => {
      const collect = (): void => {
        metric.reset();
        for (const [values, value] of read()) metric.labels(...values).inc(value);
      };
      const metric = new kind({ name, help, labelNames, registers, collect });
    };
  return {
    gauges: labelled(Gauge),
    counters: labelled(Counter),
    gauge(name: string, help: string, read: Read): void {
      new Gauge({
        name,
        help,
        registers,
        async collect() {
          this.set(await read());
        },
      });
    },
    counter(name: string, help: string, read: Read): void {
      new Counter({
        name,
        help,
        registers,
        async collect() {
          const total = await read();
          this.reset();
          this.inc(total);
        },
      });
    },
    /** @param read returns the value for each value of the label */
    gaugeBy(label: string, name: string, help: string, read: () => Iterable<readonly [string, number]>): void {
      new Gauge({
        name,
        help,
        labelNames: [label],
        registers,
        collect() {
          this.reset();
          for (const [key, value] of read()) this.set({ [label]: key }, value);
        },
      });
    },
  };
}

/**
 * Returns a function that calls `compute` once per scrape. The metrics of one scrape are collected in one task, so they
 * can share a result.
 */
export function oncePerScrape<Value extends object>(compute: () => Value): () => Value {
  let value: Value | null = null;
  return () => {
    if (value === null) queueMicrotask(() => (value = null));
    return (value ??= compute());
  };
}
