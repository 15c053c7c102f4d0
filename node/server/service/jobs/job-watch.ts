import { EventEmitter } from 'node:events';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../../src/state/index.ts';

/** Wakes callers that wait for a job or a group when it changes at this node. */
export class JobWatch {
  readonly #emitter = new EventEmitter().setMaxListeners(0);

  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind === 'job') this.#emitter.emit(event.job.id, event.job);
      else if (event.kind === 'group') this.#emitter.emit(event.id, null);
    }
  }

  /** Called after a snapshot replaced the state: every caller checks again. */
  restored(): void {
    for (const id of this.#emitter.eventNames()) this.#emitter.emit(id, null);
  }

  /**
   * Calls `check` now and at every change until it returns a value. Undefined means waiting for the next change.
   * @returns null once the signal is aborted
   */
  async until<Found>(
    id: string,
    signal: AbortSignal,
    check: (changed: Job | null) => Promise<Found | undefined> | Found | undefined,
  ): Promise<Found | null> {
    const change = new ConditionVariable();
    let latest: Job | null = null;
    const onChange = (job: Job | null): void => {
      latest = job;
      change.notify();
    };
    const onAbort = (): void => change.notify();
    this.#emitter.on(id, onChange);
    signal.addEventListener('abort', onAbort);
    try {
      while (!signal.aborted) {
        // The promise is created before `check` is called, so that a change during the check is not missed.
        const changed = change.next();
        const found = await check(latest);
        if (found !== undefined) return found;
        if (!signal.aborted) await changed;
      }
      return null;
    } finally {
      this.#emitter.off(id, onChange);
      signal.removeEventListener('abort', onAbort);
    }
  }
}
