import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { followNeeds } from '../../../../layers/gitlab/member/pipeline-needs.ts';
import { BLOB_LIMITS, type BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import { NeededBlobs } from '../../../../node/blobs/needed/needed-blobs.ts';
import { NameRelease } from '../../../../node/server/blobs/name-release.ts';
import { NameSizing } from '../../../../node/server/blobs/name-sizing.ts';
import { NeedFeed } from '../../../../node/server/blobs/need-feed.ts';
import { StorageAdmission } from '../../../../node/server/blobs/storage-admission.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import type { Command, CommandResult } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import {
  cancel,
  changeNames,
  createSchedule,
  createToken,
  jobId,
  LOCAL,
  setProject,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { createPipeline } from '../../../src/pipeline-builders.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { testMember } from '../../../support/test-member.ts';

const MB = 1_000_000;
/** The size of a folder with one of the files below. */
const FOLDER = 78;
const TEAM_TOKEN = { ...createToken('t', []), grants: [{ projects: ['other'], scopes: ['jobs:write'] }] } as Command;
const logger = pino({ level: 'silent' });

/** A node with 20 MB of blob space, on which `team` may store `quota` bytes. */
async function setUp(quota: number | null, limits: Partial<BlobLimits> = {}) {
  const applied = TestReplica.founded();
  applied.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  if (quota !== null) applied.local(setProject('team', { limits: { storageBytes: quota } }));
  const folders = new Map<string, Uint8Array>();
  const reads: string[] = [];
  const read = async ({ hash }: { readonly hash: string }): Promise<Uint8Array> => {
    reads.push(hash);
    return folders.get(hash) ?? Promise.reject(new Rejection('notFound', 'no member has it'));
  };
  const needed = new NeededBlobs(
    { read, stat: async () => null, space: () => 20 * MB, logger, clock: () => 0 },
    { ...BLOB_LIMITS, ...limits },
  );
  const replica = {
    state: applied.state,
    barrier: async () => {},
    propose: (by: Principal, commands: readonly Command[]): Promise<readonly CommandResult[]> =>
      admission.pass(by, commands, async (admitted) => {
        const results = applied.propose(by, admitted);
        feed.changed(applied.last.events);
        return results;
      }),
  };
  const blobs = { need: async (change: Parameters<NeededBlobs['change']>[0]) => needed.change(change) };
  const feed = new NeedFeed(testMember({ replica }), {
    layers: [{ followNeeds }],
    jobs: { find: async () => null, allOfGroup: async () => [] },
    blobs,
  });
  const measure = (project: string) => needed.measure(project, 'exact');
  const names = new NameRelease(testMember({ replica, logger }), () => null, measure);
  const sizing = new NameSizing(testMember({ replica, logger }), { stat: async () => ({ size: 3 * MB }) });
  const admission = new StorageAdmission(testMember({ replica }), { feed, names, sizing, blobs: needed });
  /** Each file is a letter and its size in MB, such as `a2`. */
  const tree = (...names: readonly string[]): string => {
    const files = names.map((name) => {
      const digest = { ...digestOf(Buffer.from(name)), size: Number(name.slice(1)) * MB };
      return { name: name.slice(0, 1), digest, executable: false, mode: null };
    });
    const bytes = encodeDirectory({ files, directories: [], symlinks: [] });
    folders.set(digestOf(bytes).hash, bytes);
    return formatName(digestOf(bytes));
  };
  const spec = (rootDigest: string, project = 'team/web') => ({ command: ['true'], project, inputs: { rootDigest } });
  const job = (n: number, root: string, project?: string) => submit(n, { spec: spec(root, project) });
  const named = (space: string, name: string, file: string, ttlMs: number | null = null) =>
    changeNames([space, 'team', name], {
      content: 'tree',
      digest: tree(file),
      bytes: Number(file.slice(1)) * MB,
      ttlMs,
    });
  const sources = (file: string) => named('pipeline', tree(file), file, LIMITS.pipelineTtlMs);
  const propose = (...commands: Command[]) => replica.propose(LOCAL, commands);
  const codes = async (...commands: Command[]) => (await propose(...commands)).map((one) => one.ok || one.code);
  const inputsOf = async (project: string) => (await admission.inputsOf([project], 'linearizable'))[0];
  return { applied, replica, reads, tree, spec, job, named, sources, propose, codes, inputsOf };
}

it('an image of an earlier version gets a second tag without being charged again', async () => {
  const { applied, propose } = await setUp(8 * MB);
  const [digest = '', ...parts] = ['manifest', 'layer'].map((text) => formatName(digestOf(Buffer.from(text))));
  const image = { content: 'blob', digest, parts, bytes: 6 * MB } as const;
  applied.local(changeNames(['image', 'team', `app@${digest}`], image));
  const copy = changeNames(['image', 'team', `copy@${digest}`], { ...image, sizes: [3 * MB, 3 * MB] });
  expect(await propose(copy)).toMatchObject([{ ok: true }]);
  expect(applied.state.names.bytes.of('team')).toBe(6 * MB);
});

describe('the inputs of a project', () => {
  it('are refused above its quota, with its use, until jobs have ended', async () => {
    const { tree, job, propose, codes, inputsOf } = await setUp(5 * MB);
    expect(await codes(job(1, tree('a3')))).toEqual([true]);
    const used = await inputsOf('team');
    expect(used).toBe(3 * MB + FOLDER);
    const message =
      'the project team stores 2.9MiB of 4.8MiB in inputs, outputs, caches and images, and this needs 2.9MiB more (storage)';
    const limit = { name: 'storage', value: 5 * MB };
    expect(await propose(job(2, tree('b3')))).toEqual([{ ok: false, code: 'storageFull', message, limit }]);
    expect(await codes(job(3, tree('b3'), 'other'), submit(4, { spec: { project: 'team' } }))).toEqual([true, true]);
    await propose({ kind: 'cancel', job: jobId(1), mode: 'any' });
    expect(await inputsOf('team')).toBe(0);
    expect(await codes(job(2, tree('b3')))).toEqual([true]);
  });

  it('are not needed for a job to make room at the limit', async () => {
    const { applied, named, propose, codes } = await setUp(5 * MB);
    await propose(named('cache', 'old', 'a2'), named('file', 'toolchain', 'b3'));
    expect(await codes(submit(1, { spec: { project: 'team/web' } }))).toEqual([true]);
    expect(Array.from(applied.state.names.values(), ({ name }) => name)).toEqual(['toolchain']);
  });

  it.each(['retry', 'triggerSchedule'] as const)('are not needed for a %s to make room either', async (kind) => {
    const { applied, named, propose, codes } = await setUp(5 * MB);
    const spec = { command: ['true'], project: 'team/web' };
    applied.local(createSchedule('nightly', { spec }), submit(1, { spec }), cancel(1));
    const record = applied.job(1) as FinalJob;
    await propose(named('cache', 'old', 'a2'), named('file', 'toolchain', 'b3'));
    const command: Command =
      kind === 'retry'
        ? { kind, job: record.id, record }
        : { kind, name: 'nightly', project: 'team/web', job: jobId(2) };
    expect(await codes(command)).toEqual([true]);
  });

  it('do not give way for a job that the caller may not submit', async () => {
    const { applied, replica, named, propose } = await setUp(5 * MB);
    await propose(named('cache', 'old', 'a2'), named('file', 'toolchain', 'b3'));
    applied.local(TEAM_TOKEN);
    const job = submit(1, { spec: { project: 'team/web' } });
    const results = await replica.propose({ kind: 'token', id: 'token:t', token: 't' as TokenId }, [job]);
    expect(results).toMatchObject([{ code: 'forbidden' }]);
    expect(applied.state.names.size).toBe(2);
  });

  it('count once and are read once, whatever the number of jobs and trees that share them', async () => {
    const { reads, tree, job, codes } = await setUp(5 * MB);
    const same = Array.from({ length: 100 }, (_, at) => job(1 + at, tree('a3')));
    expect(new Set(await codes(...same))).toEqual(new Set([true]));
    expect(reads).toHaveLength(1);
    expect(await codes(job(101, tree('a3', 'b1')), job(102, tree('a3', 'c0')))).toEqual([true, true]);
  });

  it('that arrive at the same time are admitted as far as they fit', async () => {
    const { tree, job, codes } = await setUp(5 * MB);
    const all = await Promise.all(['a2', 'b2', 'c2', 'c2'].map((file, at) => codes(job(1 + at, tree(file)))));
    expect(all.flat()).toEqual([true, true, 'storageFull', 'storageFull']);
  });

  it('are refused for single lines of a batch', async () => {
    const { tree, job, codes } = await setUp(5 * MB);
    const lines = [job(1, tree('a3')), job(2, tree('b3')), submit(3), job(4, tree('a3'))];
    expect(await codes(...lines)).toEqual([true, 'storageFull', true, true]);
  });

  it('do not let a job overtake the one that it depends on', async () => {
    const { tree, job, codes } = await setUp(5 * MB);
    const dependent = submit(2, { spec: { dependsOn: [{ job: jobId(1) }] } });
    expect(await Promise.all([codes(job(1, tree('a3'))), codes(dependent)])).toEqual([[true], [true]]);
  });

  it('include those of schedules and of retried jobs, and share the quota with names', async () => {
    const { applied, tree, spec, job, named, propose, codes } = await setUp(5 * MB);
    await propose(job(1, tree('a3')), { kind: 'cancel', job: jobId(1), mode: 'any' });
    expect(await codes(createSchedule('nightly', { spec: spec(tree('b3')) }))).toEqual([true]);
    for (const refused of [
      { kind: 'retry', job: jobId(1), record: applied.job(1) } as Command,
      createSchedule('hourly', { spec: spec(tree('c3')) }),
      { kind: 'setSchedule', name: 'nightly', change: { spec: spec(tree('c6')) } } as const,
      named('file', 'x', 'c3'),
    ]) {
      expect(await codes(refused)).toEqual(['storageFull']);
    }
    expect(await codes(named('file', 'x', 'c1'))).toEqual([true]);
    expect(await codes(job(2, tree('d1')))).toEqual(['storageFull']);
  });

  it('displace its least recently used caches and sources at its quota, if that is enough', async () => {
    const { applied, tree, job, named, sources, codes } = await setUp(9 * MB);
    // A tool has chosen the first name, so it stays although it is in the space of pipelines.
    for (const command of [named('pipeline', 'a', 'a3'), sources('b3'), named('cache', 'c', 'c3')]) {
      applied.at += 1;
      await codes(command);
    }
    applied.local(createPipeline(1, { project: 'team' }));
    const names = () => Array.from(applied.state.names.values(), ({ name }) => name);
    expect(await codes(job(1, tree('d7')))).toEqual(['storageFull']);
    expect(names()).toEqual(['a', tree('b3'), 'c']);
    expect(await codes(job(1, tree('d2')))).toEqual([true]);
    expect(names()).toEqual(['a', 'c']);
  });

  it('displace caches by their number of files only if the caches have most of them', async () => {
    const { applied, tree, job, named, codes } = await setUp(100 * MB, { projectFiles: 8 });
    await codes(named('cache', 'a', 'a0'));
    expect(await codes(job(1, tree('b0', 'c0', 'd0', 'e0', 'f0', 'g0', 'h0', 'i0')))).toEqual(['storageFull']);
    expect(applied.state.names.size).toBe(1);
    await codes(named('cache', 'b', 'b0'), named('cache', 'c', 'c0'));
    expect(await codes(job(1, tree('d0', 'e0')))).toEqual([true]);
    expect(applied.state.names.size).toBe(1);
  });

  it('are not revealed to a token of another project', async () => {
    const { applied, replica, tree, job } = await setUp(MB);
    applied.local(TEAM_TOKEN);
    const results = await replica.propose({ kind: 'token', id: 'token:t', token: 't' as TokenId }, [
      job(1, tree('a3')),
    ]);
    expect(results).toMatchObject([{ code: 'forbidden' }]);
  });
});

describe('half of the blob space', () => {
  it.each([null, 1000 * MB])('is the most that a team with the quota %s keeps', async (quota) => {
    const { tree, job, named, propose, codes } = await setUp(quota);
    await propose(TEAM_TOKEN);
    expect(await codes(job(1, tree('a5')), named('file', 'x', 'b4'))).toEqual([true, true]);
    const limit = { name: 'blobSpaceBytes', value: 10 * MB };
    const message = expect.stringMatching(/^the project team keeps 8\.6MiB .* may use 9\.5MiB/);
    expect(await propose(job(2, tree('c2'), 'team/api'))).toMatchObject([{ code: 'storageFull', limit, message }]);
    expect(await codes(named('file', 'y', 'c2'))).toEqual(['storageFull']);
    expect(await codes(job(3, tree('c9'), 'other'))).toEqual([true]);
  });

  it('is not used up by caches and by the sources of earlier pipelines', async () => {
    const { applied, tree, job, named, sources, codes } = await setUp(null);
    await codes(TEAM_TOKEN);
    expect(await codes(named('cache', 'a', 'a6'), sources('b6'))).toEqual([true, true]);
    expect(await codes(job(1, tree('c9'), 'team'), sources('d6'))).toEqual([true, true]);
    expect(applied.state.names.size).toBe(3);
  });

  it('counts the sources of a running pipeline once, with its name and its jobs', async () => {
    const { tree, job, sources, codes } = await setUp(null);
    await codes(TEAM_TOKEN);
    const pipeline = (n: number, file: string) => ({
      ...createPipeline(n, { project: 'team' }),
      sources: [tree(file)],
    });
    expect(await codes(sources('a6'), pipeline(1, 'a6'))).toEqual([true, true]);
    expect(await codes(job(1, tree('a6'), 'team'))).toEqual([true]);
    expect(await codes(pipeline(2, 'b6'))).toEqual(['storageFull']);
  });

  it('is no limit for any project until a token is limited to projects', async () => {
    const { tree, job, codes, inputsOf } = await setUp(null);
    // Lets the feed start, so that it has to notice the token.
    await inputsOf('ci');
    expect(await codes(job(1, tree('a11'), 'ci'), TEAM_TOKEN)).toEqual([true, true]);
    expect(await codes(job(2, tree('b1'), 'ci'))).toEqual(['storageFull']);
  });

  it('is no limit for the project default until a project has settings', async () => {
    const { tree, job, codes } = await setUp(null);
    await codes(TEAM_TOKEN);
    expect(await codes(job(1, tree('a11'), 'default'), setProject('team', {}))).toEqual([true, true]);
    expect(await codes(job(2, tree('b1'), 'default'))).toEqual(['storageFull']);
  });
});
