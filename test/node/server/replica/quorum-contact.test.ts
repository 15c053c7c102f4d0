import { expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import { QuorumContact } from '../../../../node/server/replica/quorum-contact.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';

const FOLLOWING = { role: 'follower', leader: 'a' as NodeId, electionElapsed: 0 } as const;

/** @returns a function that lets time pass in a state of consensus, and returns whether the quorum is lost then */
function setUp(timing = DEFAULT_TIMING) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const consensus = { ...FOLLOWING };
  const contact = new QuorumContact({ consensus }, timing);
  contact.start();
  return (ms: number, state: object = {}): boolean => {
    Object.assign(consensus, FOLLOWING, state);
    vi.advanceTimersByTime(ms);
    return contact.loss() !== null;
  };
}

it.each([
  ['a voter without a leader', { leader: null }],
  ['a learner whose leader is silent', { electionElapsed: 1000 }],
])('%s loses the quorum after the limit, until it hears a leader', (_, state) => {
  const after = setUp();
  expect(after(LIMITS.quorumLossMs, state)).toBe(false);
  expect(after(1000, state)).toBe(true);
  expect(after(0)).toBe(false);
});

it('does not add up the times of several elections', () => {
  const after = setUp();
  for (let n = 0; n < 5; n += 1) {
    expect(after(3000, { leader: null })).toBe(false);
    expect(after(1000)).toBe(false);
  }
  expect(after(60_000, { role: 'leader', electionElapsed: 1000 })).toBe(false);
});

it('waits longer in a cluster with slow elections', () => {
  const after = setUp({ ...DEFAULT_TIMING, electionMs: 3000 });
  expect(after(15_000, { leader: null })).toBe(false);
  expect(after(1000, { leader: null })).toBe(true);
});
