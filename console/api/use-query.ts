import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { EventView } from '../../src/api/views/event-view.ts';
import { onChange } from './changes.ts';
import { redraw } from './redraw.ts';

/** The shortest pause between two reads. It grows with the time that a read takes, so pages cannot overload a node. */
const PAUSE_MS = 500;
const PAUSE_PER_READ_TIME = 4;
const RETRY_MS = 3000;

/** The result of `useQuery`. After a failed read, `value` is still that of the last successful one. */
export interface Query<Value> {
  readonly value: Value | undefined;
  readonly error: unknown;
}

/** When a query is read again, in addition to each `refreshAll`. */
export interface Refresh {
  /** Selects the events after which the query is read again. */
  readonly on?: (event: EventView) => boolean;
  /** The polling interval, for data that changes without an event. */
  readonly everyMs?: number;
}

/**
 * Reads from the API and keeps the result current. After the first read, a hidden tab does not read again.
 * @param key All values that `read` depends on.
 */
export function useQuery<Value>(
  key: readonly unknown[],
  read: (signal: AbortSignal) => Promise<Value>,
  refresh: Refresh = {},
): Query<Value> {
  const id = JSON.stringify(key);
  const [state, setState] = useState<Query<Value> & { readonly id?: string }>({ value: undefined, error: null });
  const latest = useRef({ read, refresh });
  latest.current = { read, refresh };

  useLayoutEffect(() => {
    const ending = new AbortController();
    const { signal } = ending;
    let isBusy = false;
    let isStale = false;
    let isFirst = true;
    let timer: ReturnType<typeof setTimeout> | undefined;

    const show: typeof setState = (next) => {
      const update = (): void => (signal.aborted ? undefined : setState(next));
      if (isFirst) update();
      else redraw(ending, update);
      isFirst = false;
    };
    const request = (): void => {
      isStale = true;
      if (!isBusy && !document.hidden && !signal.aborted) void load();
    };
    const load = async (): Promise<void> => {
      isBusy = true;
      isStale = false;
      clearTimeout(timer);
      const began = performance.now();
      let nextMs = latest.current.refresh.everyMs;
      try {
        show({ id, value: await latest.current.read(signal), error: null });
      } catch (error) {
        show((before) => ({ id, value: before.id === id ? before.value : undefined, error }));
        if (isTemporary(error)) nextMs = RETRY_MS;
      }
      if (signal.aborted) return;
      timer = setTimeout(
        () => {
          isBusy = false;
          if (isStale) request();
          else if (nextMs !== undefined) timer = setTimeout(request, nextMs);
        },
        Math.max(PAUSE_MS, Math.min(RETRY_MS, PAUSE_PER_READ_TIME * (performance.now() - began))),
      );
    };

    const stopListening = onChange((event) => {
      if (event === null || latest.current.refresh.on?.(event) === true) request();
    });
    void load();
    return () => {
      ending.abort();
      stopListening();
      clearTimeout(timer);
    };
  }, [id]);

  return state.id === id ? state : { value: undefined, error: null };
}

function isTemporary(error: unknown): boolean {
  return (error as { readonly retryable?: boolean }).retryable !== false;
}
