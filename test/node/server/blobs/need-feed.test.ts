import { describe, expect, it } from 'vitest';
import type { ContentNeed, NeededChange } from '../../../../node/blobs/needed/needs.ts';
import { NeedFeed } from '../../../../node/server/blobs/need-feed.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import type { Job, JobState, UnfinishedJob } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { Tables } from '../../../../src/state/tables/tables.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { ending, jobId } from '../../../src/builders.ts';
import { testMember } from '../../../support/test-member.ts';

const tree = (digit: string): string => `sha256:${digit.repeat(64)}`;
const settled = () => new Promise((resolve) => setImmediate(resolve));

function job(n: number, state: JobState, some: Partial<JobSpec> = {}, left?: string): Job {
  const spec = { command: ['true'], ...some };
  const outputs = left === undefined ? {} : { outputs: { rootDigest: left, entries: 1, bytes: 1 } };
  const past = [{ ...ending(), ...outputs }];
  return { id: jobId(n), state, spec, plan: planOf(spec), past, ...(state === 'succeeded' && { finalAt: 1 }) } as never;
}

/** Replicated state of a few jobs, and what the thread of the blobs believes to be needed. */
class FollowedFeed {
  readonly jobs = new Map<JobId, UnfinishedJob>();
  readonly stored = new Map<JobId, Job>();
  readonly looked: JobId[] = [];
  readonly names = new Tables().names;
  readonly schedules = new Tables().schedules;
  trees: Set<string> | null = null;
  blobs: Set<string> | null = null;
  updates = 0;
  readonly feed: NeedFeed;

  constructor(barrier: () => Promise<void> = async () => {}) {
    const state = Object.assign(new ClusterState([]), {
      jobs: this.jobs,
      names: this.names,
      schedules: this.schedules,
    });
    this.feed = new NeedFeed(testMember({ replica: { state, barrier } }), {
      layers: [],
      jobs: {
        allOfGroup: async () => [],
        find: async (id) => {
          this.looked.push(id);
          return this.stored.get(id) ?? null;
        },
      },
      blobs: { need: (change) => this.#take(change) },
    });
  }

  /** Like apply, it changes the state first and then emits the events. */
  async put(changed: Job, before: JobState | null): Promise<void> {
    if (changed.state === 'succeeded') {
      this.jobs.delete(changed.id);
      this.stored.set(changed.id, changed);
    } else this.jobs.set(changed.id, changed as UnfinishedJob);
    this.feed.changed([{ kind: 'job', job: changed, before }]);
    await settled();
  }

  async name(key: string, name: ContentName | null): Promise<void> {
    if (name === null) this.names.delete(key);
    else this.names.set(key, name);
    this.feed.changed([{ kind: 'contentName', key, name }]);
    await settled();
  }

  #take(change: NeededChange): void {
    if (change.kind === 'limits') return;
    this.updates += 1;
    if (change.kind === 'all') {
      this.trees = new Set();
      this.blobs = new Set();
    }
    const setOf = ({ content }: ContentNeed) => (content === 'tree' ? this.trees : this.blobs);
    for (const need of change.kind === 'all' ? [] : change.dropped) expect(setOf(need)?.delete(need.digest)).toBe(true);
    for (const need of change.kind === 'all' ? change.needed : change.added) setOf(need)?.add(need.digest);
  }
}

