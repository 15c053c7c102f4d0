import { setTimeout as sleep } from 'node:timers/promises';

export interface WaitOptions {
  /** Generous: it only ends a test that would hang. Verdicts never depend on speed. */
  readonly timeoutMs?: number;
  /** By default the pauses grow with the wait, so that probes take little processor time from what they wait for. */
  readonly everyMs?: number;
}

const PAUSE = { minMs: 50, maxMs: 400, shareOfWait: 0.2 };

let abandoned: GiveUp | null = null;

/** Makes all waits throw this error, until it is called with null. */
export function abandonWaits(error: GiveUp | null): void {
  abandoned = error;
}

/**
 * Polls until `probe` gives something other than null, and returns that. A thrown error counts as null until the end. The
 * type refuses `false` and `undefined`, which would end the wait.
 */
export async function waitUntil<Value extends object | string | number | true>(
  what: string,
  probe: () => Promise<Value | null> | Value | null,
  { timeoutMs = 60_000, everyMs }: WaitOptions = {},
): Promise<Value> {
  const began = performance.now();
  let lastError: unknown = null;
  for (;;) {
    try {
      const value = await probe();
      if (value !== null) return value;
      lastError = null;
    } catch (error) {
      if (error instanceof GiveUp) throw error;
      lastError = error;
    }
    if (abandoned !== null) throw abandoned;
    const waitedMs = performance.now() - began;
    if (waitedMs > timeoutMs) {
      throw new Error(`waited ${timeoutMs} ms in vain for ${what}`, { cause: lastError });
    }
    await sleep(everyMs ?? Math.min(Math.max(PAUSE.minMs, waitedMs * PAUSE.shareOfWait), PAUSE.maxMs));
  }
}

/** Thrown by a probe when waiting longer is of no use. */
export class GiveUp extends Error {
  override readonly name = 'GiveUp';
}
