import type { TestCluster } from '../../support/nodes/cluster.ts';
import { longestDelayMs } from './event-loop-delay.ts';
import { Figures } from './figures.ts';

/** Figures by row of a table, with what the nodes went through while they were measured. */
export class WatchedFigures {
  readonly #rows = new Map<string, Figures>();

  record(row: string, values: Readonly<Record<string, number>>): void {
    const figures = this.#rows.get(row) ?? new Figures();
    this.#rows.set(row, figures);
    for (const [name, value] of Object.entries(values)) figures.record(name, value);
  }

  /** Records the figures that the work returns, the longest event-loop delay of all nodes as `delay`, and changes of leader as `terms`. */
  async watch(cluster: TestCluster, row: string, work: () => Promise<Readonly<Record<string, number>>>): Promise<void> {
    const term = await termOf(cluster);
    await longestOf(cluster);
    const values = await work();
    this.record(row, { ...values, delay: await longestOf(cluster), terms: (await termOf(cluster)) - term });
  }

  /** @param toCells of the figures of one row, behind its name */
  rows(toCells: (figures: Figures) => readonly string[]): readonly (readonly string[])[] {
    return [...this.#rows].map(([row, figures]) => [row, ...toCells(figures)]);
  }
}

async function longestOf({ nodes }: TestCluster): Promise<number> {
  return Math.max(...(await Promise.all(nodes.map(({ api }) => longestDelayMs(api)))));
}

async function termOf(cluster: TestCluster): Promise<number> {
  return (await (await cluster.leader()).api.cluster()).term;
}
