import type { CaseResult } from '../../../../../src/testing/test.ts';
import type { TestStep, TestStepResult } from './framework.ts';

/** Reports the cases of a command that runs whole. It has no part in the verdict, which is the exit code. */
export interface Observer {
  /**
   * Returns the step that runs the command, with nothing added but the observer, and ends with its exit code.
   * @param command the command as the user gave it, with wrappers such as c8
   * @param test the id of the one test that stands for the command
   */
  step(command: readonly string[], test: string): TestStep;
  /**
   * Reads the cases from the step, all of whose output is in the file `command.log`. Without this method, the cases are
   * those in the `end` events of `test` in `events.jsonl`.
   */
  readCases?(result: TestStepResult): Promise<readonly CaseResult[]>;
}

/**
 * The error for a command that cannot be divided safely, and so runs whole. A framework throws it when it is detected,
 * or from `readList`. The message completes the sentence "It runs as one test, because …".
 */
export class NotDivided extends Error {
  override readonly name = 'NotDivided';
  readonly observer: Observer | undefined;

  constructor(reason: string, observer?: Observer) {
    super(reason);
    this.observer = observer;
  }
}

/** The error for a command whose listing has failed, which may be the fault of its worker. */
export class ListingFailed extends NotDivided {}
