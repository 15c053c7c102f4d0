import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { abortable, ConditionVariable } from '../../../../src/async/wait.ts';
import { GRACE_MS } from '../dispatch/dispatcher.ts';
import type { CopyWorkspace } from '../workers/copy-workspace.ts';
import { type Site, type Slot, withMethods, WorkerLost, type Workspace } from '../workers/workspace.ts';
import type { DividedStart } from './divided-start.ts';
import type { InterceptedScript } from './intercepted-script.ts';
import { Assistant, type AssistantDependencies } from './assistant.ts';
import type { StartAnswer } from './hooks.ts';

/** If a new first worker gets no machine within this time, the assistants give up theirs. */
const PLACEMENT_MS = 5000;
/**
 * Limits how long the retries of a start wait for assistants: `factor` times as long as the first worker needed to
 * reach that start, plus `marginMs`.
 */
const LATE = { factor: 2, marginMs: 5000 };

/** One worker, which takes part in one divided start at a time. */
interface Seat {
  readonly name: string;
  /** The assistant, or null if this is the first worker. */
  readonly assistant: Assistant | null;
  /** The starts that wait for this worker. */
  readonly wantedBy: Set<DividedStart>;
  worksOn: DividedStart | null;
}

/** Lends the workers of one pool to the open starts of a script, and moves the assistants on to those starts. */
export class ScriptWorkers implements AsyncDisposable {
  /** The script whose exit code counts, or null between its attempts. */
  first: InterceptedScript | null = null;
  /** Whether an assistant has taken part in a start. */
  haveHelped = false;
  /** The answers that the first worker has received, by the keys of its starts. */
  readonly #answers = new Map<string, StartAnswer>();
  /** The starts whose tests are running, and for how much longer their retries may wait for assistants. */
  readonly #open = new Map<DividedStart, { patienceMs: number }>();
  readonly #seats: readonly Seat[];
  readonly #pool: string;
  readonly #repeatsTests: boolean;
  readonly #changed = new ConditionVariable();
  readonly #stop = new AbortController();
  /** Whether the first worker waits for a machine, so that no assistant may ask for one. */
  #isFirstQueued = false;

