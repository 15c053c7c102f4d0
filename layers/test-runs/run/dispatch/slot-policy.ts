import { abortable } from '../../../../src/async/wait.ts';
import type { Scheduler, Worker } from '../../../../src/testing/scheduler.ts';
import type { Site, Slot, Workspace } from '../workers/workspace.ts';
import type { Crew } from './crew.ts';
import type { Steps } from './steps.ts';

/** Decides which slots a run has, and how long a worker holds the resources of its slot. */
export interface SlotPolicy {
  /** Calls `onSlot` for each slot that is added during the run, and resolves when there will be no more. */
  findSlots(onSlot: (slot: Slot) => void): Promise<void>;
  /** Called after each change of the run. */
  update(): void;
  beginTurn(workspace: Workspace, worker: Worker): SlotTurn;
  /** Waits after a worker has ended its turn, and returns whether its slot should open another worker now. */
  awaitNextTurn(): Promise<boolean>;
}

/** The time for which one worker holds the resources of its slot. */
export interface SlotTurn extends Disposable {
  /**
   * Sets up the worker.
   * @returns false if the worker should end without running tests
   * @throws WorkerLost, StepFailed
   */
  setUp(): Promise<boolean>;
  /** Returns whether the worker should end after its latest batch. */
  isOver(scheduler: Scheduler): boolean;
  /** Returns whether the worker should end, now that it has nothing to do while other workers have open tests. */
  isSpare(scheduler: Scheduler): boolean;
}

interface Dependencies {
  readonly site: Site;
  readonly crew: Crew;
  readonly steps: Steps;
}

/** Returns the policy with which the site decides the slots, and each worker stays as long as the run may need it. */
export function fixedSlots({ site, crew, steps }: Dependencies): SlotPolicy {
  return {
    async findSlots(onSlot) {
      const added = (site.laterSlots ?? []).map(async (later) => {
        // The run may end before these slots are known, and then does without them.
        for (const slot of await abortable(later, crew.signal).catch(() => [])) onSlot(slot);
      });
      await Promise.all(added);
    },
    update: () => undefined,
    beginTurn: (workspace, worker) => ({
      async setUp() {
        await steps.setUp(workspace, crew.signal);
        return true;
      },
      isOver: () => false,
      // A worker may end only if the other idle workers of its machine suffice for all tests that may have to run
      // again. Those that seem broken do not count.
      isSpare(scheduler) {
        const { machine, pool } = worker;
        const others = crew.idleWorkers.filter((one) => one !== worker && one.machine === machine && one.pool === pool);
        return others.filter((other) => !scheduler.isSuspect(other)).length >= scheduler.open(pool);
      },
      [Symbol.dispose]: () => undefined,
    }),
    awaitNextTurn: async () => false,
  };
}
