import type { PlatformView } from '../../../src/api/views/runner-view.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import { poolOf } from './lay-out.ts';
import type { Devices, Slot, Workspace } from './workspace.ts';

interface Dependencies {
  /** The capacity of the cluster for the workers of this run. */
  readonly measure: (signal: AbortSignal) => Promise<readonly PlatformView[]>;
  /** @returns the slots that the run lacks for this many devices */
  readonly growTo: (workers: number) => readonly Slot[];
}

interface Options extends Pick<Devices, 'patienceMs'> {
  readonly checkMs: number;
  readonly poolBy: readonly string[];
  readonly usesSerial?: ((serial: string | undefined) => boolean) | undefined;
}

/** What a run knows about the devices of its cluster. */
export class SharedDevices implements Devices {
  readonly patienceMs: number;
  readonly #dependencies: Dependencies;
  readonly #options: Options;
  #platforms: readonly PlatformView[] = [];
  #seenPools: ReadonlySet<string> = new Set();
  /** The machines by serial, because emulators have the same serials everywhere. */
  readonly #rejected = new Map<string | undefined, ReadonlySet<string>>();

  constructor(dependencies: Dependencies, options: Options) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.patienceMs = options.patienceMs;
  }

  get areContended(): boolean {
    return this.#platforms.some(({ contended }) => contended);
  }

  get pools(): readonly string[] {
    return [...this.#byPool().keys()];
  }

  async nextCheck(signal: AbortSignal): Promise<readonly Slot[]> {
    await sleep(this.#options.checkMs, { signal });
    this.#platforms = await this.#dependencies.measure(signal).catch((error: unknown) => {
      // The workers report it if the cluster is gone or has no device left.
      if (isClientError(error)) return [];
      throw error;
    });
    this.#seenPools = this.#seenPools.union(this.#byPool());
    // A pool whose devices have left keeps a worker in the queue, even if others have replaced them.
    const missing = this.#seenPools.size - this.pools.length;
    return this.#dependencies.growTo(this.#platforms.reduce((sum, { jobs }) => sum + jobs, missing));
  }

  accepts({ machine, serial }: Workspace): boolean {
    return this.#options.usesSerial?.(serial) !== false && !this.#rejected.get(serial)?.has(machine);
  }

  reject({ machine, serial }: Workspace): void {
    this.#rejected.set(serial, new Set(this.#rejected.get(serial)).add(machine));
  }

  areAllRejected(pool: string): boolean {
    const present = this.#byPool().get(pool) ?? [];
    const bySerial = [...Map.groupBy(present, ({ serial }) => serial)];
    return (
      present.length > 0 && bySerial.every(([serial, { length }]) => length <= (this.#rejected.get(serial)?.size ?? 0))
    );
  }

  #byPool(): ReadonlyMap<string, NonNullable<PlatformView['devices']>> {
    const { poolBy, usesSerial } = this.#options;
    const suitable = this.#platforms
      .flatMap(({ devices = [] }) => devices)
      .filter((labels) => poolBy.every((label) => label in labels) && usesSerial?.(labels['serial']) !== false);
    return Map.groupBy(suitable, (labels) => poolOf(labels, poolBy));
  }
}
