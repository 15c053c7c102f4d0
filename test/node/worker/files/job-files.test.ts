import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { JobFiles, type JobFilesDependencies } from '../../../../node/worker/files/job-files.ts';
import { removeFolder } from '../../../../node/worker/images/own-user-namespace.ts';
import { InputWaits } from '../../../../node/worker/files/input-waits.ts';
import type { JobTreeStore, OutputLocations } from '../../../../node/blobs/api/job-trees.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { AttemptEnd, LiveJob, Job } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { ending, FAILED, jobId } from '../../../src/builders.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';

const ROOT = `sha256:${'ab'.repeat(32)}`;
const OTHER = `sha256:${'cd'.repeat(32)}`;
const LEFT = { rootDigest: OTHER, entries: 1, bytes: 1 };

let temp: TempFolder;
beforeEach(async () => {
  temp = await makeTempFolder('job-files');
});
afterEach(async () => {
  vi.useRealTimers();
  await temp.remove();
});

const trees: JobTreeStore = {
  materialise: (_parts, folder) => mkdir(folder),
  dateInputs: () => expect.unreachable(),
  lendInputs: () => expect.unreachable(),
  takeBackInputs: () => expect.unreachable(),
  detachFolders: () => expect.unreachable(),
  keep: async () => null,
  giveWay: () => expect.unreachable(),
  checkDisk: async () => 0,
};
const DISK_FULL = new Fault('diskFull', 'no room', { causedBy: 'machine' });
const isFull = () => Promise.reject(DISK_FULL);

function open(some: Partial<Omit<JobFilesDependencies, 'trees'>> & { readonly trees?: Partial<JobTreeStore> } = {}) {
  const logger = pino({ level: 'silent' });
  const waits = { set() {}, clear() {} };
  const caches = { restore: async () => [], store: async () => null };
  const all = {
    findJob: async () => null,
    caches,
    waits,
    level: () => 2,
    logger,
    ...some,
    trees: { ...trees, ...some.trees },
  };
  return JobFiles.open({ ...all, removeFolder, idleBytes: () => 0 }, temp.path);
}

const live = (inputs: JobSpec['inputs']): LiveJob =>
  ({ id: jobId(1), spec: { command: ['true'], inputs }, current: { attempt: 2 } }) as unknown as LiveJob;
const key = { job: jobId(1), attempt: 2 };

function jobWith(some: Partial<JobSpec>): Pick<Job, 'spec' | 'plan'> {
  const spec = { command: ['true'], retention: '1h', ...some };
  return { spec, plan: planOf(spec) };
}

