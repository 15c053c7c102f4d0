import { addAbortListener } from 'node:events';
import { sleep } from '../../../../src/async/sleep.ts';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import type { Batch, Scheduler, Worker } from '../../../../src/testing/scheduler.ts';
import { TAKE_OVER_CHECK_MS } from '../../../../src/testing/take-over.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { type Site, type Slot, WorkerLost, type Workspace } from '../workers/workspace.ts';
import { Crew } from './crew.ts';
import { DeviceTurns } from './device-turns.ts';
import { RunningBatches } from './running-batches.ts';
import { fixedSlots, type SlotPolicy, type SlotTurn } from './slot-policy.ts';
import type { Steps } from './steps.ts';
import { TestList } from './test-list.ts';

/** A slot is abandoned after this many consecutive workers that finished no batch. */
const MAX_TRIES = 5;
const RETRY_DELAY_MS = 1000;
/**
 * How long workers may take at the end to return their last results. Without a limit, a frozen machine would block the
 * run.
 */
export const GRACE_MS = 5000;

export interface DispatcherDependencies {
  readonly site: Site;
  readonly steps: Steps;
  /** Creates the scheduler, once the tests are listed. */
  readonly schedule: (tests: readonly Test[]) => Scheduler;
  /** Returns the milliseconds since the start of the run. */
  readonly now: () => number;
  readonly onEvent: TestRunListener;
}

/** A worker in its slot. */
interface OpenWorker {
  readonly slot: Slot;
  readonly workspace: Workspace;
  readonly worker: Worker;
  readonly turn: SlotTurn;
  /** Called after each batch, to reset the slot's count of workers that finished no batch. */
  readonly onBatch: () => void;
}

/**
 * Keeps a worker in each slot. Each worker sets itself up, lists the tests, and then runs batches until none is left.
 */
export class Dispatcher {
  readonly #dependencies: DispatcherDependencies;
  readonly #crew = new Crew(() => this.#policy.update());
  readonly #list: TestList;
  readonly #batches: RunningBatches;
  readonly #policy: SlotPolicy;
  #lastLoss: WorkerLost | null = null;

