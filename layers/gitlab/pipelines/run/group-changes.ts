import type { EventKind } from '../../../../src/api/views/event-view.ts';
import type { GroupView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isTemporaryError, retryRequest } from '../../../../node/client/retry-request.ts';
import { PIPELINE_LABELS } from './record.ts';

/** Collects which jobs of a group have changed after the given view of it, without the children of these jobs. */
export class GroupChanges implements Disposable {
  readonly #stop = new AbortController();
  readonly #kinds: readonly EventKind[];
  #changed: Set<string> | 'all' = new Set();
  #failure: Error | null = null;
  #wake = Promise.withResolvers<void>();
  #after: string;
  #phase: string;

  /**
   * Starts following the events of the group.
   * @param also further kinds of events that end the wait of `next`
   */
  constructor(client: QuorateClient, group: GroupView, also: readonly 'pipeline'[] = []) {
    this.#kinds = ['job', 'group', ...also];
    const { id, index } = group;
    this.#after = String(index);
    this.#phase = phaseOf(group);
    this.#follow(client, id).catch((error: Error) => {
      this.#failure = error;
      this.#wake.resolve();
    });
  }

  /**
   * Waits for changes.
   * @returns the ids of the changed jobs, or `all` if the group and all its jobs have to be read again
   */
  async next(): Promise<readonly string[] | 'all'> {
    await this.#wake.promise;
    if (this.#failure !== null) throw this.#failure;
    const changed = this.#changed;
    this.#changed = new Set();
    this.#wake = Promise.withResolvers();
    return changed === 'all' ? changed : [...changed];
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  async #follow(client: QuorateClient, group: string): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#read(client, group, signal);
      } catch (error) {
        if (!isTemporaryError(error)) throw error;
        await retryRequest(() => client.groups.get(group, { signal }), signal);
      }
    }
  }

  async #read(client: QuorateClient, group: string, signal: AbortSignal): Promise<void> {
    for await (const item of client.events.follow({ group, kinds: [...this.#kinds], after: this.#after, signal })) {
      if (item.kind === 'gap') {
        this.#after = item.gap.resumed;
        this.#note('all');
        continue;
      }
      const { event } = item;
      this.#after = event.id;
      if (event.kind === 'job' && event.job?.parent === null) this.#note(event.job);
      if (event.kind === 'pipeline') this.#wake.resolve();
      if (event.kind !== 'group' || phaseOf(event.group) === this.#phase) continue;
      this.#phase = phaseOf(event.group);
      this.#note('all');
    }
  }

  #note(change: { readonly id: string } | 'all'): void {
    if (change === 'all') this.#changed = change;
    else if (this.#changed !== 'all') this.#changed.add(change.id);
    this.#wake.resolve();
  }
}

/**
 * Returns a text that changes only when a change of the group matters to the pipeline. Most changes only update the
 * counts of its jobs.
 */
function phaseOf(group: GroupView | null): string {
  return `${group?.state} ${group?.labels[PIPELINE_LABELS.decisions]}`;
}
