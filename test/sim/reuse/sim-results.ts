import type { ResultName, ResultStore, ReuseContent } from '../../../node/blobs/index.ts';
import { Fault } from '../../../src/base/errors.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import type { NodeProcess } from '../node-process.ts';
import type { Simulation } from '../simulation.ts';
import type { Chance } from '../support/chance.ts';

/** A model of the table of results and of the outputs. It is slow, fails, and carries out writes late. */
export class SimResults {
  /** The outputs that exist. */
  readonly outputs = new Set<string>();
  readonly entries = new Map<string, Uint8Array>();
  readonly #simulation: Simulation;
  readonly #chance: Chance;

  constructor(simulation: Simulation, chance: Chance) {
    this.#simulation = simulation;
    this.#chance = chance;
  }

  storeAt(process: NodeProcess): ResultStore {
    return {
      get: async (name) => {
        await this.#travel(process);
        return this.entries.get(this.#keyOf(name)) ?? null;
      },
      put: async (name, bytes) => {
        const key = this.#keyOf(name);
        const write = (): void => void this.entries.set(key, bytes);
        if (this.#isFaulty()) {
          this.#simulation.loop.in(this.#chance.exponential(1000), null, write);
          throw new Fault('timedOut', 'the write has timed out');
        }
        await this.#travel(process);
        write();
      },
    };
  }

  contentAt(process: NodeProcess): Omit<ReuseContent, 'select'> {
    return {
      findFolder: async (root) => root,
      changedPaths: async () => [],
      keepResult: async ({ outputs }) => {
        await this.#travel(process);
        return outputs === null || this.outputs.has(formatName(outputs));
      },
    };
  }

  #keyOf({ project, key }: ResultName): string {
    return `${key} ${this.#simulation.invariants.reference.state.cacheDiscards.get(project)?.index}`;
  }

  async #travel(process: NodeProcess): Promise<void> {
    await new Promise<void>((resolve) => void process.after(this.#chance.exponential(20), resolve));
    if (this.#isFaulty()) throw new Fault('peerUnreachable', 'no member answers');
  }

  #isFaulty(): boolean {
    return this.#simulation.phase === 'storm' && this.#chance.happens(0.02);
  }
}
