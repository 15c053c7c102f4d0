import { existsSync } from 'node:fs';
import { sleep } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';

/** How long killed processes are awaited. One that waits for a broken device may never end. */
const PATIENCE_MS = 2_000;
const PAUSE = { minMs: 1, maxMs: 20 };

/** Waits until processes that were killed have ended and were reaped. Returns false if one is still there. */
export async function untilGone(pids: readonly number[], patienceMs = PATIENCE_MS): Promise<boolean> {
  const giveUpAt = performance.now() + patienceMs;
  for (let pauses = 0; pids.some((pid) => existsSync(`/proc/${pid}`)); pauses += 1) {
    if (performance.now() >= giveUpAt) return false;
    await sleep(backoffMs(pauses, PAUSE));
  }
  return true;
}
