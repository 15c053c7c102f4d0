import { abortable, ConditionVariable } from '../../../../src/async/wait.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Worker } from '../../../../src/testing/scheduler.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { type Devices, type Slot, WorkerLost, type Workspace } from '../workers/workspace.ts';
import type { Crew } from './crew.ts';
import type { RunningBatches } from './running-batches.ts';
import type { SlotPolicy, SlotTurn } from './slot-policy.ts';
import type { Steps } from './steps.ts';
import type { TestList } from './test-list.ts';

/** A turn on a device lasts at least this many times as long as its setup, since each turn installs the app again. */
const SETUPS_PER_TURN = 5;

interface Dependencies {
  readonly devices: Devices;
  readonly crew: Crew;
  readonly list: TestList;
  readonly batches: RunningBatches;
  readonly steps: Steps;
  readonly now: () => number;
  readonly onEvent: TestRunListener;
  readonly onLoss: (loss: WorkerLost, worker: Worker) => void;
}

/** Adds a slot for each device that appears, and lets workers release their devices when other runs wait for them. */
export class DeviceTurns implements SlotPolicy {
  readonly #dependencies: Dependencies;
  /** The test pools of the run. A device that appears later may add one. */
  readonly #pools: Set<string>;
  /** The workers that currently hold a device. */
  readonly #held = new Set<Workspace>();
  readonly #devicesChecked = new ConditionVariable();

  constructor(dependencies: Dependencies, pools: readonly string[]) {
    this.#dependencies = dependencies;
    this.#pools = new Set(pools);
  }

  /**
   * Calls `onSlot` with a slot for each device that appears. Ends the run once no work is left, so that the run does
   * not wait for workers that are still queued.
   */
  async findSlots(onSlot: (slot: Slot) => void): Promise<void> {
    const { devices, crew, batches } = this.#dependencies;
    try {
      do {
        (await devices.nextCheck(crew.signal)).forEach(onSlot);
        this.#addPools(devices.pools);
        this.#reportMissingDevices();
        this.#devicesChecked.notify();
        crew.notify();
      } while (crew.isListing() || batches.size > 0 || !this.#pools.values().every((pool) => this.#isDone(pool)));
    } catch (error) {
      if (!crew.signal.aborted) throw error;
    } finally {
      crew.end();
    }
  }

  /** Gives the scheduler the pools, and the types of devices in each. */
  update(): void {
    const { devices, crew, list } = this.#dependencies;
    const { scheduler } = list;
    if (scheduler === null) return;
    for (const pool of this.#pools) {
      const held = [...this.#held].filter((one) => one.pool === pool && devices.accepts(one));
      const types = held.flatMap(({ deviceType }) => deviceType ?? []);
      scheduler.addPool(pool);
      scheduler.setDeviceTypes(pool, [...types, ...devices.typesIn(pool, crew.size)]);
    }
  }

  beginTurn(workspace: Workspace, worker: Worker): SlotTurn {
    const { devices, now } = this.#dependencies;
    let endMs = Infinity;
    this.#held.add(workspace);
    return {
      setUp: async () => {
        const setupMs = await this.#setUp(workspace, worker);
        if (setupMs === null) return false;
        endMs = now() + Math.max(LIMITS.testDeviceTurnMs, SETUPS_PER_TURN * setupMs);
        return true;
      },
      isOver: (scheduler) => devices.areContended && now() >= endMs && scheduler.open() > 0,
      isSpare: () => devices.areContended,
      [Symbol.dispose]: () => void this.#held.delete(workspace),
    };
  }

  /**
   * Waits until a slot that has released its device may ask for one again. Other runs get the time between two checks
   * to take the device. All such slots then queue together, because one alone might get the same useless device each
   * time.
   * @returns false if the run has not got a useful device for too long
   */
  async awaitNextTurn(): Promise<boolean> {
    const { devices, crew, batches, now } = this.#dependencies;
    for (let checks = 0; checks < 2 || !this.#pools.values().some((pool) => this.#needsWorker(pool)); checks += 1)
      await abortable(this.#devicesChecked.next(), crew.signal);
    return batches.size > 0 || now() - batches.lastEndMs < devices.patienceMs;
  }

  /**
   * Sets up a worker once its device is needed. A device that is of no use stays reserved until other runs want it, so
   * that the remaining slots get other devices.
   * @returns how long the setup has taken, or null if the worker should release its device
   */
  async #setUp(workspace: Workspace, worker: Worker): Promise<number | null> {
    const { devices, crew, steps, now, onLoss } = this.#dependencies;
    if (devices.accepts(workspace)) this.#addPools([worker.pool]);
    crew.notify();
    while (!(devices.accepts(workspace) && this.#needsWorker(worker.pool))) {
      if (devices.areContended || crew.signal.aborted) return null;
      const changed = crew.nextChange();
      crew.noteIdle(worker);
      await changed;
    }
    const began = now();
    try {
      await steps.setUp(workspace, crew.signal);
      return now() - began;
    } catch (error) {
      if (!(error instanceof WorkerLost && error.next === 'giveUp' && workspace.serial)) throw error;
      // The device is rejected and the slot is kept. Otherwise one slot after another would get this broken device and
      // give up, until no slot is left for the devices that work.
      devices.reject(workspace);
      onLoss(error, worker);
      return await this.#setUp(workspace, worker);
    }
  }

  #addPools(pools: readonly string[]): void {
    if (this.#dependencies.crew.signal.aborted) return;
    for (const pool of pools) this.#pools.add(pool);
  }

  #reportMissingDevices(): void {
    const { devices, onEvent } = this.#dependencies;
    // Without any device, no notice is needed, because the cluster already explains why the workers wait.
    if (devices.pools.length === 0) return;
    for (const pool of this.#pools.difference(new Set(devices.pools)))
      if (this.#needsWorker(pool)) onEvent({ kind: 'notice', text: `waiting for a device of the pool ${pool}` });
  }

  #needsWorker(pool: string): boolean {
    const { crew, list } = this.#dependencies;
    if (crew.signal.aborted) return false;
    return list.scheduler === null || list.scheduler.hasQueued(pool) || list.scheduler.needsCheck();
  }

  #isDone(pool: string): boolean {
    const { devices, list } = this.#dependencies;
    return devices.areAllRejected(pool) || (list.scheduler?.open(pool) === 0 && !list.scheduler.needsCheck());
  }
}
