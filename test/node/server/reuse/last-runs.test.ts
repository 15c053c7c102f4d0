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
  const store = {
    put: async ({ key }: ResultName, bytes: Uint8Array) => void entries.set(key, bytes),
    get: async ({ key }: ResultName) => entries.get(key) ?? null,
  };
  const jobs = new Map(
    [jobOf('main', 1, { hasProtectedResults: true }), jobOf('branch', 2)].map((job) => [job.id as string, job]),
  );
  const runs = new LastRuns({ store, jobs: { find: async (id) => jobs.get(id) ?? null } });
  await runs.record(jobs.get('main')!, keyAt(1));
  await runs.record(jobs.get('branch')!, keyAt(2));
  const lastFor = async (some: object = {}) => (await runs.withKey(jobOf('reader', 3, some), keyAt(3)))?.job.id;
  const runAgain = (id: string) => runs.record(jobs.get(id)!, keyAt(3));
  return { entries, lastFor, runAgain };
}

it('a branch gets the latest run of both sections, and a protected ref that of its own', async () => {
  const { lastFor } = await afterTwoRuns();
  expect(await lastFor()).toBe('branch');
  expect(await lastFor({ hasProtectedResults: true })).toBe('main');
});

it('a protected run replaces that of a branch', async () => {
  const { lastFor, runAgain } = await afterTwoRuns();
  await runAgain('main');
  expect(await lastFor()).toBe('main');
});

it("the loss of a branch's entry does not bring back the protected result that it has replaced", async () => {
  const { entries, lastFor } = await afterTwoRuns();
  for (const [key, bytes] of entries) if (String(bytes).startsWith('branch')) entries.delete(key);
  expect(await lastFor()).toBeUndefined();
  expect(await lastFor({ hasProtectedResults: true })).toBe('main');
});

it('a protected ref takes no run of a branch, even if its own entry names one', async () => {
  const { entries, lastFor } = await afterTwoRuns();
  for (const key of entries.keys()) entries.set(key, Buffer.from('branch'));
  expect(await lastFor({ hasProtectedResults: true })).toBeUndefined();
});

it('a run that a protected ref with local changes cannot trust hides the earlier one too', async () => {
  const { lastFor } = await afterTwoRuns();
  expect(await lastFor({ spec: { command: ['true'], labels: { 'ref.protected': 'true' } } })).toBeUndefined();
});
