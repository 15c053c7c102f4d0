import { EVENT_KINDS, type EventKind, type EventView } from '../../src/api/views/event-view.ts';
import { client } from './client.ts';
import { followShared } from './shared-stream.ts';
import { can, currentUser } from './user.ts';

/** Receives each event of the cluster, or null if anything may have changed. */
type Listener = (event: EventView | null) => void;

const listeners = new Set<Listener>();

/** Calls the listener after each change in the cluster. Returns a function that stops listening. */
export function onChange(listener: Listener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Makes all pages read their data again, for example after an action. */
export function refreshAll(): void {
  for (const listener of listeners) listener(null);
}

/** Follows the events after a log index, until the signal aborts or the stream is lost. */
export function followChanges(index: number, until: AbortSignal): Promise<void> {
  const kinds = EVENT_KINDS.filter(mayRead);
  return followShared(
    {
      name: JSON.stringify(['quorate.events', currentUser().id, kinds]),
      open: (signal) => client.events.follow({ kinds, after: String(index), signal }),
      onItem(item) {
        for (const listener of listeners) listener(item.kind === 'event' ? item.event : null);
      },
      onHandover: refreshAll,
    },
    until,
  );
}

function mayRead(kind: EventKind): boolean {
  if (kind === 'queue') return can('jobs:read');
  if (kind === 'member') return can('cluster:read');
  return kind === 'runner' || kind === 'pool' || kind === 'machine' ? can('runners:read') : true;
}
