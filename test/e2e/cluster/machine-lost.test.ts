import { globSync, readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { logsArchivedAt } from '../../support/nodes/logs-archived.ts';
import type { NodeApi } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The runner records the order of the streams only when it checks their sizes, so each round waits for that. */
const TALKING = `
  noted() { until grep -qs " $1 $2$" "$QUORATE_OUTPUTS/../times"; do sleep 0.05; done; }
  for i in 1 2 3; do echo out $i; echo err $i >&2; noted $((6 * i)) $((6 * i)); done`;
const ENDLESS = 'i=0; while :; do i=$((i+1)); echo line $i; echo error $i >&2; sleep 0.2; done';
const LONG_LINES = 300_000;
const COPIED_LINES = 10;

describe('a machine that is lost', () => {
  const cluster = useCluster({ size: 3 });
  let lost: NodeProcess;
  let others: readonly [NodeApi, NodeApi];
  let jobs: Awaited<ReturnType<typeof fill>> & { readonly repeated: string };

  /** Gives the machine jobs that have ended, and one that is writing its log. */
  async function fill() {
    const [asked, witness] = others;
    const submit = async (command: readonly string[], more = {}): Promise<string> =>
      (await asked.submit({ command, resources: { cpu: 0.1 }, constraints: [`host == ${lost.name}`], ...more })).id;
    const short = await Promise.all(Array.from({ length: 20 }, (_, n) => submit(['echo', `job ${n}`])));
    const talking = await submit(['sh', '-c', TALKING]);
    const long = await submit(['seq', String(LONG_LINES)]);
    const silent = await submit(['true']);
    for (const id of [...short, talking, long, silent]) expect((await asked.waitFinal(id)).state).toBe('succeeded');
    await waitUntil('the logs to be archived', async () => (await logsArchivedAt(lost)) >= short.length + 2 || null);

    const writing = await submit(['sh', '-c', ENDLESS], { retry: 'never' });
    const followed = witness.logs(writing, 'follow=true&stream=stdout');
    const copies = cluster()
      .nodes.filter((node) => node !== lost)
      .map(({ dataDir }) => `${dataDir}/mirrored-logs/${writing}-1/stdout`);
    const isCopied = (path: string) => readFileSync(path, 'utf8').includes(`line ${COPIED_LINES}\n`);
    await waitUntil('another member to copy the running log', () => globSync(copies).some(isCopied) || null);
    return { short, talking, long, silent, writing, followed };
  }

  beforeAll(async () => {
    const { api } = cluster().node(0);
    const command = ['sh', '-c', '[ $QUORATE_ATTEMPT = 1 ] && exec sleep 600; echo again'];
    const { id: repeated } = await api.submit({ command, resources: { cpu: 0.1 } });
    await waitUntil('the job to run', async () => (await api.job(repeated)).state === 'running' || null);
    const ids = await Promise.all(cluster().nodes.map((node) => cluster().runnerIdOf(node)));
    const at = ids.indexOf((await api.job(repeated)).attempts[0]!.runner);
    lost = cluster().node(at);
    others = [cluster().node((at + 1) % 3).api, cluster().node((at + 2) % 3).api];
    jobs = { repeated, ...(await fill()) };
    await lost.killMachine();
  });

  it('costs its job one lost attempt, and the job succeeds elsewhere', async () => {
    const job = await others[0].waitFinal(jobs.repeated);
    expect(job).toMatchObject({
      state: 'succeeded',
      attempts: [
        { attempt: 1, state: 'lost' },
        { attempt: 2, state: 'succeeded' },
      ],
    });
    expect(job.attempts[1]?.runner).not.toBe(job.attempts[0]?.runner);
    expect(await others[0].logs(jobs.repeated)).toBe('again\n');
  });

  it('ends a job that must not run twice as lost', async () => {
    expect(await others[0].waitFinal(jobs.writing)).toMatchObject({
      state: 'lost',
      exitCode: null,
      attempts: [{ state: 'lost' }],
    });
  });

  it('leaves the log of a running job up to its last copy, also for a client that was following it', async () => {
    const { writing, followed } = jobs;
    await waitUntil('the log to be archived', async () => (await others[0].logs(writing)) !== '' || null);
    for (const text of [...others.map((api) => api.logs(writing, 'stream=stdout')), followed]) {
      const lines = (await text).split('\n').slice(0, -1);
      expect(lines).toEqual(lines.map((_, n) => `line ${n + 1}`));
      expect(lines.length).toBeGreaterThanOrEqual(COPIED_LINES);
    }
    for (const api of others) expect(await api.logs(writing, 'stream=stderr&tail=1')).toMatch(/^error \d+\n$/);
  });

  it('leaves the logs of its ended jobs at the other nodes: whole, by tail and by stream', async () => {
    const { short, talking, long, silent } = jobs;
    for (const api of others) {
      for (const [n, id] of short.entries()) expect(await api.logs(id)).toBe(`job ${n}\n`);
      expect(await api.logs(silent)).toBe('');
      expect(await api.logs(talking)).toBe('out 1\nerr 1\nout 2\nerr 2\nout 3\nerr 3\n');
      expect(await api.logs(talking, 'stream=stderr')).toBe('err 1\nerr 2\nerr 3\n');
      expect(await api.logs(talking, 'stream=stdout&tail=2')).toBe('out 2\nout 3\n');
      expect(await api.logs(talking, 'follow=true')).toContain('out 3\n');
      const lines = (await api.logs(long)).split('\n');
      expect(lines.length - 1).toEqual(LONG_LINES);
      expect(lines.at(-2)).toEqual(String(LONG_LINES));
      const read = async (path: string): Promise<unknown> => (await api.http.get(`/v1/jobs/${path}`)).json();
      expect(await read(`${talking}/logs/search?text=ERR`)).toMatchObject({ lines: [2, 4, 6], next: null });
      expect(await read(`${long}/logs/lines?from=-1`)).toMatchObject({
        items: [{ line: LONG_LINES, text: String(LONG_LINES) }],
      });
      expect(await read(`${silent}/logs/outline`)).toMatchObject({ lineCount: 0, isComplete: true });
    }
  });

  it('does not start a lost job again when it returns', async () => {
    await cluster().restart(lost);
    await cluster().settled();
    expect((await lost.api.job(jobs.writing)).attempts).toHaveLength(1);
  });
});
