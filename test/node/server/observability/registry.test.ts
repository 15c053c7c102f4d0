import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { createRegistry } from '../../../../node/server/observability/registry.ts';

const BLOCKED_MS = 60;

describe('the delay of the event loop', () => {
  const metrics = createRegistry();
  afterEach(() => metrics.stop());

  it('is at least the longest time for which the event loop was blocked, in our metric and that of the library', async () => {
    await sleep(20);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCKED_MS);
    await sleep(20);
    const text = await metrics.registry.metrics();
    const valueOf = (name: string): number =>
      Number(
        text
          .split('\n')
          .find((line) => line.startsWith(`${name} `))
          ?.split(' ')[1],
      );
    const longest = valueOf('quorate_event_loop_delay_seconds{quantile="1"}');
    expect(longest).toBeGreaterThan((BLOCKED_MS - 1) / 1000);
    expect(valueOf('quorate_event_loop_delay_max_seconds')).toBeCloseTo(longest, 5);
    expect(valueOf('nodejs_eventloop_lag_max_seconds')).toBeCloseTo(longest, 5);
  });
});