describe('the trees that are needed', () => {
  it('include the inputs of each unfinished job once', async () => {
    const followed = new FollowedFeed();
    await followed.feed.start();
    expect(followed.trees).toEqual(new Set());
    const inputs = { rootDigest: tree('a') };
    await followed.put(job(1, 'queued', { inputs }), null);
    await followed.put(job(2, 'queued', { inputs }), null);
    await followed.put(job(1, 'running', { inputs }), 'queued');
    await followed.put(job(1, 'succeeded', { inputs }), 'running');
    expect(followed.trees).toEqual(new Set([tree('a')]));
    expect(followed.updates).toBe(2);
    await followed.put(job(2, 'succeeded', { inputs }), 'queued');
    expect(followed.trees).toEqual(new Set());
    await followed.put(job(2, 'queued', { inputs }), 'succeeded');
    expect(followed.trees).toEqual(new Set([tree('a')]));
  });

  it('include the outputs of jobs on which others depend, in any order of submission', async () => {
    const followed = new FollowedFeed();
    await followed.feed.start();
    const dependsOn = [{ job: jobId(1) }, { job: jobId(2) }];
    await followed.put(job(1, 'running'), null);
    await followed.put(job(2, 'running'), null);
    await followed.put(job(2, 'succeeded', {}, tree('b')), 'running');
    expect(followed.trees).toEqual(new Set());
    await followed.put(job(3, 'waiting', { dependsOn }), null);
    await followed.put(job(4, 'waiting', { dependsOn }), null);
    expect(followed.trees).toEqual(new Set([tree('b')]));
    await followed.put(job(1, 'succeeded', {}, tree('a')), 'running');
    expect(followed.trees).toEqual(new Set([tree('a'), tree('b')]));
    await followed.put(job(3, 'succeeded', { dependsOn }), 'running');
    expect(followed.trees).toEqual(new Set([tree('a'), tree('b')]));
    await followed.put(job(4, 'succeeded', { dependsOn }), 'running');
    expect(followed.trees).toEqual(new Set());
    expect(followed.looked).toEqual([jobId(2)]);
  });

  it('are counted again after a start and after the state is replaced', async () => {
    const caughtUp = Promise.withResolvers<void>();
    const followed = new FollowedFeed(() => caughtUp.promise);
    const dependsOn = [{ job: jobId(1) }];
    followed.stored.set(jobId(1), job(1, 'succeeded', {}, tree('b')));
    const started = followed.feed.start();
    await followed.put(job(2, 'queued', { dependsOn, inputs: { rootDigest: tree('a') } }), null);
    expect(followed.trees).toBeNull();
    caughtUp.resolve();
    await started;
    await settled();
    expect(followed.trees).toEqual(new Set([tree('a'), tree('b')]));
    expect(followed.updates).toBe(1);
    followed.jobs.clear();
    followed.feed.restored();
    expect(followed.trees).toEqual(new Set());
  });

  it('are reported only once all names are counted, with the changes that were made meanwhile', async () => {
    const followed = new FollowedFeed();
    const named = (digest: string) => ({ space: 's', project: 'p', name: digest, digest, content: 'tree', parts: [] });
    const digests = Array.from({ length: 7000 }, (_, n) => `sha256:${n}`);
    for (const digest of digests) followed.names.set(digest, named(digest) as never);
    await followed.feed.start();
    await followed.name('sha256:0', null);
    await followed.name('sha256:6999', named('sha256:new') as never);
    await followed.feed.ready();
    expect(followed.trees).toEqual(new Set([...digests.slice(1, -1), 'sha256:new']));
    expect(followed.updates).toBe(1);
  });

  it('include the inputs of schedules', async () => {
    const followed = new FollowedFeed();
    const withInputs = (digit: string) => ({ spec: { inputs: { rootDigest: tree(digit) } } }) as never;
    followed.schedules.set('nightly', withInputs('a'));
    await followed.feed.start();
    expect(followed.trees).toEqual(new Set([tree('a')]));
    followed.feed.changed([{ kind: 'schedule', name: 'nightly', schedule: withInputs('b') }]);
    expect(followed.trees).toEqual(new Set([tree('b')]));
    followed.feed.changed([{ kind: 'schedule', name: 'nightly', schedule: null }]);
    expect(followed.trees).toEqual(new Set());
  });

  it('are not reported for jobs without files', async () => {
    const followed = new FollowedFeed();
    await followed.feed.start();
    await followed.put(job(1, 'queued'), null);
    await followed.put(job(1, 'succeeded', {}, tree('a')), 'queued');
    expect(followed.updates).toBe(1);
    expect(followed.looked).toEqual([]);
  });

  it('include named content until its last name is deleted', async () => {
    const followed = new FollowedFeed();
    const named = (content: 'tree' | 'blob', digest: string, ...parts: string[]) =>
      ({ space: 's', project: 'p', name: 'n', content, digest, parts }) as never;
    followed.names.set('before', named('tree', tree('a')));
    await followed.feed.start();
    expect(followed.trees).toEqual(new Set([tree('a')]));
    expect(followed.blobs).toEqual(new Set());
    await followed.name('image', named('blob', tree('b'), tree('c'), tree('d')));
    await followed.name('other', named('blob', tree('e'), tree('c')));
    await followed.name('before', null);
    expect(followed.trees).toEqual(new Set());
    expect(followed.blobs).toEqual(new Set(['b', 'c', 'd', 'e'].map(tree)));
    const updates = followed.updates;
    await followed.name('image', named('blob', tree('b'), tree('c'), tree('d')));
    expect(followed.updates).toBe(updates);
    await followed.name('image', null);
    expect(followed.blobs).toEqual(new Set([tree('e'), tree('c')]));
  });
});
