import type { PlatformView } from '../../../../src/api/views/runner-view.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import type { Device } from '../../../../src/resources/devices.ts';
import { testPoolOf } from './lay-out.ts';
import type { Devices, Slot, Workspace } from './workspace.ts';

interface Dependencies {
  /** Asks for the capacity of the cluster for the workers of this run. */
  readonly measure: (signal: AbortSignal) => Promise<readonly PlatformView[]>;
  /** Returns the slots that the run lacks for this many devices. */
  readonly growTo: (workers: number) => readonly Slot[];
}

interface Options extends Pick<Devices, 'patienceMs'> {
  readonly checkMs: number;
  readonly poolBy: readonly string[];
  readonly usesSerial?: ((serial: string | undefined) => boolean) | undefined;
}

/**
 * Returns the type of a device, which is its version of Android and its model. Tests may ask for certain versions, or
 * for a model that is no emulator.
 */
export function deviceTypeOf(labels: Device['labels']): string {
  return testPoolOf(labels, ['os-version', 'device-model']);
}

/** What a run knows about the devices of its cluster. */
export class SharedDevices implements Devices {
  readonly patienceMs: number;
  readonly #dependencies: Dependencies;
  readonly #options: Options;
  #platforms: readonly PlatformView[] = [];
  #seenPools: ReadonlySet<string> = new Set();
  /** The devices of the last check that found any. */
  #devices: readonly Device['labels'][] = [];
  #pauseMs = 0;
  /**
   * The machines on which each device was rejected, by `nameOf` the device. Emulators have the same serials everywhere.
   */
  readonly #rejected = new Map<string, ReadonlySet<string>>();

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
    await sleep(this.#pauseMs, { signal });
    this.#pauseMs = this.#options.checkMs;
    this.#platforms = await this.#dependencies.measure(signal).catch((error: unknown) => {
      // The error is ignored, because the workers report it if the cluster is gone or has no device left.
      if (isClientError(error)) return [];
      throw error;
    });
    if (this.#platforms.length > 0) this.#devices = this.#platforms.flatMap(({ devices = [] }) => devices);
    this.#seenPools = this.#seenPools.union(this.#byPool());
    // Each test pool whose devices have all left gets an extra slot, so that a worker stays queued for that pool even
    // if devices of other pools have replaced them.
    const missing = this.#seenPools.size - this.pools.length;
    return this.#dependencies.growTo(this.#platforms.reduce((sum, { jobs }) => sum + jobs, missing));
  }

  accepts(workspace: Workspace): boolean {
    const { serial, machine } = workspace;
    return this.#options.usesSerial?.(serial) !== false && !this.#rejected.get(nameOf(workspace))?.has(machine);
  }

  reject(workspace: Workspace): void {
    const name = nameOf(workspace);
    this.#rejected.set(name, new Set(this.#rejected.get(name)).add(workspace.machine));
  }

  areAllRejected(pool: string): boolean {
    return this.#byPool().has(pool) && this.#acceptedIn(pool).length === 0;
  }

  typesIn(pool: string, slots: number): readonly string[] {
    return slots < this.#devices.length ? [] : this.#acceptedIn(pool).map(deviceTypeOf);
  }

  #byPool(): ReadonlyMap<string, readonly Device['labels'][]> {
    const { poolBy, usesSerial } = this.#options;
    const suitable = this.#devices.filter(
      (labels) => poolBy.every((label) => label in labels) && usesSerial?.(labels['serial']) !== false,
    );
    return Map.groupBy(suitable, (labels) => testPoolOf(labels, poolBy));
  }

  #acceptedIn(pool: string): readonly Device['labels'][] {
    const alike = Map.groupBy(this.#byPool().get(pool) ?? [], (labels) =>
      nameOf({ serial: labels['serial'], deviceType: deviceTypeOf(labels) }),
    );
    return [...alike].flatMap(([name, devices]) => devices.slice(this.#rejected.get(name)?.size));
  }
}

function nameOf({ serial, deviceType }: Pick<Workspace, 'serial' | 'deviceType'>): string {
  return `${serial} ${deviceType}`;
}
