const REDRAW_MS = 250;

const waiting = new Map<unknown, () => void>();
let timer: ReturnType<typeof setTimeout> | null = null;

/**
 * Batches live updates, and applies them at most four times per second.
 * @param owner Identifies the source of the update. A newer update replaces a pending one with the same owner.
 */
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
