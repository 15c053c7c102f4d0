import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { JobView } from '../../../src/api/views/views.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const JOBS = 600;
const SUBMITTERS = 16;

/** Jobs may be submitted up to `allowed`; the kills happen between, with more waiting, so that each hits a busy leader. */
const PHASES = [
  { killAfter: 120, allowed: 280 },
  { killAfter: 360, allowed: 520 },
] as const;

describe('killing the leader', () => {
  const cluster = useCluster({ size: 3 });

  it('loses no acknowledged job and counts none twice while the leader is killed and restarted twice', async () => {
    const effects = join(cluster().folder, 'effects');
    const load = new Load(cluster(), effects);
    load.allowed = PHASES[0].allowed;
    const submitting = load.run();

    for (const [index, { killAfter }] of PHASES.entries()) {
      await waitUntil(`${killAfter} acknowledged jobs`, () => (load.acknowledged.size >= killAfter ? true : null));
      const leader = await cluster().leader();
      const killedAt = performance.now();
      await leader.killNode();
      const recoveredAt = await waitUntil('a submission after the kill', () => load.firstAckOfOneBegunAfter(killedAt), {
        everyMs: 20,
      });
      console.log(
        `leader kill ${index + 1}: next acknowledged submission after ${Math.round(recoveredAt - killedAt)} ms`,
      );
      await cluster().restart(leader);
      load.allowed = PHASES[index + 1]?.allowed ?? JOBS;
    }
    await submitting;

    const jobs = await finalJobs(cluster(), load);
    expect(load.acknowledged.size).toBe(JOBS);
    expect(new Set(load.acknowledged.values()).size).toBe(JOBS);
    expect(jobs.filter((job) => job.state !== 'succeeded')).toEqual([]);
    expect(jobs.filter((job) => countedAttempts(job) !== 1)).toEqual([]);
    expectEffects(jobs, (await readFile(effects, 'utf8')).trimEnd().split('\n'));
  }, 600_000);

  it('continues a job of gitlab-runner, which sends its log to the next node', async () => {
    const client = await cluster().client(...cluster().nodes);
    const { token } = await client.call('POST /v1/tokens', {
      body: { name: 'fleet', runners: { protocol: 'gitlab' } },
    });
    const { id } = await client.jobs.submit({ command: ['true'], constraints: ['executor == gitlab-runner'] });
    const leader = await cluster().leader();
    const other = cluster().nodes.find((node) => node !== leader);
    const ask = async (node: typeof leader, method: string, path: string, body: object | string, range = '') => {
      const { http } = await node.requireFile();
      const type = typeof body === 'string' ? 'text/plain' : 'application/json';
      return fetch(`http://${http}/api/v4/jobs/${path}`, {
        method,
        headers: { 'content-type': type, 'runner-token': token, 'job-token': jobToken, 'content-range': range },
        body: typeof body === 'string' ? body : JSON.stringify({ token: jobToken || token, ...body }),
      });
    };
    let jobToken = '';
    const system = { system_id: 's_1', info: { name: 'gitlab-runner', executor: 'shell', features: {} } };
    const given = await waitUntil('a job for the runner', async () => {
      const answer = await ask(leader, 'POST', 'request', { token, ...system });
      return answer.status === 201 ? ((await answer.json()) as { readonly id: number; readonly token: string }) : null;
    });
    jobToken = given.token;
    const log = 'first half\nsecond half\n';
    const half = 'first half\n'.length;
    expect((await ask(leader, 'PUT', String(given.id), { state: 'running' })).status).toBe(200);
    const first = await ask(leader, 'PATCH', `${given.id}/trace`, log.slice(0, half), `0-${half - 1}`);
    expect(first.status).toBe(202);
    await leader.killNode();
    const end = {
      state: 'success',
      output: { checksum: `crc32:${crc32(log).toString(16).padStart(8, '0')}`, bytesize: log.length },
    };
    const next = other ?? expect.fail('there are three nodes');
    const statuses = await waitUntil('the end', async () => {
      const rest = await ask(next, 'PATCH', `${given.id}/trace`, log.slice(half), `${half}-${log.length - 1}`);
      if (rest.status >= 500) return null;
      const whole = await ask(next, 'PATCH', `${given.id}/trace`, log, `0-${log.length - 1}`);
      return [rest.status, whole.status, (await ask(next, 'PUT', String(given.id), end)).status];
    });
    expect(statuses).toEqual([416, 202, 200]);
    await cluster().restart(leader);
    expect(await client.jobs.get(id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
    expect(await next.api.logs(id)).toBe(log);
  });

  it('continues the jobs of a GitLab server and repeats the one of the leader, with complete logs and files', async () => {
    const gitlab = await GitlabServer.start();
    const mark = join(cluster().folder, 'mark');
    const client = await cluster().client(...cluster().nodes);
    // Each job takes a whole machine, so that one is at the leader wherever they are placed.
    const cpu = Math.max(...(await client.runners.list()).map(({ total }) => total.cpu));
    await client.call('PUT /v1/gitlab-connections/:name', {
      params: { name: 'gitlab' },
      body: { url: gitlab.url, token: 'glrt-token', job: { isolation: 'process', resources: { cpu } } },
    });
    const addJob = () =>
      gitlab.add(
        ['mkdir out && echo made >out/a', 'seq 100000', `until [ -e '${mark}' ]; do sleep 0.1; done`, 'seq 100000'],
        { artifacts: [{ name: 'out', paths: ['out/'], artifact_type: 'archive', artifact_format: 'zip' }] },
      );
    const first = addJob();
    const jobs = [first, addJob(), addJob()];
    await waitUntil('the first half of the logs', () => jobs.every(({ log }) => log.includes('\n100000\n')) || null);
    const leader = await cluster().leader();
    await leader.killNode();
    await writeFile(mark, '');
    const attempts: number[] = [];
    for (const job of jobs) {
      expect(await waitUntil('the end', () => job.end)).toMatchObject({ state: 'success' });
      const { items } = await client.jobs.list({ labels: { 'gitlab.job': String(job.id) } });
      const count = items[0]?.attempts.length ?? 0;
      // A lost attempt leaves its first half in the log, and the last one both halves.
      expect(job.log.toString().match(/^100000$/gm)).toHaveLength(count + 1);
      expect(job.log.length).toBeGreaterThan(1024 * 1024);
      attempts.push(count);
    }
    expect(attempts.toSorted((a, b) => a - b)).toEqual([1, 1, 2]);
    const artifacts = {
      id: first.id,
      name: 'first',
      token: `job-token-${first.id}`,
      artifacts_file: { filename: 'x' },
    };
    const second = gitlab.add(['cat out/a'], { dependencies: [artifacts] });
    expect(await waitUntil('the end', () => second.end)).toMatchObject({ state: 'success' });
    expect(second.log.toString()).toContain('\nmade\n');
    await cluster().restart(leader);
  }, 200_000);
});

/** Posts each job under a key of its own to the nodes in turn until one of them acknowledges it. */
class Load {
  /** Key to job id. */
  readonly acknowledged = new Map<string, string>();
  allowed = 0;
  readonly #cluster: TestCluster;
  readonly #effects: string;
  readonly #acks: { readonly begunAt: number; readonly at: number }[] = [];
  #next = 0;

  constructor(cluster: TestCluster, effects: string) {
    this.#cluster = cluster;
    this.#effects = effects;
  }

  async run(): Promise<void> {
    await Promise.all(Array.from({ length: SUBMITTERS }, () => this.#submitter()));
  }

  /** When the first submission that began after `time` was acknowledged; null while none was. */
  firstAckOfOneBegunAfter(time: number): number | null {
    const after = this.#acks.filter((ack) => ack.begunAt >= time).map((ack) => ack.at);
    return after.length === 0 ? null : Math.min(...after);
  }

  async #submitter(): Promise<void> {
    while (this.#next < JOBS) {
      if (this.#next >= this.allowed) {
        await sleep(10);
        continue;
      }
      const index = this.#next;
      this.#next += 1;
      await this.#submit(index);
    }
  }

  async #submit(index: number): Promise<void> {
    const key = `job-${index}`;
    const spec = {
      command: ['sh', '-c', 'echo "$QUORATE_JOB_ID $QUORATE_ATTEMPT" >> "$EFFECTS"'],
      env: { EFFECTS: this.#effects },
    };
    for (let attempt = 0; ; attempt += 1) {
      const begunAt = performance.now();
      const id = await this.#try(this.#cluster.node((index + attempt) % 3), key, spec);
      if (id !== null) {
        this.#acks.push({ begunAt, at: performance.now() });
        this.acknowledged.set(key, id);
        return;
      }
      await sleep(20);
    }
  }

  async #try(node: TestCluster['nodes'][number], key: string, spec: object): Promise<string | null> {
    let answer;
    try {
      answer = await node.api.http.post('/v1/jobs', spec, { headers: { 'idempotency-key': key }, timeoutMs: 10_000 });
    } catch {
      return null;
    }
    if (answer.status === 200 || answer.status === 201) return answer.json<JobView>().id;
    if (answer.status >= 500 || answer.status === 429) return null;
    throw new Error(`a good submission was refused: ${answer.status} ${answer.text}`);
  }
}

async function finalJobs(cluster: TestCluster, load: Load): Promise<readonly JobView[]> {
  const ids = [...load.acknowledged.values()];
  const jobs: JobView[] = [];
  const reader = async (): Promise<void> => {
    for (let id = ids.pop(); id !== undefined; id = ids.pop()) {
      jobs.push(await cluster.node(jobs.length % 3).api.waitFinal(id, 240_000));
    }
  };
  await Promise.all(Array.from({ length: 8 }, reader));
  return jobs;
}

/** Lost attempts do not count: their results, should any come, are refused. */
function countedAttempts(job: JobView): number {
  return job.attempts.filter((attempt) => attempt.state !== 'lost').length;
}

function expectEffects(jobs: readonly JobView[], lines: readonly string[]): void {
  const done = new Set(lines);
  expect(lines.length, 'an attempt ran twice').toBe(done.size);

  const counted = jobs.map(
    (job) => `${job.id} ${job.attempts.find((attempt) => attempt.state === 'succeeded')?.attempt}`,
  );
  expect(counted.filter((line) => !done.has(line))).toEqual([]);

  const known = new Set(jobs.flatMap((job) => job.attempts.map(({ attempt }) => `${job.id} ${attempt}`)));
  expect(lines.filter((line) => !known.has(line))).toEqual([]);
  console.log(`${jobs.length} jobs, ${lines.length} attempts with an effect, ${known.size} attempts known`);
}
