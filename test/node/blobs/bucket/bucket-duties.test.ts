import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { BucketDuties, type BucketDutiesDependencies } from '../../../../node/blobs/bucket/bucket-duties.ts';
import type { SweepOptions } from '../../../../node/blobs/bucket/uploader.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';

const CAPACITY = 800;
const CHECKS = 3;

/** Resolves once a sweep has found a client at work several times, or has not waited for it. */
async function sweepBesideClient() {
  const member = { active: 1, clock: 0, addedBytes: 0, hasUploaded: false };
  const waiting = Promise.withResolvers<void>();
  const uploaded = Promise.withResolvers<void>();
  const stopping = new AbortController();
  let checks = 0;
  const fakes = {
    objects: { readFailure: null, expectOwner: async () => {} },
    rescue: { catchUp: async () => {} },
    observations: { isUrgent: false },
    uploader: {
      async sweep({ giveWay }: SweepOptions) {
        await giveWay();
        member.hasUploaded = true;
        uploaded.resolve();
        return true;
      },
    },
    active() {
      if ((checks += 1) === CHECKS) waiting.resolve();
      return member.active;
    },
    addedBytes: () => member.addedBytes,
    capacityBytes: () => CAPACITY,
    clock: () => member.clock,
    now: () => 0,
    signal: stopping.signal,
    logger: pino({ level: 'silent' }),
  };
  const duties = new BucketDuties(fakes as unknown as BucketDutiesDependencies, { ...BLOB_LIMITS, bucketTickMs: 1 });
  const running = duties.run();
  onTestFinished(async () => {
    stopping.abort();
    await running;
  });
  await Promise.race([waiting.promise, uploaded.promise]);
  return { member, duties, uploaded: uploaded.promise };
}

type Sweep = Awaited<ReturnType<typeof sweepBesideClient>>;

test.each<[string, (sweep: Sweep) => unknown]>([
  ['they have finished', ({ member }) => (member.active = 0)],
  ['the delay has passed again', ({ member }) => (member.clock = BLOB_LIMITS.bucketDelayMs)],
  ['an eighth of the disk is new', ({ member }) => (member.addedBytes = CAPACITY / 8)],
  ['a put waits for room', ({ duties }) => duties.hurry()],
])('uploads give way to clients until %s', async (_, happen) => {
  const sweep = await sweepBesideClient();
  expect(sweep.member.hasUploaded).toBe(false);
  happen(sweep);
  await sweep.uploaded;
  expect(sweep.member.hasUploaded).toBe(true);
});
