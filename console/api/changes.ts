import { EVENT_KINDS, type EventKind, type EventView } from '../../src/api/views/event-view.ts';
import { sleep } from '../../src/async/sleep.ts';
import { client } from './client.ts';
import { can } from './rights.ts';

/** Null: anything may have changed. */
type Listener = (event: EventView | null) => void;

const RECONNECT_MS = 1000;
const listeners = new Set<Listener>();

/** @returns a function that stops listening */
export function onChange(listener: Listener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Makes all pages read their data again, for example after an action. */
export function refreshAll(): void {
  for (const listener of listeners) listener(null);
}

/** Follows the one event stream of this tab until the signal aborts. */
export async function followChanges(signal: AbortSignal): Promise<void> {
  const kinds = EVENT_KINDS.filter(mayRead);
  while (!signal.aborted) {
    try {
      for await (const item of client.events.follow({ kinds, signal })) {
        for (const listener of listeners) listener(item.kind === 'event' ? item.event : null);
      }
    } catch {
      await sleep(RECONNECT_MS);
      refreshAll();
    }
  }
}

function mayRead(kind: EventKind): boolean {
  if (kind === 'queue') return can('jobs:read');
  if (kind === 'member') return can('cluster:read');
  return kind === 'runner' || kind === 'pool' || kind === 'machine' ? can('runners:read') : true;
}
