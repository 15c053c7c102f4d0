const REDRAW_MS = 250;

const waiting = new Map<unknown, () => void>();
let timer: ReturnType<typeof setTimeout> | null = null;

/** Applies live updates together, at most four times per second. Only the last update of each owner is applied. */
export function redraw(owner: unknown, update: () => void): void {
  waiting.set(owner, update);
  timer ??= setTimeout(flush);
}

function flush(): void {
  const updates = [...waiting.values()];
  waiting.clear();
  timer = updates.length === 0 ? null : setTimeout(flush, REDRAW_MS);
  for (const update of updates) update();
}
