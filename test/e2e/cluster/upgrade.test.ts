import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { ClusterView, JobView } from '../../../src/api/views/views.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import RELEASES from '../../releases/releases.json' with { type: 'json' };
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { expectStatus, type NodeApi } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { buildNextVersion, NEXT_LEVEL, unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

type Three<Item> = [Item, Item, Item];

/** Running jobs outlast the upgrade, on a slow machine too. All nodes need the same lease, also after a restart. */
const LEASE = ['--runner-lease', '2m'];
const COMPARE_OFTEN = ['--compare-state', '1s'];
const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

const programs = await makeTempFolder('versions');
const releases = await Promise.all(
  RELEASES.map(async (one) => ({ ...one, program: await unpackRelease(one.commit, join(programs.path, one.commit)) })),
);
afterAll(() => programs.remove());

describe.each(releases)('a cluster of version $version', (release) => {
  const cluster = useCluster({ size: 3, program: release.program, flags: LEASE });

  it('is upgraded node by node under load, can be downgraded, and loses no job and runs none twice', async () => {
    const effects = join(cluster().folder, 'effects');
    const load = submitContinuously(cluster(), effects);
    const [first, second, third] = cluster().nodes as Three<NodeProcess>;
    const go = join(cluster().folder, 'go');
    const held = await first.api.submit({
      command: ['sh', '-c', `until [ -e '${go}' ]; do sleep 0.5; done; exit 5`],
      constraints: ['host == node-3'],
      resources: { cpu: 0.01 },
    });

    await replaceProgram(cluster(), first, QUORATE, COMPARE_OFTEN);
    const ofLevel2 = () => first.api.http.send('PUT', '/v1/cluster/settings', { body: '{"upgradeAfter":"1h"}' });
    await expectHeldBack(cluster(), release.level, LATEST_LEVEL, release.level < 2 ? [ofLevel2] : []);
    await replaceProgram(cluster(), second, QUORATE, COMPARE_OFTEN);
    await replaceProgram(cluster(), third, QUORATE, [...COMPARE_OFTEN, '--engine', 'local']);

    await replaceProgram(cluster(), second, release.program, []);
    await load.progress();
    await replaceProgram(cluster(), second, QUORATE, COMPARE_OFTEN);
    await load.progress();

    await waitUntil('the leader to know that all support the new level', async () => {
      const { upgrade } = await read(first.api);
      return upgrade?.tooOld.length === 0 && upgrade.at !== null ? true : null;
    });
    // The held job runs in the runner process of the release, which therefore cannot be replaced yet.
    const { stderr } = await runQuorate(['cluster', 'upgrade'], { env: await accessTo(cluster(), third) });
    expect(stderr).toMatch(new RegExp(`${await idOf(third)} [^;]*quorate runner drain`));
    await writeFile(go, '');
    expect(await first.api.waitFinal(held.id)).toMatchObject({ state: 'failed', exitCode: 5, attempts: [{}] });
    await raiseLevel(cluster(), LATEST_LEVEL);
    await expectEngineOf(third, first);
    await load.progress();

    const jobs = await load.end();
    expectEachRanOnce(jobs, (await readFile(effects, 'utf8')).trimEnd().split('\n'));
    await expectEqualReplicas(cluster(), jobs.length);
    await expectEqualStates(cluster());

    await second.stop();
    second.program = release.program;
    await second.launch('up', []);
    expect(await second.ended()).toMatchObject({ code: 4 });
    expect(second.logTail()).toContain(`has format ${LATEST_LEVEL}`);
  }, 300_000);
});

describe('a cluster that is upgraded to a version with a new field, command and table', () => {
  const cluster = useCluster({ size: 3, flags: LEASE });
  const note = { body: '{"text":"a"}' };
  const greeting = { command: ['sh', '-c', 'echo $GREETING'], greeting: 'hello', resources: { cpu: 0.01 } };
  let next: string;

  it('refuses them until all members support them', async () => {
    next = await buildNextVersion(join(programs.path, 'next'));
    const [first, ...others] = cluster().nodes as Three<NodeProcess>;
    await replaceProgram(cluster(), first, next, COMPARE_OFTEN);
    await expectHeldBack(cluster(), LATEST_LEVEL, NEXT_LEVEL, [
      () => first.api.http.post('/v1/jobs', greeting),
      () => first.api.http.send('PUT', '/v1/notes/one', note),
    ]);
    for (const node of others) await replaceProgram(cluster(), node, next, COMPARE_OFTEN);
    await raiseLevel(cluster(), NEXT_LEVEL);

    expectStatus(await first.api.http.send('PUT', '/v1/notes/one', note), 200);
    for (const { name } of cluster().nodes) {
      const { id } = await first.api.submit({ ...greeting, constraints: [`host == ${name}`] });
      expect(await first.api.waitFinal(id)).toMatchObject({ state: 'succeeded' });
      expect(await first.api.logs(id)).toBe('hello\n');
    }
  }, 300_000);

  it('keeps the table across restarts, and compares it between the members', async () => {
    // The restart also resets the metrics, so that only comparisons with the note count.
    for (const node of cluster().nodes) await node.stop();
    await Promise.all(cluster().nodes.map((node) => node.start('up', [...LEASE, ...COMPARE_OFTEN])));
    for (const node of cluster().nodes) await expectNote(node);
    await expectEqualStates(cluster());
  });

  it('restores the table from a backup, and sends it to a new member in a snapshot', async () => {
    const backup = join(cluster().folder, 'backup');
    const env = await accessTo(cluster(), cluster().node(0));
    expect(await runQuorate(['backup', backup], { env, program: next })).toMatchObject({ code: 0 });
    cluster().end();

    const [restored, member] = [cluster().add(), cluster().add()];
    for (const node of [restored, member]) Object.assign(node, { program: next, token: env.QUORATE_TOKEN });
    const restore = ['restore', backup, '--data', restored.dataDir];
    expect(await runQuorate(restore)).toMatchObject({ code: 4, stderr: expect.stringContaining('wrongVersion') });
    expect(await runQuorate(restore, { program: next })).toMatchObject({ code: 0 });
    await restored.start('up', [...ANY_PORTS, '--no-runner']);
    await expectNote(restored);

    // The log of a restored cluster begins after the backup, so the note can only arrive in a snapshot.
    const { token } = expectStatus(await restored.api.http.post('/v1/tokens/join', {}), 201).json<{ token: string }>();
    await member.start('up', [...ANY_PORTS, '--no-runner', '--join', token]);
    await expectNote(member);
  });
});

async function replaceProgram(
  cluster: TestCluster,
  node: NodeProcess,
  program: string,
  flags: readonly string[],
): Promise<void> {
  await node.stop();
  node.program = program;
  await node.start('up', [...LEASE, ...flags, '--label', `host=${node.name}`]);
  await cluster.settled();
}

/** While only the first node has the new version, what needs its level is refused, and the message names the others. */
async function expectHeldBack(
  cluster: TestCluster,
  level: number,
  newLevel: number,
  requests: readonly (() => ReturnType<NodeApi['http']['post']>)[],
): Promise<void> {
  const { api } = cluster.node(0);
  const tooOld = await Promise.all(cluster.nodes.slice(1).map(idOf));
  expect(await read(api)).toMatchObject({ level, upgrade: { level: newLevel, tooOld, at: null } });
  for (const request of [() => api.http.post('/v1/cluster/upgrade', {}), ...requests]) {
    const response = await request();
    expect(response.json()).toMatchObject({ status: 409, code: 'needsUpgrade' });
    for (const id of tooOld) expect(response.text).toContain(id);
  }
}

async function raiseLevel(cluster: TestCluster, level: number): Promise<void> {
  const env = await accessTo(cluster, cluster.node(2));
  await waitUntil('the upgrade', async () => (await runQuorate(['cluster', 'upgrade'], { env })).code === 0 || null);
  for (const { api } of cluster.nodes) {
    await waitUntil('every node to have the level', async () => (await read(api)).level === level || null);
  }
}

/** The member announces its engine without a restart, and another one forwards a dry run to it. */
async function expectEngineOf(member: NodeProcess, asked: NodeProcess): Promise<void> {
  const file = { driver: { kind: 'local' }, machine: { cpu: 0.1, memory: '64MiB' }, max: 1 };
  const check = await waitUntil('the dry run of a pool', async () => {
    const response = await asked.api.http.post('/v1/pools/one/check', file);
    return response.status === 200 ? response.json() : null;
  });
  expect(check).toMatchObject({ member: await idOf(member) });
}

async function expectNote({ api }: NodeProcess): Promise<void> {
  expect((await api.http.get('/v1/notes/one')).json()).toEqual({ text: 'a' });
}

/** @param effects the job and the attempt of each run */
function expectEachRanOnce(jobs: readonly JobView[], effects: readonly string[]): void {
  expect(jobs.filter(({ state }) => state !== 'succeeded')).toEqual([]);
  expect(new Set(effects).size, 'an attempt ran twice').toBe(effects.length);
  expect(jobs.flatMap((job) => job.attempts).map(({ reason }) => reason)).not.toContain('its runner was stopped');
  // On a very slow machine a lease may expire. Such an attempt is lost, and may have had its effect.
  const attempts = (state: string) =>
    jobs.flatMap((job) => job.attempts.filter((one) => one.state === state).map((one) => `${job.id} ${one.attempt}`));
  expect(attempts('succeeded')).toHaveLength(jobs.length);
  expect(new Set(effects).difference(new Set(attempts('lost')))).toEqual(new Set(attempts('succeeded')));
}

async function expectEqualReplicas(cluster: TestCluster, count: number): Promise<void> {
  const [one, ...others] = await Promise.all(
    cluster.nodes.map(async ({ api }) => {
      const jobs: JobView[] = [];
      for (let cursor: string | null = ''; cursor !== null;) {
        const page = await api.jobs(`consistency=linearizable&limit=1000${cursor === '' ? '' : `&cursor=${cursor}`}`);
        jobs.push(...page.items);
        cursor = page.nextCursor;
      }
      return jobs;
    }),
  );
  expect(one?.length).toBeGreaterThanOrEqual(count);
  for (const other of others) expect(other).toEqual(one);
}

/** Members whose states differ would stop. Records that different versions wrote must not count as different. */
async function expectEqualStates(cluster: TestCluster): Promise<void> {
  const results = await waitUntil('the leader to compare the states of all', async () => {
    const { text } = await (await cluster.leader()).api.http.get('/metrics');
    const found = [...text.matchAll(/^quorate_state_comparisons_total\{result="(\w+)"\} [1-9]/gm)];
    const results = found.map(([, result]) => result);
    return results.includes('equal') ? results : null;
  });
  expect(['equal', 'incomplete']).toEqual(expect.arrayContaining(results));
}

/** Submits jobs at one node after another, each under a key, until one of them has acknowledged it. */
function submitContinuously(cluster: TestCluster, effects: string) {
  const acknowledged: string[] = [];
  const stopped = new AbortController();
  const command = ['sh', '-c', `echo "$QUORATE_JOB_ID $QUORATE_ATTEMPT" >> '${effects}'`];
  const submitOne = async (key: string): Promise<void> => {
    for (let tries = 0; ; tries += 1) {
      const spec = { command, resources: { cpu: 0.01 } };
      // A node that is being replaced has no address, or refuses the connection.
      const answer = await Promise.resolve(cluster.node(tries % 3))
        .then(({ api }) => api.http.post('/v1/jobs', spec, { headers: { 'idempotency-key': key } }))
        .catch(() => null);
      if (answer !== null && answer.status < 300) return void acknowledged.push(answer.json<JobView>().id);
      if (answer !== null && answer.status < 500) throw new Error(`a job was refused: ${answer.text}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };
  const done = (async () => {
    for (let n = 0; !stopped.signal.aborted; n += 1) {
      await submitOne(`job-${n}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  })();
  return {
    async progress(): Promise<void> {
      const before = acknowledged.length;
      await waitUntil('more jobs to be acknowledged', () => (acknowledged.length > before + 10 ? true : null));
    },
    async end(): Promise<readonly JobView[]> {
      stopped.abort();
      await done;
      const { api } = cluster.node(0);
      return Promise.all(acknowledged.map((id) => api.waitFinal(id)));
    },
  };
}

async function accessTo(cluster: TestCluster, node: NodeProcess) {
  return { QUORATE_URL: `http://${(await node.requireFile()).http}`, QUORATE_TOKEN: await cluster.adminToken() };
}

async function read(api: NodeApi): Promise<ClusterView> {
  return expectStatus(await api.http.get('/v1/cluster'), 200).json<ClusterView>();
}

async function idOf(node: NodeProcess): Promise<string> {
  return (await node.requireFile()).nodeId;
}
