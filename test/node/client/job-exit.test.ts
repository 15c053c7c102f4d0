import { expect, it } from 'vitest';
import { describeEnd } from '../../../node/client/job-exit.ts';

it.each([
  [{ state: 'succeeded', exitCode: 0 }, 'succeeded'],
  [{ state: 'failed', exitCode: 2 }, 'failed with exit code 2'],
  [{ state: 'failed', signal: 'SIGSEGV' }, 'failed by SIGSEGV'],
  [{ state: 'failed', exitCode: 0, reason: 'no room' }, 'failed after its command had succeeded: no room'],
  [
    { state: 'failed', signal: 'SIGKILL', reason: 'outOfMemory: it used 1 MiB' },
    'failed for lack of memory: it used 1 MiB',
  ],
  [{ state: 'timedOut', signal: 'SIGTERM', reason: 'it ran too long' }, 'timedOut: it ran too long'],
  [{ state: 'cancelled', signal: 'SIGTERM', reason: 'cancelled by token:ada' }, 'cancelled by token:ada'],
  [{ state: 'cancelled', reason: 'its dependency failed' }, 'cancelled: its dependency failed'],
] as const)('describes %o as "%s"', (end, text) => {
  expect(describeEnd({ exitCode: null, signal: null, reason: null, ...end })).toBe(text);
});
