/** A request counts as stalled after this many steps. The time in which the program blocks its thread is only one. */
const STALL_STEPS = 4;
const STALL_STEP_MS = 500;

/**
 * Calls `onStall` repeatedly while a request has no answer.
 * @param expectedMs how long the request is expected to take
 * @returns the function that ends the watch
 */
export function watchForStall(expectedMs: number, onStall: () => void): () => void {
  let steps = 0;
  const step = (): void => {
    timer = setTimeout(step, STALL_STEP_MS);
    steps += 1;
    if (steps % STALL_STEPS === 0) onStall();
  };
  let timer = setTimeout(step, expectedMs + STALL_STEP_MS);
  return () => clearTimeout(timer);
}
