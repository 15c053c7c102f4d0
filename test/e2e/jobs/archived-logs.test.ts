import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { ON_WORKERS } from '../../support/nodes/cluster.ts';
import { logsArchivedAt } from '../../support/nodes/logs-archived.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The runner records the order of the streams only when it checks their sizes, so each round waits for that. */
const TALKING = `
  noted() { until grep -qs " $1 $2$" "$QUORATE_OUTPUTS/../times"; do sleep 0.05; done; }
  for i in 1 2 3; do echo out $i; echo err $i >&2; noted $((6 * i)) $((6 * i)); done`;
const LONG_LINES = 300_000;

// The log of a worker does not keep the order of lines between the two streams this exactly.
describe.skipIf(ON_WORKERS)('the logs of a machine that is lost permanently', () => {
  const cluster = useCluster({ size: 3 });

  it('can be read at the other nodes: whole, by tail and by stream', async () => {
    const [asked, lost, witness] = [cluster().node(0), cluster().node(1), cluster().node(2)];
    const submit = async (command: readonly string[]): Promise<string> => {
      const spec = { command, resources: { cpu: 0.1 }, constraints: [`host == ${lost.name}`] };
      return (await asked.api.submit(spec)).id;
    };
    const short = await Promise.all(Array.from({ length: 20 }, (_, n) => submit(['echo', `job ${n}`])));
    const talking = await submit(['sh', '-c', TALKING]);
    const long = await submit(['seq', String(LONG_LINES)]);
    const silent = await submit(['true']);
    for (const id of [...short, talking, long, silent]) {
      expect((await asked.api.waitFinal(id)).state).toBe('succeeded');
    }
    await waitUntil('the logs to be archived', async () => (await logsArchivedAt(lost)) >= short.length + 2 || null);

    await lost.killMachine();
    await rm(lost.dataDir, { recursive: true });

    for (const { api } of [asked, witness]) {
      for (const [n, id] of short.entries()) expect(await api.logs(id)).toBe(`job ${n}\n`);
      expect(await api.logs(silent)).toBe('');
      expect(await api.logs(talking)).toBe('out 1\nerr 1\nout 2\nerr 2\nout 3\nerr 3\n');
      expect(await api.logs(talking, 'stream=stderr')).toBe('err 1\nerr 2\nerr 3\n');
      expect(await api.logs(talking, 'stream=stdout&tail=2')).toBe('out 2\nout 3\n');
      expect(await api.logs(talking, 'follow=true')).toContain('out 3\n');
      const lines = (await api.logs(long)).split('\n');
      expect([lines.length - 1, lines.at(-2)]).toEqual([LONG_LINES, String(LONG_LINES)]);
      const read = async (path: string): Promise<unknown> => (await api.http.get(`/v1/jobs/${path}`)).json();
      expect(await read(`${talking}/logs/search?text=ERR`)).toMatchObject({ lines: [2, 4, 6], next: null });
      expect(await read(`${long}/logs/lines?from=-1`)).toMatchObject({
        items: [{ line: LONG_LINES, text: String(LONG_LINES) }],
      });
      expect(await read(`${silent}/logs/outline`)).toMatchObject({ lineCount: 0, isComplete: true });
    }
  });
});

describe('the log of a job whose machine dies while it runs', () => {
  const cluster = useCluster({ size: 3 });

  it('can be read up to about its last second, also by a client that was following it', async () => {
    const [asked, lost, witness] = [cluster().node(0), cluster().node(1), cluster().node(2)];
    const command = ['sh', '-c', 'i=0; while :; do i=$((i+1)); echo line $i; echo error $i >&2; sleep 0.2; done'];
    const constraints = [`host == ${lost.name}`];
    const { id } = await asked.api.submit({ command, constraints, retry: 'never', resources: { cpu: 0.1 } });
    await waitUntil('the job to write', async () => ((await lost.api.logs(id)).includes('line 10\n') ? true : null));
    const followed = witness.api.logs(id, 'follow=true&stream=stdout');
    const before = linesOf(await lost.api.logs(id, 'stream=stdout')).length;
    await sleep(5000);

    await lost.killMachine();
    await rm(lost.dataDir, { recursive: true });
    expect((await asked.api.waitFinal(id)).state).toBe('lost');
    await waitUntil('the log to be archived', async () => ((await asked.api.logs(id)) === '' ? null : true));

    for (const { api } of [asked, witness]) {
      const lines = linesOf(await api.logs(id, 'stream=stdout'));
      expect(lines).toEqual(lines.map((_, n) => `line ${n + 1}`));
      expect(lines.length).toBeGreaterThan(before);
      expect(await api.logs(id, 'stream=stderr&tail=1')).toMatch(/^error \d+\n$/);
    }
    const seen = linesOf(await followed);
    expect(seen).toEqual(seen.map((_, n) => `line ${n + 1}`));
    expect(seen.length).toBeGreaterThan(before);
  });

  function linesOf(text: string): readonly string[] {
    return text.split('\n').slice(0, -1);
  }
});