  constructor(dependencies: DispatcherDependencies) {
    const { devices, pools } = dependencies.site;
    const common = { ...dependencies, crew: this.#crew };
    const onLoss = (loss: WorkerLost, { id, machine }: Worker): void => this.#noteLoss(loss, id, machine);
    this.#dependencies = dependencies;
    this.#list = new TestList(common);
    this.#batches = new RunningBatches(common);
    this.#policy =
      devices === undefined
        ? fixedSlots(common)
        : new DeviceTurns({ ...common, devices, list: this.#list, batches: this.#batches, onLoss }, pools);
  }

  /**
   * Runs the tests. It returns when all have a verdict, no worker is left for them, or the signal aborts.
   * @throws WorkerLost, its cause or the reason of the signal if the tests were not even listed
   * @throws StepFailed if the setup or the listing fails for a reason that another worker would also have
   */
  async run(signal: AbortSignal): Promise<Scheduler> {
    using _interrupt = addAbortListener(signal, () => this.#crew.end());
    await this.#serveAllSlots();
    const { scheduler } = this.#list;
    if (scheduler !== null) {
      if (!signal.aborted && scheduler.lacksOnlyCheck()) this.#concludeWithoutWorkers(scheduler);
      return scheduler;
    }
    signal.throwIfAborted();
    if (this.#lastLoss?.cause instanceof Error) throw this.#lastLoss.cause;
    throw new WorkerLost(`no worker could list the tests: ${this.#lastLoss?.message ?? 'no suitable device was free'}`);
  }

  async #serveAllSlots(): Promise<void> {
    using cleanup = new DisposableStack();
    const overdue = Promise.withResolvers<void>();
    cleanup.use(
      addAbortListener(this.#crew.signal, () => {
        cleanup.adopt(setTimeout(overdue.resolve, GRACE_MS), clearTimeout);
      }),
    );
    const served: Promise<void>[] = [];
    const serve = (slot: Slot): void => {
      const ended = Promise.race([this.#serve(slot, slot.name ?? String(served.length + 1)), overdue.promise]);
      // A failure is thrown below, once all slots have ended.
      ended.catch(() => undefined);
      served.push(ended);
    };
    this.#dependencies.site.slots.forEach(serve);
    await this.#policy.findSlots(serve);
    for (const end of await Promise.allSettled(served)) if (end.status === 'rejected') throw end.reason;
  }

  /** Opens one worker after another in this slot. */
  async #serve(slot: Slot, id: string): Promise<void> {
    const { signal } = this.#crew;
    this.#crew.enter(slot, 'empty');
    try {
      for (let tries = 0; tries < MAX_TRIES; tries += 1) {
        await sleep(Math.max(tries - 1, 0) * RETRY_DELAY_MS, { signal });
        const next = await this.#runWorker(slot, id, () => (tries = 0));
        if (next === 'ended' && (await this.#policy.awaitNextTurn())) tries = 0;
        else if (next !== 'replace') break;
      }
    } catch (error) {
      if (signal.aborted && error instanceof Error && error.name === 'AbortError') return;
      this.#crew.end();
      throw error;
    } finally {
      this.#crew.abandon(slot);
      if (slot === this.#dependencies.site.mainSlot) this.#crew.end();
    }
  }

  async #runWorker(slot: Slot, id: string, onBatch: () => void): Promise<WorkerLost['next'] | 'ended'> {
    const crew = this.#crew;
    let machine: string | null = null;
    try {
      await using workspace = await slot.open(crew.signal, () => crew.enter(slot, 'starting'));
      machine = workspace.machine;
      const worker = { id, machine, pool: workspace.pool, deviceType: workspace.deviceType };
      using turn = this.#policy.beginTurn(workspace, worker);
      if (await turn.setUp()) await this.#listAndWork({ slot, workspace, worker, turn, onBatch });
      return 'ended';
    } catch (error) {
      if (!(error instanceof WorkerLost)) throw error;
      this.#noteLoss(error, id, machine);
      return error.next;
    } finally {
      crew.enter(slot, 'empty');
      crew.notify();
    }
  }

  async #listAndWork(open: OpenWorker): Promise<void> {
    const { slot, workspace, worker, onBatch } = open;
    const { steps, now } = this.#dependencies;
    const crew = this.#crew;
    // Nothing is awaited between this loop and `read`, so that only one worker lists unless all do.
    if (!steps.listsEverywhere()) while (this.#list.isBeingRead) await crew.nextChange();
    crew.signal.throwIfAborted();
    const began = now();
    const lists = steps.listsEverywhere() || this.#list.scheduler === null;
    await using listing = lists ? steps.startListing(workspace, crew.signal) : null;
    crew.enter(slot, 'listing');
    if (steps.listsEverywhere()) await listing?.paused();
    const scheduler = await this.#list.read(listing);
    if (listing !== null) scheduler.fail(worker, await steps.checkListing(listing, crew.signal));
    const ports = await steps.reservePorts(workspace, crew.signal);
    if (ports.kind === 'refused') return this.#noteSharedNetwork(ports.port);
    using _ports = ports;

    crew.enter(slot, 'firstBatch');
    scheduler.join(worker);
    // Idle workers may have left retries to this one, which can decline them.
    crew.notify();
    using _joined = { [Symbol.dispose]: () => scheduler.leave(worker) };
    while (listing?.isWaiting && !crew.signal.aborted) {
      const batch = scheduler.next(worker, now(), crew.startingBeside(slot), now() - began);
      if (batch !== null) await this.#batches.run(scheduler, workspace, batch, listing).then(onBatch);
      else if (!(await this.#batches.takeOver(scheduler, worker)))
        scheduler.fail(worker, await steps.dismiss(listing, crew.signal));
    }

    crew.enter(slot, 'working');
    for await (const work of this.#workFor(scheduler, open)) {
      if (work === 'check') await this.#check(scheduler, open);
      else await this.#batches.run(scheduler, workspace, work);
      onBatch();
      if (open.turn.isOver(scheduler)) break;
    }
  }

  async *#workFor(scheduler: Scheduler, { slot, worker, turn }: OpenWorker): AsyncGenerator<Batch | 'check', void> {
    const crew = this.#crew;
    const { site, steps } = this.#dependencies;
    const mayCheck = (site.mainSlot ?? slot) === slot;
    while (!crew.signal.aborted) {
      const changed = crew.nextChange();
      const batch = scheduler.next(worker, this.#dependencies.now(), crew.startingBeside(slot));
      if (batch !== null) {
        yield batch;
      } else if (scheduler.open() > 0) {
        if (slot !== site.mainSlot && turn.isSpare(scheduler)) return;
        crew.noteIdle(worker);
        if (crew.signal.aborted || (await this.#batches.takeOver(scheduler, worker))) continue;
        // A batch becomes late without any event, so an idle worker also polls for tests to take over.
        await withTimeout(changed, TAKE_OVER_CHECK_MS);
      } else if (crew.isChecking() || (crew.isListing() && scheduler.conclusion() !== 'failed')) {
        await changed;
      } else if (!mayCheck && steps.hasLastStep(scheduler.needsCheck() ? 'conclude' : 'report')) {
        return;
      } else if (scheduler.needsCheck() || steps.awaitsReport()) {
        crew.enter(slot, 'checking');
        yield 'check';
      } else {
        crew.end();
      }
    }
  }

  async #check(scheduler: Scheduler, { slot, workspace, worker }: OpenWorker): Promise<void> {
    const task = scheduler.needsCheck() ? 'conclude' : 'report';
    try {
      scheduler.finishCheck(worker, await this.#dependencies.steps[task](workspace, this.#crew.signal));
    } finally {
      this.#crew.enter(slot, 'working');
      this.#crew.notify();
    }
  }

  #concludeWithoutWorkers(scheduler: Scheduler): void {
    const { steps, onEvent } = this.#dependencies;
    if (!steps.hasLastStep('conclude')) return scheduler.skipCheck();
    const text = 'the tests have passed, but no worker was left for the final check, such as that of the coverage';
    onEvent({ kind: 'notice', text });
  }

  #noteSharedNetwork(port: string): void {
    const text = `workers that share a network would compete for ${port}, so only one of them runs tests; use sandboxes, or choose the port by QUORATE_TEST_WORKER`;
    this.#dependencies.onEvent({ kind: 'notice', text });
  }

  #noteLoss(loss: WorkerLost, worker: string, machine: string | null): void {
    if (this.#lastLoss?.next !== 'endRun') this.#lastLoss = loss;
    // Before the tests are listed, `run` throws a loss that ends the run, so no event repeats it.
    const isThrown = loss.next === 'endRun' && this.#list.scheduler === null;
    if (!this.#crew.signal.aborted && !isThrown)
      this.#dependencies.onEvent({ kind: 'workerLost', worker, machine, reason: loss.message });
    if (loss.next === 'endRun') this.#crew.end();
  }
}
