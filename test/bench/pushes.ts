import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { QuorateClient } from '../../src/client/client.ts';
import { Gitea } from '../support/forges/gitea.ts';
import { waitUntil } from '../support/wait-until.ts';
import { Figures } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import type { Table } from './support/table.ts';

const FILES_PER_FOLDER = 100;
const SINGLE_PUSHES = 7;
const BURST_MS = 60_000;
const PATIENCE = { timeoutMs: 900_000, everyMs: 500 };

/**
 * A real Gitea, which must be on the PATH, sends pushes to one node with sandboxes. The pipeline has one job that runs
 * `true`. The sizes are `files` in the repository of the single pushes, and `pushes` to new branches in a minute.
 */
export const pushes: Table = {
  name: 'pushes',
  heading: 'Pushes',
  columns: ['work', 'measured', 'target'],
  async measure(run) {
    const files = run.size('files', run.scaled(50_000));
    const count = run.size('pushes', run.scaled(100));
    const figures = new Figures();
    const gitea = await Gitea.start();
    try {
      await withCluster(run, { size: 1 }, async (cluster) => {
        await cluster.untilOffered('sandbox');
        const client = await cluster.client(...cluster.nodes);
        await client.pipelines.changeSettings({ project: 'default', allowHosts: ['127.0.0.1'] });
        const setting = { gitea, client, folder: cluster.folder };
        run.progress('pushes: single pushes');
        await measureSinglePushes(client, await connect(setting, 'large', files), figures);
        run.progress('pushes: a burst');
        await measureBurst(await connect(setting, 'small', FILES_PER_FOLDER), count, figures);
      });
    } finally {
      await gitea.close();
    }
    return [
      [`a push to ${files} files until Gitea has delivered it`, `${figures.format('delivered', 1)} s`, ''],
      ['until its job is submitted', `${figures.format('submitted', 1)} s`, ''],
      ['until that job has started', `${figures.format('started', 1)} s`, '≤ 3 s'],
      [`${count} pushes in ${figures.format('burst')} s: green statuses`, figures.format('green'), `${count}`],
      ['the last push until all have their status', `${figures.format('last')} s`, ''],
    ];
  },
};

interface Setting {
  readonly gitea: Gitea;
  readonly client: QuorateClient;
  readonly folder: string;
}

interface ConnectedRepository {
  /** Changes one file, pushes it, and returns the commit. */
  push(branch: string): Promise<string>;
  /** Returns when the cluster has got the first delivery of a commit. */
  deliveryOf(commit: string): Promise<number>;
  /** Waits for the status of a commit, and returns its state. */
  verdictOf(commit: string): Promise<string>;
}

async function connect({ gitea, client, folder }: Setting, name: string, files: number): Promise<ConnectedRepository> {
  const copy = join(folder, name);
  const path = `dev/${name}`;
  const identity = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org', '-c', 'gc.auto=0'];
  const git = async (...args: readonly string[]) =>
    (await promisify(execFile)('git', [...identity, ...args], { cwd: copy })).stdout.trim();
  for (let file = 0; file < files; file += 1) {
    const parent = join(copy, `part${Math.floor(file / FILES_PER_FOLDER)}`);
    await mkdir(parent, { recursive: true });
    await writeFile(join(parent, `file${file}`), `${file}\n`);
  }
  await writeFile(join(copy, '.gitlab-ci.yml'), 'check: { script: "true" }\n');
  await git('init', '--initial-branch=main');
  await git('add', '--all');
  await gitea.ask('POST /user/repos', { name, private: true, default_branch: 'main' });
  const token = await gitea.createToken(name);
  const settings = { job: { resources: { cpu: 0.1 } } };
  const body = { project: 'default', url: `${gitea.url}/${path}`, token, clusterUrl: client.url, settings };
  const { repository } = await client.call('POST /v1/repositories', { body });
  return {
    async push(branch) {
      await writeFile(join(copy, 'part0/file0'), `${performance.now()}\n`);
      await git('commit', '--quiet', '--message', 'Change', '--include', 'part0/file0');
      const commit = await git('rev-parse', 'HEAD');
      await git('push', '--quiet', gitea.pushUrl(path), `HEAD:refs/heads/${branch}`);
      return commit;
    },
    async deliveryOf(commit) {
      const { items } = await client.call('GET /v1/repositories/:id/events', { params: { id: repository.id } });
      return Date.parse(items.findLast((event) => event.commit === commit)?.createdAt ?? '');
    },
    async verdictOf(commit) {
      const read = async () => {
        const state = (await gitea.statusesOf(path, commit))['quorate'];
        return state === undefined || state === 'pending' ? null : state;
      };
      return await waitUntil('a status', read, PATIENCE);
    },
  };
}

async function measureSinglePushes(client: QuorateClient, repository: ConnectedRepository, figures: Figures) {
  // The first push fills the caches.
  await repository.verdictOf(await repository.push('main'));
  for (let round = 1; round <= SINGLE_PUSHES; round += 1) {
    const commit = await repository.push('main');
    const pushedAt = Date.now();
    const verdict = await repository.verdictOf(commit);
    const [pipeline] = (await client.pipelines.list({ commit })).items;
    if (verdict !== 'success' || pipeline === undefined) throw new Error(`a commit has the status ${verdict}`);
    const [job] = (await client.pipelines.jobs(pipeline.id)).items;
    figures.record('delivered', ((await repository.deliveryOf(commit)) - pushedAt) / 1000);
    figures.record('submitted', (Date.parse(job?.submittedAt ?? '') - pushedAt) / 1000);
    figures.record('started', (Date.parse(job?.startedAt ?? '') - pushedAt) / 1000);
  }
}

async function measureBurst(repository: ConnectedRepository, count: number, figures: Figures) {
  await repository.verdictOf(await repository.push('main'));
  const commits: string[] = [];
  const beganAt = performance.now();
  for (let number = 0; number < count; number += 1) {
    await sleep(Math.max(0, beganAt + (number * BURST_MS) / count - performance.now()));
    commits.push(await repository.push(`branch${number}`));
  }
  const pushedAt = performance.now();
  const verdicts = await Array.fromAsync(commits, (commit) => repository.verdictOf(commit));
  figures.record('burst', (pushedAt - beganAt) / 1000);
  figures.record('last', (performance.now() - pushedAt) / 1000);
  figures.record('green', verdicts.filter((verdict) => verdict === 'success').length);
}