describe('the inputs of an attempt', () => {
  it.each([
    [{ uid: 65534, gid: 65534 }, 'ready'],
    [null, 'failed'],
  ] as const)('without room for copies, for the user %j, are %s', async (owner, kind) => {
    const materialise: JobTreeStore['materialise'] = (_parts, folder, _signal, sharing) =>
      sharing === 'shared' ? mkdir(folder) : isFull();
    const files = await open({ trees: { materialise, lendInputs: isFull } });
    expect(await files.prepare(live({ rootDigest: ROOT }), 'own', { borrowers: 'team', owner })).toMatchObject({
      kind,
    });
  });

  const caches = [{ key: 'lint', path: './.ruff_cache/' }];
  const jobOf = (spec: object, more = {}) =>
    ({ ...live({}), spec: { ...live({ rootDigest: ROOT }).spec, ...spec }, ...more }) as LiveJob;

  it.each([
    ['nothing else', {}, {}, ['shared']],
    ['a cache', { caches }, {}, ['own', 'restored', 'dated beside .ruff_cache']],
    ['a missing cache', { caches: [{ key: 'missing', path: 'vendor' }] }, {}, ['own', 'dated beside ']],
    ['a cache that it only writes', { caches: [{ ...caches[0], mode: 'write' }] }, {}, ['shared']],
    ['an image', { image: 'debian' }, {}, ['own from its start']],
    ['an image, as an action of Bazel', { image: 'debian' }, { shared: { key: 'action', holders: 1 } }, ['shared']],
    ['a request', { env: { QUORATE_INPUT_TIME: 'start' } }, {}, ['own from its start']],
    ['a cache and the fixed time', { caches, env: { QUORATE_INPUT_TIME: 'fixed' } }, {}, ['shared', 'restored']],
  ])('of a job with %s have the right time', async (_name, spec, more, expected) => {
    const steps: string[] = [];
    const files = await open({
      trees: {
        materialise: async (_parts, _folder, _signal, sharing, terms) =>
          void steps.push(terms?.isDated !== true ? sharing! : `${sharing} from its start`),
        dateInputs: async (_folder, paths) => void steps.push(`dated beside ${paths.join()}`),
      },
      caches: {
        async restore({ spec }) {
          const restored = (spec.caches ?? []).filter(({ key, mode }) => mode !== 'write' && key !== 'missing');
          if (restored.length > 0) steps.push('restored');
          return restored;
        },
        store: async () => null,
      },
    });
    await files.prepare(jobOf(spec, more));
    expect(steps).toEqual(expected);
  });

  it('that fit only as shared files come without caches, unless the job insists on their time', async () => {
    const materialise: JobTreeStore['materialise'] = (_parts, folder, _signal, sharing) =>
      sharing === 'shared' ? mkdir(folder) : isFull();
    const restore = vi.fn();
    const store = vi.fn<JobFilesDependencies['caches']['store']>(async () => null);
    const files = await open({ trees: { materialise }, caches: { restore, store } });
    expect(await files.prepare(jobOf({ env: { QUORATE_INPUT_TIME: 'start' } }))).toMatchObject({ kind: 'failed' });
    expect(await files.prepare(jobOf({ caches }))).toMatchObject({ kind: 'ready' });
    const end = await files.withOutputs(key, jobWith({ caches }), FAILED);
    expect(end.reason).toContain('it ran without its caches');
    expect(restore).not.toHaveBeenCalled();
    expect(store.mock.calls[0]?.[0].spec.caches).toEqual([]);
  });

  it('are its tree and the outputs of other jobs, each at its path', async () => {
    const asked: unknown[] = [];
    const files = await open({
      trees: { materialise: async (parts, folder) => void asked.push(parts, folder) },
      findJob: async () => ({ past: [ending(), { ...ending(), outputs: LEFT }] }),
    });
    const outputsOf = [{ job: jobId(2) }, { job: jobId(3), at: 'deep' }];
    const prepared = await files.prepare(live({ rootDigest: ROOT, outputsOf }));
    const folder = join(temp.path, 'staging', `${jobId(1)}-2`);
    expect(prepared).toEqual({
      kind: 'ready',
      folder,
      hasOwner: false,
      transfers: expect.stringContaining('got its files'),
    });
    const parts = [
      { root: parseName(ROOT), at: '' },
      { root: parseName(OTHER), at: '' },
      { root: parseName(OTHER), at: 'deep' },
    ];
    expect(asked).toEqual([parts, folder]);
  });

  it('are empty for a job without outputs', async () => {
    const asked: unknown[] = [];
    const files = await open({
      trees: { materialise: async (parts) => void asked.push(parts) },
      findJob: async () => ({ past: [ending()] }),
    });
    await files.prepare(live({ outputsOf: [{ job: jobId(2) }] }));
    expect(asked).toEqual([[]]);
  });

  it('fail the attempt with the reason when they are invalid', async () => {
    const files = await open({
      trees: { materialise: () => Promise.reject(new Rejection('invalidTree', 'it is no folder')) },
    });
    expect(await files.prepare(live({ rootDigest: ROOT }))).toEqual({
      kind: 'failed',
      end: { ...FAILED, exitCode: null, reason: 'its inputs: it is no folder' },
    });
  });

  it.each(['../x', '/x', 'a/../../x'])('fail the attempt when their path %s is outside of its folder', async (at) => {
    const files = await open({ findJob: async () => ({ past: [{ ...ending(), outputs: LEFT }] }) });
    expect(await files.prepare(live({ outputsOf: [{ job: jobId(2), at }] }))).toMatchObject({
      kind: 'failed',
      end: { outcome: 'failed', reason: expect.stringContaining(at) },
    });
  });

  it('fail the attempt when they come from a job that is no longer kept', async () => {
    const prepared = await (await open()).prepare(live({ outputsOf: [{ job: jobId(2) }] }));
    expect(prepared).toMatchObject({ kind: 'failed', end: { outcome: 'failed' } });
  });

  it.each([
    [new Fault('timedOut', 'no answer'), { outcome: 'lost', reason: 'its inputs: no answer' }],
    [new Rejection('notFound', 'it is nowhere'), { outcome: 'failed', reason: 'its inputs: it is nowhere' }],
    [
      new Rejection('notFound', `the blob ${ROOT} does not exist in the cluster`),
      { outcome: 'failed', reason: expect.stringMatching(/gave way to newer content .* retry the job that made it/) },
    ],
  ])('that are temporarily unavailable are retried before the attempt ends: %s', async (error, end) => {
    vi.useFakeTimers();
    let tries = 0;
    const files = await open({
      trees: {
        materialise() {
          tries += 1;
          return Promise.reject(error);
        },
      },
    });
    const prepared = files.prepare(live({ rootDigest: ROOT }));
    await vi.runAllTimersAsync();
    expect(await prepared).toMatchObject({ kind: 'failed', end });
    expect(tries).toBe(3);
  });

  it('that this machine cannot write are left to another machine at once', async () => {
    let tries = 0;
    const files = await open({
      trees: { materialise: () => ((tries += 1), isFull()), checkDisk: isFull },
    });
    expect(await files.prepare(live({ rootDigest: ROOT }))).toMatchObject({
      kind: 'failed',
      end: { outcome: 'lost', causedBy: 'machine', reason: 'its inputs: no room' },
    });
    expect(tries).toBe(1);
  });

  it('that are too large for a disk with free space are not the fault of this machine', async () => {
    const files = await open({ trees: { materialise: isFull } });
    const prepared = await files.prepare(live({ rootDigest: ROOT }));
    expect(prepared).toMatchObject({ kind: 'failed', end: { outcome: 'lost', reason: 'its inputs: no room' } });
    expect(prepared).not.toHaveProperty('end.causedBy');
    expect(await files.canStore()).toBe(true);
  });

  it('that are on unreachable members are awaited, and the reason is known meanwhile', async () => {
    vi.useFakeTimers();
    const waits = new InputWaits();
    const reasons: (string | null)[] = [];
    const files = await open({
      waits,
      trees: {
        async materialise(_parts, folder) {
          reasons.push(waits.reasonOf(key));
          if (reasons.length < 20) throw new Fault('blobUnavailable', '2 members cannot be reached');
          await mkdir(folder);
        },
      },
    });
    const prepared = files.prepare(live({ rootDigest: ROOT }));
    for (let turn = 0; turn < 20; turn += 1) await vi.advanceTimersByTimeAsync(30_000);
    expect(await prepared).toMatchObject({ kind: 'ready' });
    expect(reasons.slice(0, 2)).toEqual([null, 'its inputs: 2 members cannot be reached']);
    expect(waits.reasonOf(key)).toBeNull();
  });

  it('of a shared job fail it when they are unavailable, since its client uploads them again', async () => {
    vi.useFakeTimers();
    const error = new Fault('blobUnavailable', '2 members cannot be reached');
    const files = await open({ trees: { materialise: () => Promise.reject(error) } });
    const prepared = files.prepare({ ...live({ rootDigest: ROOT }), shared: { key: 'key', holders: 1 } });
    await vi.runAllTimersAsync();
    expect(await prepared).toMatchObject({ kind: 'failed', end: { outcome: 'failed' } });
  });

  it('are no longer prepared once the attempt is stopped', async () => {
    const files = await open({
      trees: {
        materialise: (_parts, _folder, signal) =>
          new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error))),
      },
    });
    const prepared = files.prepare(live({ rootDigest: ROOT }));
    await new Promise((resolve) => setImmediate(resolve));
    files.stop(key);
    expect(await prepared).toEqual({ kind: 'stopped' });
  });

  it('of an earlier process are removed at the start', async () => {
    await mkdir(join(temp.path, 'staging'));
    await writeFile(join(temp.path, 'staging/old'), '');
    await open();
    expect(await readdir(join(temp.path, 'staging'))).toEqual([]);
  });
});

