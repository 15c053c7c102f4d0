import { attemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';

/** What keeps attempts on this machine from starting, for users who ask why a job waits. */
export class InputWaits {
  readonly #reasons = new Map<string, string>();

  set(attempt: AttemptKey, reason: string): void {
    this.#reasons.set(attemptName(attempt), reason);
  }

  clear(attempt: AttemptKey): void {
    this.#reasons.delete(attemptName(attempt));
  }

  /** Null when the attempt does not wait for inputs. */
  reasonOf(attempt: AttemptKey): string | null {
    return this.#reasons.get(attemptName(attempt)) ?? null;
  }
}
