import { describe, expect, it, onTestFinished } from 'vitest';
import { BazelTables } from '../../../../layers/bazel/state/tables.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { TestRunTables } from '../../../../layers/test-runs/state/tables.ts';
import { describeSettled } from '../../../../node/cli/commands/node/restore.ts';
import { chooseManagers } from '../../../../node/server/leader/manager-choice.ts';
import { settleState } from '../../../../node/server/recovery/settle-state.ts';
import { loadState } from '../../../../node/server/replica/applier.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import { toJobView } from '../../../../src/api/views/job-view.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { storageOf } from '../../../../src/state/admission/quotas.ts';
import { activeBackupSchedule } from '../../../../src/state/cluster/backups.ts';
import { purgedJob } from '../../../../src/state/commands/purge.ts';
import type { RestoreTerms } from '../../../../src/state/content/detach-original.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL, levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { memoryRuleOf } from '../../../../src/state/tables/queries.ts';
import { logKey } from '../../../../src/state/tables/records.ts';
import {
  archiveLogs,
  assign,
  changeNames,
  createSchedule,
  ended,
  ending,
  groupId,
  I1,
  jobId,
  noteInvocation,
  R1,
  R2,
  register,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { fileOf, StoredTrees } from '../../../src/content/cas/stored-trees.ts';
import { announceEngines, setPool } from '../../../src/machine-builders.ts';
import { createPipeline } from '../../../src/pipeline-builders.ts';
import { createTestRun, updateTestRun } from '../../../src/test-run-builders.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { tempFolder } from '../storage/temp-folder.ts';

const trees = new StoredTrees();
/** A file deep in this tree is missing. */
const DAMAGED = trees.add({ a: 'kept', 'b/c/d': 'lost' });
const WHOLE = trees.add({ a: 'kept', 'b/c/d': 'kept' });
const LOST = formatName(fileOf('lost'));
const KEPT = formatName(fileOf('kept'));
const LOST_INPUTS = 'its inputs were not in the restored backup';

/** A replica that expects every command to succeed. */
class Cluster extends TestReplica {
  constructor(level = LATEST_LEVEL) {
    super();
    this.system({ kind: 'createCluster', clusterId: 'cluster', auth: 'loopbackOpen' });
    for (let next = 2; next <= level; next += 1) this.system({ kind: 'raiseLevel', level: next });
    this.system(register(R1, I1));
  }

  override propose(...proposal: Parameters<TestReplica['propose']>) {
    const results = super.propose(...proposal);
    expect(results.filter(({ ok }) => !ok)).toEqual([]);
    return results;
  }

  /** A job with 100 bytes of outputs and 10 of log. @param pack null: its log is not archived */
  run(n: number, rootDigest: string, pack: string | null): void {
    this.local(submit(n));
    this.system(assign(n, 1), ended(n, 1, ending({ outputs: { rootDigest, entries: 4, bytes: 100 }, logBytes: 10 })));
    if (pack !== null) this.system(archiveLogs(pack, 5, n));
  }

  /** Continues as the restored cluster. */
  async restore(missing: 'all' | 'some' | 'none', some: Partial<RestoreTerms & { level: number }> = {}) {
    const store = await openStateStore(await tempFolder());
    onTestFinished(() => store.close());
    await store.write([...this.disk.values()], this.index);
    const blobs = { all: 'all', some: [fileOf('lost')], none: [] } as const;
    const level = levelOf(this.state);
    const succession = {
      clusterId: 'restored',
      original: 'mayRun',
      secrets: 'keep',
      bucket: null,
      level,
      ...some,
    } as const;
    const settled = await settleState(
      store,
      { missing: blobs[missing], readBlob: trees.readBlob },
      { ...succession, layers: STATE_LAYERS },
    );
    this.state = await loadState(store, STATE_LAYERS);
    for await (const value of store.jobs(null))
      this.disk.set(`job ${value.id}`, { table: 'job', key: value.id, value });
    this.system(
      { kind: 'forkCluster', clusterId: 'restored', keep: R2 },
      { kind: 'raiseLevel', level: succession.level },
    );
    return { ...settled, store };
  }

  get names(): readonly string[] {
    return [...this.state.names.values()].map(({ name }) => name).toSorted();
  }
}

const withInputs = (n: number, rootDigest: string): Command => submit(n, { spec: { inputs: { rootDigest } } });
const after = (n: number, before: number): Command => {
  const jobs = [{ job: jobId(before) }];
  return submit(n, { spec: { dependsOn: jobs, inputs: { outputsOf: jobs } } });
};

describe('a restored state', () => {
  it.each([
    [1, LATEST_LEVEL, 'reserve', 'reserve'],
    [1, 1, 'reserve', undefined],
    [2, LATEST_LEVEL, 'enforce', undefined],
  ])('from level %i to %i has the memory rule %s, as after an upgrade', async (from, level, rule, stored) => {
    const cluster = new Cluster(from);
    cluster.system({ kind: 'announceNode', node: R1, addresses: [], http: null, version: '0.2.0' });
    await cluster.restore('none', { level });
    expect(memoryRuleOf(cluster.state, 'default')).toEqual(rule);
    expect(cluster.state.cluster?.memory).toEqual(stored);
  });

  it('keeps only the names whose content is complete', async () => {
    const cluster = new Cluster();
    const [good, bad, inner, outer] = ['1', '2', '3', '4'].map((text) => formatName(fileOf(text)));
    const image = (name: string, digest = '', parts: (string | undefined)[], attributes = {}) =>
      changeNames(['image', 'team', name], { digest, parts: parts.map(String), attributes });
    const index = { lists: 'manifests' };
    cluster.local(
      image('app:outer', outer, [inner], index),
      image(`app@${inner}`, inner, [good, bad], index),
      image(`app@${bad}`, bad, [KEPT, LOST]),
      image(`app@${good}`, good, [KEPT]),
      changeNames(['cache', 'team', 'damaged'], { digest: DAMAGED, content: 'tree' }),
      changeNames(['cache', 'team', 'whole'], { digest: WHOLE, content: 'tree' }),
    );
    const { lost } = await cluster.restore('some');
    expect(cluster.names).toEqual([`app@${good}`, 'whole']);
    expect(lost.names).toEqual({ image: 3, cache: 1 });
    expect(storageOf(cluster.state, 'team').files).toBe(2);
  });

  it('charges only the outputs and logs that exist, also after a purge', async () => {
    const cluster = new Cluster();
    cluster.run(1, DAMAGED, KEPT);
    cluster.run(2, WHOLE, LOST);
    cluster.run(3, WHOLE, null);
    cluster.run(4, WHOLE, KEPT);
    const { lost, store } = await cluster.restore('some');
    expect(lost).toMatchObject({ outputs: 1, logs: 2 });
    expect(storageOf(cluster.state, 'default')).toEqual({ files: 300, logs: 20 });
    expect([1, 2].map((n) => toJobView(cluster.job(n)).attempts[0]?.outputs?.lost)).toEqual([true, undefined]);
    expect([1, 2, 3].map((n) => cluster.job(n).past[0]?.logLost)).toEqual([undefined, true, true]);
    const logs = await Promise.all([1, 2].map((n) => store.get('log', logKey(jobId(n), 1))));
    expect(logs).toMatchObject([{ blob: KEPT }, null]);
    const jobs = [1, 2, 3].map((n) => cluster.job(n)).map((job: Job) => purgedJob(job, job));
    cluster.system({ kind: 'purge', jobs, readAt: cluster.index });
    expect(storageOf(cluster.state, 'default')).toEqual({ files: 100, logs: 10 });
  });

  it.each([1, 2, LATEST_LEVEL])('ends the work whose inputs are lost, at level %d', async (level) => {
    const cluster = new Cluster(level);
    cluster.local(withInputs(1, DAMAGED), withInputs(2, DAMAGED), withInputs(3, WHOLE), after(4, 1));
    cluster.local(submit(5), after(6, 5));
    const outputs = { rootDigest: DAMAGED, entries: 4, bytes: 100 };
    cluster.system(assign(2, 1), assign(5, 1), ended(5, 1, ending({ outputs })));
    cluster.local(
      createSchedule('damaged', { spec: { command: ['true'], inputs: { rootDigest: DAMAGED } } }),
      createSchedule('whole', { spec: { command: ['true'], inputs: { rootDigest: WHOLE } } }),
    );
    const { lost } = await cluster.restore('some');
    expect(lost).toMatchObject({ endedJobs: 3, pausedSchedules: ['default/damaged'] });
    for (const n of [1, 2, 6]) expect(cluster.job(n)).toMatchObject({ state: 'expired', reason: LOST_INPUTS });
    expect([3, 4].map((n) => cluster.job(n).state)).toEqual(['queued', 'cancelled']);
    expect(cluster.schedule('damaged')).toMatchObject({ mode: 'paused', lastError: { message: LOST_INPUTS } });
    expect(cluster.schedule('whole').mode).toBe('active');
  });

  function withHistory(): Cluster {
    const cluster = new Cluster();
    cluster.run(1, WHOLE, KEPT);
    const results = { digest: WHOLE, bytes: 7, reports: [] };
    cluster.local(createTestRun('a'), updateTestRun('a', 1, { result: 'failed', results }));
    cluster.local(noteInvocation('build', 0, 3, { exitCode: 1 }), createPipeline(1));
    cluster.local(submit(2, { spec: { group: groupId(1) } }), withInputs(3, trees.add({})));
    return cluster;
  }

  it('keeps the records of what has happened when all content is lost', async () => {
    const cluster = withHistory();
    const settled = await cluster.restore('all');
    const { testRuns } = cluster.state.of(TestRunTables);
    const { invocations } = cluster.state.of(BazelTables);
    const { pipelines } = cluster.state.of(GitlabTables);
    expect(testRuns.get('a')).toMatchObject({ state: 'failed', results: null, problem: expect.any(String) });
    expect([...invocations.values()]).toMatchObject([{ exitCode: 1, events: { last: 3, lost: true } }]);
    expect(pipelines.get(groupId(1))).toMatchObject({ status: 'canceled', problem: expect.stringMatching(/plan/) });
    expect([2, 3].map((n) => cluster.job(n).state)).toEqual(['cancelled', 'queued']);
    expect(cluster.names).toEqual([]);
    expect(storageOf(cluster.state, 'default')).toEqual({ files: 0, logs: 0 });
    expect(describeSettled(settled)).toEqual([expect.stringMatching(/the logs of 1 attempt\n.*results of 1 test run/)]);
  });

  it('is unchanged when nothing is missing', async () => {
    const cluster = withHistory();
    const twin = withHistory();
    expect(describeSettled(await cluster.restore('none'))).toEqual([]);
    for (const table of ['contentName', 'testRun', 'invocation', 'pipeline', 'storedBytes'])
      expect([...cluster.state.tables.get(table)!.values()]).toEqual([...twin.state.tables.get(table)!.values()]);
    expect([...cluster.state.jobs.values()]).toEqual([...twin.state.jobs.values()]);
  });
});

describe('what a restored cluster shares with its original', () => {
  function connected(): Cluster {
    const cluster = new Cluster();
    cluster.system(announceEngines(R1), announceEngines(R2));
    const connection = { name: 'lab', url: 'https://gitlab.example', sealed: 'token', maxJobs: 1, template: {} };
    const backups = { cron: '@daily', timeZone: 'UTC', target: '/backups', keep: 7, sealed: 'secrets' };
    cluster.local(
      setPool(),
      { kind: 'setGitlabConnection', ...connection },
      { kind: 'setBackupSchedule', ...backups, hasPassphrase: true, hasCredentials: false },
    );
    const job = { connection: 'lab', id: 7, sealed: 'facts' };
    cluster.system(
      { kind: 'setPoolManager', pool: 'ci', node: R1 },
      { kind: 'receiveGitlabJob', ...job, job: jobId(1) },
      { kind: 'submitGitlabJob', ...job, spec: { command: ['true'] }, secrets: [] },
    );
    return cluster;
  }
  const managersOf = ({ state }: Cluster) => chooseManagers(state, () => 0).map(({ node }) => node);

  it('waits for the operator', async () => {
    const cluster = connected();
    const [text] = describeSettled(await cluster.restore('none'));
    expect(text).toMatch(
      /quorate pool resume ci\n {2}quorate gitlab connect --name lab .*\n.* schedule set '\/backups' /,
    );
    expect(activeBackupSchedule(cluster.state)).toBeNull();
    expect([...cluster.state.of(GitlabTables).gitlab.values()]).toMatchObject([{ name: 'lab', sealed: '' }]);
    expect(cluster.job(1)).toMatchObject({ state: 'cancelled', reason: expect.stringMatching(/original cluster/) });
    cluster.local(setPool({ max: 9 }), { kind: 'pausePool', name: 'ci', mode: 'pause' });
    expect(managersOf(cluster)).toEqual([]);
    cluster.local({ kind: 'pausePool', name: 'ci', mode: 'resume' });
    expect(managersOf(cluster)).toEqual([R2]);
  });

  it('continues if the original is gone', async () => {
    const cluster = connected();
    expect(describeSettled(await cluster.restore('none', { original: 'gone' }))).toEqual([]);
    expect([...cluster.state.of(GitlabTables).gitlab.values()]).toMatchObject([
      { sealed: 'token' },
      { sealed: 'facts' },
    ]);
    expect(cluster.job(1).state).toBe('queued');
    expect(managersOf(cluster)).toEqual([R2]);
    expect(activeBackupSchedule(cluster.state)).toMatchObject({ target: '/backups' });
  });

  it('waits for its secrets even if the original is gone', async () => {
    const { detached } = await connected().restore('none', { original: 'gone', secrets: 'forget' });
    expect(detached).toEqual({
      pools: [],
      ofLayers: [expect.objectContaining({ fields: { gitlabConnections: ['lab'] } })],
      backupTarget: '/backups',
      bucket: null,
    });
  });
});