describe('the outputs of an attempt', () => {
  /** Without waiting for real time. */
  async function endOf(files: JobFiles, end: AttemptEnd): Promise<AttemptEnd> {
    vi.useFakeTimers();
    const result = files.withOutputs(key, jobWith({}), end);
    await vi.runAllTimersAsync();
    return await result;
  }

  it('are stored from its own folders as the spec says', async () => {
    const asked: unknown[] = [];
    const files = await open({
      trees: {
        async keep(places) {
          asked.push(places);
          return LEFT;
        },
      },
    });
    const before = Date.now();
    const end = await files.withOutputs(key, jobWith({ outputs: ['dist'] }), ending());
    expect(end).toEqual({ ...ending(), outputs: LEFT });
    const root = join(temp.path, 'runner/attempts', `${jobId(1)}-2`);
    const places = { work: `${root}/work`, outputs: `${root}/outputs`, patterns: ['dist'] };
    expect(asked).toEqual([
      {
        ...places,
        owner: { job: jobId(1), kind: 'outputs' },
        project: 'default',
        keepUntil: expect.any(Number),
        acknowledge: 'durable',
      },
    ]);
    expect((asked[0] as OutputLocations).keepUntil).toBeGreaterThanOrEqual(before + 60 * 60 * 1000);
  });

  it('of a shared job belong to the build cache and need not be durable immediately, because it can run again', async () => {
    const asked: unknown[] = [];
    const files = await open({ trees: { keep: async (places) => (asked.push(places), LEFT) } });
    const shared = { ...jobWith({ outputs: ['dist'] }), shared: { key: 'key', holders: 1 } };
    await files.withOutputs(key, shared, ending());
    expect(asked).toEqual([expect.objectContaining({ keepUntil: 0, acknowledge: 'written' })]);
  });

  it('leave the end unchanged when there are none', async () => {
    expect(await (await open()).withOutputs(key, jobWith({}), FAILED)).toEqual(FAILED);
  });

  const blamed = { causedBy: 'machine' };
  it.each([
    ['a socket', new Rejection('invalidTree', 'a socket'), ending(), { outcome: 'failed', exitCode: 0 }],
    ['a full disk', DISK_FULL, ending(), { outcome: 'lost', ...blamed }],
    ['a full disk', DISK_FULL, { ...FAILED, reason: 'why' }, { outcome: 'failed', ...blamed }],
    ['a full disk', DISK_FULL, ending({ outcome: 'cancelled' }), { outcome: 'cancelled', ...blamed }],
    ['the limit for blobs', new Fault('diskFull', 'the limit'), ending(), { outcome: 'failed' }],
  ])('that cannot be kept because of %s are reported with the reason: %j', async (_what, error, end, expected) => {
    const files = await open({ trees: { keep: () => Promise.reject(error), checkDisk: isFull } });
    const result = await endOf(files, end);
    const before = end.reason === null ? '' : `${end.reason}; `;
    expect(result).toEqual({ ...end, ...expected, reason: `${before}its outputs could not be kept: ${error.message}` });
  });

  it('that do not fit on the disk fail the attempt below level 2, where the runner would get the job again', async () => {
    const files = await open({ level: () => 1, trees: { keep: isFull } });
    expect(await endOf(files, ending())).toMatchObject({ outcome: 'failed', exitCode: 0 });
  });

  it('that do not fit because of the files of the job are not the fault of this machine', async () => {
    const folders = ['work', 'outputs', 'tmp', 'overlay'].map((name) =>
      join(temp.path, 'runner/attempts', `${jobId(1)}-2`, name),
    );
    const files = await open({
      trees: { keep: isFull, checkDisk: async (removable) => (removable?.join() === folders.join() ? 7 : isFull()) },
    });
    const reason = 'its outputs could not be kept: no room; the files of the job take 7 bytes of the disk';
    expect(await endOf(files, ending())).toEqual({ ...ending(), outcome: 'lost', reason });
  });

  it('are stored once the disk has room again, and are not read before', async () => {
    let checks = 0;
    let tries = 0;
    const files = await open({
      trees: {
        keep: async () => ((tries += 1) === 1 ? isFull() : LEFT),
        checkDisk: async () => ((checks += 1) < 10 ? isFull() : 0),
      },
    });
    expect(await endOf(files, ending())).toEqual({ ...ending(), outputs: LEFT });
    expect(tries).toBe(2);
    expect(checks).toBe(10);
  });

  it('are not retried for a cancelled job', async () => {
    let tries = 0;
    const files = await open({ trees: { keep: () => ((tries += 1), isFull()) } });
    await files.withOutputs(key, jobWith({}), ending({ outcome: 'cancelled' }));
    expect(tries).toBe(1);
  });

  it('are checked again after this machine could not store them, until it can', async () => {
    const disk = { isFull: true, checks: 0 };
    const files = await open({
      trees: {
        keep: isFull,
        checkDisk: async () => ((disk.checks += 1), disk.isFull ? isFull() : 0),
      },
    });
    expect(await files.canStore()).toBe(true);
    expect(disk.checks).toBe(1);
    await endOf(files, ending());
    expect(await files.canStore()).toBe(false);
    disk.isFull = false;
    expect(await files.canStore()).toBe(true);
  });

  it('fail the attempt without being read when they are outside of its folder', async () => {
    const files = await open({ trees: { keep: async () => LEFT } });
    const end = await files.withOutputs(key, jobWith({ outputs: ['dist', '../other'] }), ending());
    expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringContaining('../other') });
    expect(end).not.toHaveProperty('outputs');
  });
});

