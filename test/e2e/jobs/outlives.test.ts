import { createHash, randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import type { QuorateClient } from '../../../src/client/client.ts';
import { blobsOn } from '../../support/nodes/blob-files.ts';
import { ON_WORKERS } from '../../support/nodes/cluster.ts';
import { logsArchivedAt } from '../../support/nodes/logs-archived.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const JOBS = 90;
const PUT_BY_CLIENTS = 20;
const READERS = 8;
/** More than one chunk of a blob is read, and more than one page of a log. */
const LONG = 100_000;
const SCRIPT = `
  mkdir out &&
  seq "$0" "$1" > out/numbers &&
  seq "$0" "$1" | tr '0-9\\n' '\\200-\\212' > "$QUORATE_OUTPUTS/bytes" &&
  cat out/numbers && cat "$QUORATE_OUTPUTS/bytes" >&2`;

interface Work {
  readonly command: readonly string[];
  readonly left: ReadonlyMap<string, Buffer>;
  readonly wrote: Readonly<Record<'stdout' | 'stderr', Buffer>>;
}

/** What the job of that number leaves and writes, said once for `sh` and once here. */
function workOf(n: number): Work {
  const first = n * LONG;
  const count = n % 31 === 0 ? LONG : 1 + n * 30;
  const numbers = Buffer.from(Array.from({ length: count }, (_, at) => `${first + at}\n`).join(''));
  const bytes = Buffer.from(numbers.map((byte) => (byte === 10 ? 0o212 : byte - 48 + 0o200)));
  return {
    command: ['sh', '-c', SCRIPT, String(first), String(first + count - 1)],
    left: new Map([
      ['out/numbers', numbers],
      ['bytes', bytes],
    ]),
    wrote: { stdout: numbers, stderr: bytes },
  };
}

describe('a machine that is lost with its disk', () => {
  const cluster = useCluster({ size: 3 });

  it('loses no acknowledged blob or output, and all are soon on two disks again', { timeout: 400_000 }, async () => {
    const works = Array.from({ length: JOBS }, (_, n) => workOf(n));
    const specs = works.map(({ command }, n) => ({
      command,
      outputs: ['out'],
      constraints: [`host == ${cluster().node(n % 3).name}`],
      resources: { cpu: 0.25 },
    }));
    const first = cluster().node(0);
    const second = cluster().node(1);
    const lost = cluster().node(2);
    const put = await putByClients([first, second, lost]);
    const lines = await first.api.submitBatch(specs);
    const ids = lines.map((line) => ('id' in line ? line.id : expect.fail(line.error.detail)));
    for (const id of ids) expect((await first.api.waitFinal(id)).state).toBe('succeeded');
    await waitUntil('the logs to be archived', async () => (await areLogsArchived(lost)) || null);

    const names = new Set((await Promise.all(cluster().nodes.map(blobsOn))).flatMap((hashes) => [...hashes]));
    await lost.killMachine();
    await rm(lost.dataDir, { recursive: true });
    const since = performance.now();

    const survivors = await Promise.all([first, second].map((node) => cluster().client(node)));
    const at = (n: number): QuorateClient => survivors[n % 2] ?? expect.fail();
    for (const [n, [hash, bytes]] of [...put].entries()) {
      expect((await whole(at(n).blobs.get(hash))).equals(bytes)).toBe(true);
    }
    await each(ids, async (id, n) => {
      const { left, wrote } = works[n] ?? expect.fail();
      const same = (what: string, read: Buffer, bytes: Buffer): void => {
        if (!read.equals(bytes)) expect.fail(`${what} of job ${n} came back as ${read.length} other bytes`);
      };
      // The jobs of each machine are read at alternating nodes, so that each node reads what only the other has.
      const { jobs } = at(Math.floor(n / 3));
      for (const [path, bytes] of left) same(path, await whole(jobs.output(id, path)), bytes);
      for (const stream of ['stdout', 'stderr'] as const) {
        const chunks = await Array.fromAsync(jobs.logs(id, { stream }), ({ data }) => data);
        same(stream, Buffer.concat(chunks), wrote[stream]);
      }
    });
    console.log(`all read ${secondsSince(since)} after a machine was lost`);

    await waitUntil(
      'two copies of everything',
      async () => {
        const held = await Promise.all([first, second].map(blobsOn));
        return held.every((hashes) => names.isSubsetOf(hashes)) ? true : null;
      },
      { timeoutMs: 150_000, everyMs: 200 },
    );
    console.log(`two copies of all ${names.size} blobs again ${secondsSince(since)} after it`);
  });

  /** Any member may receive the logs of any worker. */
  async function areLogsArchived(node: NodeProcess): Promise<boolean> {
    if (!ON_WORKERS) return (await logsArchivedAt(node)) >= JOBS / 3;
    const counts = await Promise.all(cluster().nodes.map(logsArchivedAt));
    return counts.reduce((sum, count) => sum + count) >= JOBS;
  }

  async function putByClients(nodes: readonly NodeProcess[]): Promise<ReadonlyMap<string, Buffer>> {
    const put = new Map<string, Buffer>();
    for (let n = 0; n < PUT_BY_CLIENTS; n += 1) {
      const bytes = randomBytes(100_000 + n);
      const hash = createHash('sha256').update(bytes).digest('hex');
      const client = await cluster().client(nodes[n % nodes.length] ?? expect.fail());
      await client.blobs.put(hash, () => bytes);
      put.set(hash, bytes);
    }
    return put;
  }
});

async function whole(bytes: Promise<AsyncIterable<Uint8Array>>): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(await bytes));
}

async function each<Item>(items: readonly Item[], work: (item: Item, at: number) => Promise<void>): Promise<void> {
  const left = items.entries();
  await Promise.all(
    Array.from({ length: READERS }, async () => {
      for (const [at, item] of left) await work(item, at);
    }),
  );
}

function secondsSince(began: number): string {
  return `${((performance.now() - began) / 1000).toFixed(1)} s`;
}
