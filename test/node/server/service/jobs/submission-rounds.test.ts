import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  ROUND_WAIT_MS,
  SubmissionRounds,
  UNBATCHED_SUBMISSIONS,
} from '../../../../../node/server/service/jobs/submission-rounds.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** With as many submissions in flight as begin without waiting. */
async function busy() {
  const rounds = new SubmissionRounds();
  const begun: string[] = [];
  const submit = (name: string, jobs = 1) => {
    const end = Promise.withResolvers<string>();
    const result = rounds.run(jobs, () => (begun.push(name), end.promise));
    return { ...end, result };
  };
  const first = submit('first');
  for (let count = 1; count < UNBATCHED_SUBMISSIONS; count += 1) submit('early');
  await vi.advanceTimersByTimeAsync(0);
  expect(begun.splice(0)).toHaveLength(UNBATCHED_SUBMISSIONS);
  submit('a');
  submit('b');
  await vi.advanceTimersByTimeAsync(0);
  expect(begun).toEqual([]);
  return { begun, submit, first };
}

describe('submissions that wait for earlier ones', () => {
  it('begin together and in order when one of those has its result', async () => {
    const { begun, first } = await busy();
    first.resolve('id');
    expect(await first.result).toBe('id');
    expect(begun).toEqual(['a', 'b']);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('begin when one of those fails, which only its caller sees', async () => {
    const { begun, first } = await busy();
    first.reject(new Error('refused'));
    await expect(first.result).rejects.toThrow('refused');
    expect(begun).toEqual(['a', 'b']);
  });

  it('begin after a limited time if no result arrives', async () => {
    const { begun, submit } = await busy();
    await vi.advanceTimersByTimeAsync(ROUND_WAIT_MS - 1);
    submit('c');
    await vi.advanceTimersByTimeAsync(1);
    expect(begun).toEqual(['a', 'b', 'c']);
    submit('d');
    await vi.advanceTimersByTimeAsync(ROUND_WAIT_MS);
    expect(begun).toEqual(['a', 'b', 'c', 'd']);
  });

  it('begin before a batch, which does not wait and may depend on them', async () => {
    const { begun, submit } = await busy();
    submit('batch', 2);
    await vi.advanceTimersByTimeAsync(0);
    expect(begun).toEqual(['a', 'b', 'batch']);
  });
});
