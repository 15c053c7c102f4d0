import { expect, it } from 'vitest';
import type { ResultName } from '../../../../node/blobs/index.ts';
import { LastRuns } from '../../../../node/server/reuse/last-runs.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import type { ResultKey } from '../../../../src/jobs/reuse.ts';

const keyAt = (readAt: number) => ({ hash: 'h', readAt }) as ResultKey;

function jobOf(id: string, readAt: number, some: object = {}): Job {
  const reuse = { kind: 'miss', key: keyAt(readAt) };
  return { id, spec: { command: ['true'] }, plan: { project: 'p' }, reuse, ...some } as unknown as Job;
}

/** Records a protected run, and then one of a branch. */
async function afterTwoRuns() {
  const entries = new Map<string, Uint8Array>();
  const doubted = new Set<string>();
  const store = {
    put: async ({ key }: ResultName, bytes: Uint8Array) => void entries.set(key, bytes),
    async get({ key }: ResultName, lookUp?: string) {
      const bytes = entries.get(key) ?? null;
      return lookUp !== 'any' && doubted.has(String(bytes).split(' ')[0]!) ? null : bytes;
    },
  };
  const jobs = new Map(
    [jobOf('main', 1, { hasProtectedResults: true }), jobOf('branch', 2)].map((job) => [job.id as string, job]),
  );
  const runs = new LastRuns({ store, jobs: { find: async (id) => jobs.get(id) ?? null } });
  await runs.record(jobs.get('main')!, keyAt(1));
  await runs.record(jobs.get('branch')!, keyAt(2));
  const lastFor = async (some: object = {}) => (await runs.withKey(jobOf('reader', 3, some), keyAt(3)))?.job.id;
  return { doubted, lastFor };
}

it('a branch gets the latest run of both sections, and a protected ref that of its own', async () => {
  const { lastFor } = await afterTwoRuns();
  expect(await lastFor()).toBe('branch');
  expect(await lastFor({ hasProtectedResults: true })).toBe('main');
});

it('an entry on which the members disagree hides the earlier one of the other section', async () => {
  const { doubted, lastFor } = await afterTwoRuns();
  doubted.add('branch');
  expect(await lastFor()).toBeUndefined();
});

it('a run that a protected ref with local changes cannot trust hides the earlier one too', async () => {
  const { lastFor } = await afterTwoRuns();
  expect(await lastFor({ spec: { command: ['true'], labels: { 'ref.protected': 'true' } } })).toBeUndefined();
});