  /**
   * @param slots all slots of the pool, with their names. The caller opens the first.
   * @param options its `repeatsTests` says whether a single test may run on several workers
   */
  constructor(
    slots: readonly Required<Slot<CopyWorkspace>>[],
    options: Omit<AssistantDependencies, 'signal' | 'onChange'> & { readonly repeatsTests: boolean },
  ) {
    const dependencies = { ...options, signal: this.#stop.signal, onChange: () => this.update() };
    this.#pool = slots[0]?.pool ?? '';
    this.#repeatsTests = options.repeatsTests;
    this.#seats = slots.map((slot, at) => ({
      name: slot.name,
      assistant: at === 0 ? null : new Assistant(slot, dependencies),
      wantedBy: new Set(),
      worksOn: null,
    }));
  }

  /**
   * Opens the first worker, and dismisses the assistants if it gets no machine in time. Assistants keep their machines
   * until the script ends, so they could keep a replacement of the first worker out.
   */
  async openFirst(slot: Slot<CopyWorkspace>, signal: AbortSignal, onPlaced: () => void): Promise<CopyWorkspace> {
    const timer = setTimeout(() => {
      this.#isFirstQueued = true;
      const reason = new WorkerLost('the worker that runs the script needs a machine');
      for (const { assistant } of this.#seats) assistant?.dismiss(reason);
    }, PLACEMENT_MS);
    try {
      return await slot.open(signal, () => {
        clearTimeout(timer);
        onPlaced();
      });
    } finally {
      clearTimeout(timer);
      this.#isFirstQueued = false;
      this.update();
    }
  }

  /** Returns the workers for a start, which it may use until `close` is called. */
  open(divided: DividedStart): Site {
    for (const other of this.#open.keys()) {
      // Two open starts with the same folder and command run only on the first worker. Their variables may differ, and
      // nothing shows which of the two an assistant has reached.
      if (other.start.call === divided.start.call) {
        other.needsFirstWorker = true;
        divided.needsFirstWorker = true;
      }
    }
    this.#open.set(divided, { patienceMs: LATE.factor * (this.first?.ageMs ?? 0) + LATE.marginMs });
    const seats = divided.needsFirstWorker ? this.#seats.slice(0, 1) : this.#seats;
    for (const { assistant } of seats) assistant?.prepare();
    this.update();
    const slots = seats.map((seat) => this.#slotOf(seat, divided));
    return { pools: [this.#pool], slots, mainSlot: slots[0] };
  }

  close(divided: DividedStart): void {
    this.#open.delete(divided);
    this.update();
  }

  /** Records the first worker's answer to a start. Assistants get the same answer when they have to pass that start. */
  noteAnswer(key: string, answer: StartAnswer): void {
    this.#answers.set(key, answer);
    this.update();
  }

  /**
   * Calls the assistants that the open starts need, and moves them on. An assistant passes a start only on its
   * way to an open one. So it runs no step that the first worker has not run, and never those after the last tests.
   */
  update(): void {
    if (this.#stop.signal.aborted || this.#isFirstQueued) return this.#changed.notify();
    const shared = [...this.#open.keys()].filter(({ needsFirstWorker }) => !needsFirstWorker);
    const demand = shared.reduce((sum, divided) => sum + this.#demandOf(divided), 0);
    for (const [index, { assistant }] of this.#seats.entries()) {
      if (index < demand) assistant?.call();
      const script = assistant?.script;
      if (!script) continue;
      const isBehind = index < demand && shared.some(({ start }) => !script.intercepted.has(start.key));
      for (const start of script.intercepted.values()) {
        const answer = this.#answers.get(start.key);
        if (answer !== undefined && isBehind) script.answer(start, answer);
      }
    }
    this.#changed.notify();
  }

  /** Stops the assistants. A frozen machine does not delay that for long. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await withTimeout(Promise.all(this.#seats.map(async ({ assistant }) => await assistant?.ended())), GRACE_MS);
  }

  #slotOf(seat: Seat, divided: DividedStart): Slot {
    return {
      pool: this.#pool,
      name: seat.name,
      open: async (signal, onPlaced) => {
        seat.wantedBy.add(divided);
        try {
          return await this.#enter(seat, divided, { signal, onPlaced });
        } finally {
          seat.wantedBy.delete(divided);
          this.update();
        }
      },
    };
  }

  async #enter(
    seat: Seat,
    divided: DividedStart,
    { signal, onPlaced }: { readonly signal: AbortSignal; readonly onPlaced: () => void },
  ): Promise<Workspace> {
    for (;;) {
      seat.assistant?.throwIfLost();
      // A called assistant counts as placed before it reaches the start, so that the first batches leave tests for it.
      if (seat.assistant?.isCalled && seat.worksOn === null) onPlaced();
      const script = this.#scriptOf(seat);
      const start = script?.intercepted.get(divided.start.key);
      // Tests in their place run at once, as they do alone. Those of two starts may wait for each other.
      if (script && start && divided.isInPlace)
        return divided.follow(await script.enter(start, divided, signal), script);
      if (script && start && this.#nextFor(seat) === divided) {
        seat.worksOn = divided;
        this.haveHelped ||= seat.assistant !== null;
        divided.reported.push(start);
        const entered = await script.enter(start, divided, signal).catch((error: unknown) => {
          seat.worksOn = null;
          throw error;
        });
        return this.#lend(seat, divided, divided.follow(entered, script));
      }
      await abortable(this.#changed.next(), signal);
    }
  }

  #lend(seat: Seat, divided: DividedStart, workspace: Workspace): Workspace {
    return withMethods(workspace, {
      reset: async (signal) => {
        if (divided.hasFailure) await this.#beforeRetry(divided, signal);
        await workspace.reset(signal);
      },
      [Symbol.asyncDispose]: async () => {
        await workspace[Symbol.asyncDispose]();
        seat.worksOn = null;
        this.update();
      },
    });
  }

  /**
   * Waits until no assistant is running the script's own steps, which may have caused the failure, as by emptying a
   * shared database. The wait has a limit, because an assistant may itself wait for a lock that the first worker holds.
   */
  async #beforeRetry(divided: DividedStart, signal: AbortSignal): Promise<void> {
    const open = this.#open.get(divided) ?? { patienceMs: 0 };
    const deadline = performance.now() + open.patienceMs;
    while (open.patienceMs > 0 && this.#seats.some(({ assistant }) => assistant?.isAdvancing)) {
      await withTimeout(abortable(this.#changed.next(), signal), open.patienceMs);
      open.patienceMs = Math.min(open.patienceMs, deadline - performance.now());
    }
  }

  /** Returns the start with the fewest workers among those that a free worker can take part in. */
  #nextFor(seat: Seat): DividedStart | undefined {
    if (seat.worksOn !== null) return undefined;
    const workersOf = (divided: DividedStart): number => this.#seats.filter((one) => one.worksOn === divided).length;
    // An assistant joins a start only if that has tests for one more worker, so that it stays free for later starts.
    const needsAssistant = (divided: DividedStart): boolean =>
      !divided.needsFirstWorker && workersOf(divided) < this.#demandOf(divided);
    return [...seat.wantedBy]
      .filter(({ start }) => this.#scriptOf(seat)?.intercepted.has(start.key))
      .filter((divided) => seat.assistant === null || needsAssistant(divided))
      .toSorted((a, b) => workersOf(a) - workersOf(b))[0];
  }

  /** Returns how many workers, including the first, can have a share of the tests of a start. */
  #demandOf({ scheduler, units }: DividedStart): number {
    return this.#repeatsTests && scheduler !== null ? Infinity : units;
  }

  #scriptOf({ assistant }: Seat): InterceptedScript | null {
    return assistant === null ? this.first : assistant.script;
  }
}