it.each([
  [5, { outcome: 'succeeded', outputs: LEFT }],
  [Infinity, { outcome: 'lost', reason: 'its outputs could not be kept: too few members' }],
])('outputs wait for unreachable members, and never fail the job (%d refusals)', async (refusals, expected) => {
  vi.useFakeTimers();
  let tries = 0;
  const keep = async () => {
    if ((tries += 1) <= refusals) throw new Fault('peerUnreachable', 'too few members');
    return LEFT;
  };
  const files = await open({ trees: { keep } });
  const end = files.withOutputs(key, jobWith({ outputs: ['a'] }), ending());
  await vi.advanceTimersByTimeAsync(11 * 60_000);
  expect(await end).toMatchObject(expected);
});

it.each(['before', 'during'])('outputs do not wait for members if the job is cancelled %s that wait', async (when) => {
  vi.useFakeTimers();
  const refusals = [new Fault('peerUnreachable', 'too few members')];
  const keep = () => new Promise<never>((_, reject) => refusals.splice(0).forEach(reject));
  const files = await open({ trees: { keep } });
  const cancel = when === 'before' ? { at: 0, by: 'a user' } : null;
  const onEnd = vi.fn();
  void files.withOutputs(key, { ...jobWith({ outputs: ['a'] }), cancel }, ending()).then(onEnd);
  await vi.advanceTimersByTimeAsync(10_000);
  if (when === 'during') files.stop(key);
  await vi.advanceTimersByTimeAsync(0);
  expect(onEnd).toHaveBeenCalledOnce();
});

