import { describe, expect, it } from 'vitest';
import { randomKeyOption } from '../../../../node/cli/commands/jobs/run.ts';

describe('an idempotency key from the kernel', () => {
  it('has 128 bits, and is new each time', () => {
    expect(randomKeyOption().idempotencyKey).toMatch(/^[0-9a-f]{32}$/);
    expect(randomKeyOption()).not.toEqual(randomKeyOption());
  });

  it.each(['/dev/null', '/nonexistent'])('is left to the client if the device is %s', (device) => {
    expect(randomKeyOption(device)).toEqual({});
  });
});
