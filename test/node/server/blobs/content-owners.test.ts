import { expect, it } from 'vitest';
import { ownersAmongJobs } from '../../../../node/server/blobs/content-owners.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

it.each([
  [{}, [55, true], [55, undefined]],
  [{ outputsRetention: '2d' }, [2, undefined], [27, undefined]],
])('keeps the outputs of a job with %j that was retried on day 25', async (fields, ...expected) => {
  const spec = { command: ['true'], retention: '30d', ...fields };
  const past = [0, 25].map((day, at) => ({ attempt: at + 1, endedAt: day * DAY_MS, outputs: { rootDigest: 'a' } }));
  const job = { id: 'j', spec, plan: planOf(spec), state: 'succeeded', finalAt: 25 * DAY_MS, past } as unknown as Job;
  const store = {
    async *jobs() {
      yield job;
    },
    get: async () => null,
  };
  const { owned } = await ownersAmongJobs(store as Parameters<typeof ownersAmongJobs>[0], null, () => false);
  expect(owned.map(({ keepUntil, isExtended }) => [keepUntil! / DAY_MS, isExtended])).toEqual(expected);
});
