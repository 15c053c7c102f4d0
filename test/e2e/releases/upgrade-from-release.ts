import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { JobView } from '../../../src/api/views/views.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { Release } from '../../releases/releases.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { buildContinuously } from './build-continuously.ts';
import {
  accessTo,
  COMPARE_OFTEN,
  expectEqualStates,
  expectLevelBlocked,
  idOf,
  LEASE,
  raiseLevel,
  readCluster,
  replaceProgram,
  type Three,
} from './upgrade-steps.ts';

/** Declares the test that upgrades a running cluster of a release to this version. */
export async function testUpgradeFrom(release: Release): Promise<void> {
  const folder = await makeTempFolder('release');
  afterAll(() => folder.remove());
  const program = await unpackRelease(release.commit, folder.path);
  const cluster = useCluster({ size: 3, program, flags: LEASE });

  it('is upgraded node by node under load and during a build, can be downgraded, and loses no job and runs none twice', async () => {
    const effects = join(cluster().folder, 'effects');
    const load = submitContinuously(cluster(), effects);
    const build = buildContinuously(cluster());
    const progress = () => Promise.all([load.progress(), build.progress()]);
    const [first, second, third] = cluster().nodes as Three<NodeProcess>;
    const go = join(cluster().folder, 'go');
    const held = await first.api.submit({
      command: ['sh', '-c', `until [ -e '${go}' ]; do sleep 0.5; done; exit 5`],
      constraints: ['host == node-3'],
      resources: { cpu: 0.01 },
    });

    await replaceProgram(cluster(), first, QUORATE, COMPARE_OFTEN);
    const ofLevel2 = () => first.api.http.send('PUT', '/v1/cluster/settings', { body: '{"upgradeAfter":"1h"}' });
    await expectLevelBlocked(cluster(), release.level, LATEST_LEVEL, release.level < 2 ? [ofLevel2] : []);
    await progress();
    await replaceProgram(cluster(), second, QUORATE, COMPARE_OFTEN);
    await replaceProgram(cluster(), third, QUORATE, [...COMPARE_OFTEN, '--engine', 'local']);

    await replaceProgram(cluster(), second, program, []);
    await progress();
    await replaceProgram(cluster(), second, QUORATE, COMPARE_OFTEN);
    await progress();

    await waitUntil('the leader to know that all support the new level', async () => {
      const { upgrade } = await readCluster(first.api);
      return upgrade?.tooOld.length === 0 && upgrade.at !== null ? true : null;
    });
    // The held job runs in the runner process of the release, which therefore cannot be replaced yet.
    const { stderr } = await runQuorate(['cluster', 'upgrade'], { env: await accessTo(cluster(), third) });
    expect(stderr).toMatch(new RegExp(`${await idOf(third)} [^;]*quorate runner drain`));
    await writeFile(go, '');
    expect(await first.api.waitFinal(held.id)).toMatchObject({ state: 'failed', exitCode: 5, attempts: [{}] });
    await raiseLevel(cluster(), LATEST_LEVEL);
    await expectEngineOf(third, first);
    await progress();

    await build.end();
    const jobs = await load.end();
    expectEachRanOnce(jobs, (await readFile(effects, 'utf8')).trimEnd().split('\n'));
    await expectEqualReplicas(cluster(), jobs.length);
    await expectEqualStates(cluster());

    await second.stop();
    second.program = program;
    await second.launch('up', []);
    expect(await second.ended()).toMatchObject({ code: 4 });
    expect(second.logTail()).toContain(`has format ${LATEST_LEVEL}`);
  }, 300_000);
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
