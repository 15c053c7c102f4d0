import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';

/** Why attempts on this machine cannot start yet or cannot store their outputs, for the explanation of a job. */
export class InputWaits {
  readonly #reasons = new Map<string, string>();

  set(attempt: AttemptKey, reason: string): void {
    this.#reasons.set(attemptName(attempt), reason);
  }

  clear(attempt: AttemptKey): void {
    this.#reasons.delete(attemptName(attempt));
  }

  /** Returns why the attempt waits, or null if it does not. */
  reasonOf(attempt: AttemptKey): string | null {
    return this.#reasons.get(attemptName(attempt)) ?? null;
  }
}