describe('while the bucket fails', () => {
  const fault = new Fault('bucketUnavailable', 'the bucket has failed');
  const shared = { key: 'key', holders: 1 };

  it.each([
    ['a job', {}],
    ['a shared job', { shared }],
  ])('%s waits for its inputs, and says why', async (_what, more) => {
    vi.useFakeTimers();
    const waits = new InputWaits();
    const materialise = vi.fn<JobTreeStore['materialise']>().mockRejectedValue(fault);
    const files = await open({ waits, trees: { materialise } });
    const prepared = files.prepare({ ...live({ rootDigest: ROOT }), ...more });
    await vi.advanceTimersByTimeAsync(LIMITS.bucketWaitMs / 2);
    expect(waits.reasonOf(key)).toBe('its inputs: the bucket has failed');
    materialise.mockResolvedValue();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await prepared).toMatchObject({ kind: 'ready' });
  });

  it('an attempt that has waited in vain is lost, and does not call its inputs missing', async () => {
    vi.useFakeTimers();
    const files = await open({ trees: { materialise: () => Promise.reject(fault) } });
    const prepared = files.prepare({ ...live({ rootDigest: ROOT }), shared });
    await vi.advanceTimersByTimeAsync(LIMITS.bucketWaitMs + 60_000);
    expect(await prepared).toMatchObject({ end: { outcome: 'lost', reason: 'its inputs: the bucket has failed' } });
  });

  it('outputs wait for room, and the job says why', async () => {
    vi.useFakeTimers();
    const waits = new InputWaits();
    const keep = vi.fn<JobTreeStore['keep']>().mockRejectedValue(fault);
    const files = await open({ waits, trees: { keep } });
    const end = files.withOutputs(key, jobWith({ outputs: ['a'] }), ending());
    await vi.advanceTimersByTimeAsync(LIMITS.bucketWaitMs / 2);
    expect(waits.reasonOf(key)).toBe('room for its outputs: the bucket has failed');
    keep.mockResolvedValue(LEFT);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await end).toMatchObject({ outcome: 'succeeded', outputs: LEFT });
    expect(waits.reasonOf(key)).toBeNull();
  });
});
