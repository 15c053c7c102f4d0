import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterView, JobView } from '../../../src/api/views/views.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { expectStatus, type NodeApi } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { buildNextVersion, unpackRelease } from '../../support/nodes/other-versions.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

const programs = await makeTempFolder('versions');
const release = await unpackRelease('0c4d90f', join(programs.path, 'release'));
const LEVEL = 3;
/** What runs outlasts the upgrade, on a slow machine too. All nodes need the same, also after a restart. */
const LEASE = ['--runner-lease', '2m'];

describe('a cluster of release 0c4d90f that is upgraded node by node under load', () => {
  const cluster = useCluster({ size: 3, program: release, flags: LEASE });
  let next: string;

  beforeAll(async () => {
    next = await buildNextVersion(join(programs.path, 'next'));
    return () => programs.remove();
  });

  it('loses no job and runs none twice, can be downgraded, and then uses what is new', async () => {
    const effects = join(cluster().folder, 'effects');
    const load = submitAllTheTime(effects);
    const [first, second, third] = cluster().nodes as [NodeProcess, NodeProcess, NodeProcess];
    const go = join(cluster().folder, 'go');
    const held = await first.api.submit({
      command: ['sh', '-c', `until [ -e '${go}' ]; do sleep 0.05; done; exit 5`],
      constraints: ['host == node-3'],
      resources: { cpu: 0.01 },
    });

    await replaceProgram(first, next);
    const oldOnes = await Promise.all([second, third].map(idOf));
    expect(await read(first.api)).toMatchObject({ level: 1, upgrade: { level: LEVEL, tooOld: oldOnes, at: null } });
    await expectNothingNew(first.api, oldOnes);
    await replaceProgram(second, next);
    await replaceProgram(third, next);

    await replaceProgram(second, release);
    await load.goesOn();
    await replaceProgram(second, next);
    await load.goesOn();

    await waitUntil('the leader to know that all support the new level', async () => {
      const { upgrade } = await read(first.api);
      return upgrade?.tooOld.length === 0 && upgrade.at !== null ? true : null;
    });
    const { http } = await third.requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() };
    const upgrade = () => runQuorate(['cluster', 'upgrade'], { env });
    expect((await upgrade()).stderr).toContain(
      `${await idOf(third)} still runs jobs in a process of its former version`,
    );
    await writeFile(go, '');
    expect(await first.api.waitFinal(held.id)).toMatchObject({ state: 'failed', exitCode: 5, attempts: [{}] });
    await waitUntil('the upgrade', async () => ((await upgrade()).code === 0 ? true : null));
    for (const { api } of cluster().nodes) {
      await waitUntil('every node to have the level', async () => ((await read(api)).level === LEVEL ? true : null));
    }
    await load.goesOn();
    await expectNewThings();

    const jobs = await load.end();
    expect(jobs.filter(({ state }) => state !== 'succeeded')).toEqual([]);
    const ran = (await readFile(effects, 'utf8')).trimEnd().split('\n');
    expect(new Set(ran).size, 'an attempt ran twice').toBe(ran.length);
    expect(jobs.flatMap((job) => job.attempts).map(({ reason }) => reason)).not.toContain('its runner was stopped');
    // On a very slow machine a lease may expire. Such an attempt is lost, and may have had its effect.
    const attempts = (state: string) =>
      jobs.flatMap((job) => job.attempts.filter((one) => one.state === state).map((one) => `${job.id} ${one.attempt}`));
    expect(attempts('succeeded')).toHaveLength(jobs.length);
    expect(new Set(ran).difference(new Set(attempts('lost')))).toEqual(new Set(attempts('succeeded')));
    await expectEqualReplicas(jobs.length);
    await expectEqualStates();

    await second.stop();
    second.program = release;
    await second.launch('up', []);
    expect(await second.ended()).toMatchObject({ code: 4 });
    expect(second.logTail()).toContain(`has format ${LEVEL}`);
  }, 300_000);

  async function replaceProgram(node: NodeProcess, program: string): Promise<void> {
    await node.stop();
    node.program = program;
    const compare = program === next ? ['--compare-state', '1s'] : [];
    await node.start('up', [...LEASE, ...compare, '--label', `host=${node.name}`]);
    await cluster().settled();
  }

  /** What older members would not understand is refused, and the message names them. */
  async function expectNothingNew(api: NodeApi, oldOnes: readonly string[]): Promise<void> {
    const spec = { command: ['true'], greeting: 'hello' };
    const refused = [
      await api.http.post('/v1/cluster/upgrade', {}),
      await api.http.post('/v1/jobs', spec),
      await api.http.send('PUT', '/v1/notes/one', { body: '{"text":"a"}' }),
      await api.http.send('PUT', '/v1/cluster/settings', { body: '{"upgradeAfter":"1h"}' }),
    ];
    for (const answer of refused) {
      expect(answer.json()).toMatchObject({ status: 409, code: 'needsUpgrade' });
      for (const id of oldOnes) expect(answer.text).toContain(id);
    }
  }

  async function expectNewThings(): Promise<void> {
    const [first, second, third] = cluster().nodes.map(({ api }) => api) as [NodeApi, NodeApi, NodeApi];
    expectStatus(await first.http.send('PUT', '/v1/notes/one', { body: '{"text":"a"}' }), 200);
    expect((await second.http.get('/v1/notes/one')).json()).toEqual({ text: 'a' });
    const greeting = { command: ['sh', '-c', 'echo $GREETING'], greeting: 'hello', resources: { cpu: 0.01 } };
    for (const { name } of cluster().nodes) {
      const { id } = await third.submit({ ...greeting, constraints: [`host == ${name}`] });
      expect(await third.waitFinal(id)).toMatchObject({ state: 'succeeded' });
      expect(await third.logs(id)).toBe('hello\n');
    }
  }

  async function expectEqualReplicas(count: number): Promise<void> {
    const [one, ...others] = await Promise.all(
      cluster().nodes.map(async ({ api }) => {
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

  /** What members of different versions wrote is no difference: the members would have stopped. */
  async function expectEqualStates(): Promise<void> {
    const results = await waitUntil('the leader to compare the states of all', async () => {
      const { text } = await (await cluster().leader()).api.http.get('/metrics');
      const found = [...text.matchAll(/^quorate_state_comparisons_total\{result="(\w+)"\} [1-9]/gm)];
      const results = found.map(([, result]) => result);
      return results.includes('equal') ? results : null;
    });
    expect(['equal', 'incomplete']).toEqual(expect.arrayContaining(results));
  }

  /** Submits jobs at one node after another, each under a key, until one of them has acknowledged it. */
  function submitAllTheTime(effects: string) {
    const acknowledged: string[] = [];
    const stopped = new AbortController();
    const command = ['sh', '-c', `echo "$QUORATE_JOB_ID $QUORATE_ATTEMPT" >> '${effects}'`];
    const submitOne = async (key: string): Promise<void> => {
      for (let tries = 0; ; tries += 1) {
        const spec = { command, resources: { cpu: 0.01 } };
        // A node that is being replaced has no address, or refuses the connection.
        const answer = await Promise.resolve(cluster().node(tries % 3))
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
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })();
    return {
      async goesOn(): Promise<void> {
        const before = acknowledged.length;
        await waitUntil('more jobs to be acknowledged', () => (acknowledged.length > before + 10 ? true : null));
      },
      async end(): Promise<readonly JobView[]> {
        stopped.abort();
        await done;
        const { api } = cluster().node(0);
        return Promise.all(acknowledged.map((id) => api.waitFinal(id)));
      },
    };
  }
});

async function read(api: NodeApi): Promise<ClusterView> {
  return expectStatus(await api.http.get('/v1/cluster'), 200).json<ClusterView>();
}

async function idOf(node: NodeProcess): Promise<string> {
  return (await node.requireFile()).nodeId;
}
