import { Backoff } from '../../../src/base/backoff.ts';
import { errorMessage } from '../../../src/base/errors.ts';

const PAUSES = { minMs: 1_000, maxMs: 60_000 };

export type EngineState =
  | { readonly kind: 'untried' }
  | { readonly kind: 'working' }
  | { readonly kind: 'failing'; readonly reason: string };

/**
 * Finds out whether podman or docker can store images for this node. One that fails is tried again, because the daemon
 * of docker may start later than the node.
 */
export class EngineCheck {
  readonly #tryEngine: () => Promise<void>;
  readonly #backoff = new Backoff(Math.random, PAUSES);
  #state: EngineState = { kind: 'untried' };
  #listener = (): void => {};
  #timer: NodeJS.Timeout | null = null;
  #isStarted = false;
  #isTrying = false;

  /**
   * Creates a check that has not started.
   * @param tryEngine throws if the engine does not work, as `tryImageEngine` does
   */
  constructor(tryEngine: () => Promise<void>) {
    this.#tryEngine = tryEngine;
  }

  get state(): EngineState {
    return this.#state;
  }

  /** Sets the function that is called after each trial. */
  onResult(listener: () => void): void {
    this.#listener = listener;
  }

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    void this.#try();
  }

  stop(): void {
    this.#isStarted = false;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Tries a working engine again. Call it when a job did not get its image, which may be the fault of the engine. */
  recheck(): void {
    if (this.#isStarted && this.#state.kind === 'working') void this.#try();
  }

  async #try(): Promise<void> {
    if (this.#isTrying) return;
    this.#isTrying = true;
    try {
      await this.#tryEngine();
      this.#state = { kind: 'working' };
      this.#backoff.reset();
    } catch (error) {
      this.#state = { kind: 'failing', reason: errorMessage(error) };
      if (this.#isStarted) this.#timer = setTimeout(() => void this.#try(), this.#backoff.nextDelayMs()).unref();
    }
    this.#isTrying = false;
    this.#listener();
  }
}
