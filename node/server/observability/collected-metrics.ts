import { Counter, Gauge, type Registry } from 'prom-client';

type Read = () => number | Promise<number>;

/** Registers metrics whose values are read at each scrape. */
export function collectedMetrics(registry: Registry) {
  const registers = [registry];
  return {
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
