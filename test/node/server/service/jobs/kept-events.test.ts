import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { EVENTS_PER_BLOCK, EventBuffer, PACK_AFTER_MS } from '../../../../../node/server/service/jobs/kept-events.ts';
import { keptChange, type KeptEvent } from '../../../../../src/api/views/to-event-view.ts';
import { job, jobId } from '../../storage/state-builders.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const COUNT = 3 * EVENTS_PER_BLOCK + 5;

/** The first event of each block is not about a job. */
function eventOf(n: number): KeptEvent {
  const change = keptChange(
    n % EVENTS_PER_BLOCK === 0
      ? { kind: 'queue', name: `q${n}`, queue: null }
      : n % 7 === 0
        ? { kind: 'purged', id: jobId(n) }
        : { kind: 'job', job: job(jobId(n), n % 2 === 0 ? 'running' : 'failed'), before: 'queued' },
  );
  return { index: n, ordinal: n % 3, at: 1e12 + n + 0.5, change } as KeptEvent;
}

function filled() {
  const kept = new EventBuffer();
  const events = Array.from({ length: COUNT }, (_, n) => eventOf(n));
  for (const event of events) kept.push(event);
  return { kept, events };
}

describe('kept events', () => {
  it('are the same after they were packed, also a second time', () => {
    const { kept, events } = filled();
    for (let round = 0; round < 2; round += 1) {
      vi.advanceTimersByTime(2 * PACK_AFTER_MS);
      expect(events.map((_, n) => kept.at(n))).toStrictEqual(events);
    }
    expect(kept.at(COUNT)).toBeUndefined();
  });

  it('keep their numbers when older ones are dropped, or all', () => {
    const { kept, events } = filled();
    kept.dropBefore(EVENTS_PER_BLOCK + 1);
    expect(vi.getTimerCount()).toBe(2);
    vi.advanceTimersByTime(2 * PACK_AFTER_MS);
    expect(kept.at(EVENTS_PER_BLOCK)).toBeUndefined();
    expect(kept.at(EVENTS_PER_BLOCK + 1)).toEqual(events[EVENTS_PER_BLOCK + 1]);
    kept.dropBefore(kept.end);
    for (const event of events) kept.push(event);
    vi.advanceTimersByTime(2 * PACK_AFTER_MS);
    expect([kept.at(COUNT - 1), ...events.map((_, n) => kept.at(COUNT + n))]).toEqual([undefined, ...events]);
  });
});

describe('costs', () => {
  it('nothing is packed while many events arrive', () => {
    const { kept, events } = filled();
    for (let round = 0; round < 3; round += 1) {
      for (const event of events.slice(0, EVENTS_PER_BLOCK)) kept.push(event);
      vi.advanceTimersByTime(PACK_AFTER_MS - 1);
    }
    expect(kept.unpacked).toBe(kept.end);
  });

  it('events of jobs are objects only while they are new or were just read', () => {
    const { kept } = filled();
    expect(kept.unpacked).toBe(COUNT);
    vi.advanceTimersByTime(2 * PACK_AFTER_MS);
    expect(kept.unpacked).toBe(3 + 5);
    kept.at(1);
    expect(kept.unpacked).toBe(EVENTS_PER_BLOCK + 2 + 5);
    vi.advanceTimersByTime(2 * PACK_AFTER_MS);
    expect(kept.unpacked).toEqual(3 + 5);
    expect(vi.getTimerCount()).toBe(0);
  });
});
