import { createHash, randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const ANY_PORT = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

/** Prints its secret in every way that is masked, then waits to be looked at. */
const SCRIPT = `
  printf %s "$CANARY" | sha256sum | cut -d' ' -f1
  echo "whole $CANARY"
  printf %s "$CANARY" | cut -c1-20 | tr -d '\\n'; sleep 0.5; printf %s "$CANARY" | cut -c21-
  printf user:%s "$CANARY" | base64 -w0; echo
  echo "$CANARY" >&2
  while [ ! -e "$GO" ]; do sleep 0.05; done`;

describe('a secret', () => {
  const cluster = useCluster({ size: 3 });

  it('reaches only the job: no data folder, backup, log, response or command line contains it', async () => {
    const [first, second, third] = cluster().nodes as [NodeProcess, NodeProcess, NodeProcess];
    const canary = randomBytes(24).toString('hex');
    // Stands in the job's spec, as a canary would without secrets: what does not find this one finds nothing.
    const control = randomBytes(24).toString('hex');
    const go = join(cluster().folder, 'go');
    const answers: string[] = [];

    const set = await quorate(second, ['secret', 'set', 'CANARY', '--json'], canary);
    expect(set.code, set.stderr).toBe(0);
    const job = await first.api.submit({
      command: ['sh', '-c', SCRIPT],
      env: { CONTROL: control, GO: go },
      secrets: ['CANARY'],
      constraints: [`host == ${third.name}`],
    });
    await waitUntil('the job to have written all', async () => {
      return (await first.api.logs(job.id, 'stream=stderr')) === '***\n' ? true : null;
    });
    expect(await processesWith(control)).toEqual([]);
    expect(await processesWith(canary)).toEqual([]);
    expect((await processesWith('while [ ! -e')).length).toBeGreaterThan(0);
    await writeFile(go, '');
    expect((await second.api.waitFinal(job.id)).state).toBe('succeeded');

    const log = await second.api.logs(job.id, 'stream=stdout');
    const hash = createHash('sha256').update(canary).digest('hex');
    expect(log).toMatch(new RegExp(`^${hash}\\nwhole \\*\\*\\*\\n\\*\\*\\*\\n.{0,8}\\*\\*\\*.{0,4}\\n$`));

    const backup = join(cluster().folder, 'quorate.backup');
    const made = await quorate(first, ['backup', backup]);
    expect(made.code, made.stderr).toBe(0);
    for (const node of cluster().nodes) {
      for (const path of ['/v1/secrets', `/v1/jobs/${job.id}`, '/v1/jobs', `/v1/jobs/${job.id}/logs`]) {
        answers.push(expectStatus(await node.api.http.get(path), 200).text);
      }
    }
    const holders = await filesWith(control, cluster().folder);
    for (const node of cluster().nodes) expect(holders.some((path) => path.startsWith(node.dataDir))).toBe(true);
    expect(holders).toContain(backup);
    const encoded = Buffer.from(canary).toString('base64');
    for (const text of [canary, canary.slice(0, 20), canary.slice(20), encoded]) {
      expect(await filesWith(text, cluster().folder)).toEqual([]);
      expect(answers.join('').includes(text)).toBe(false);
    }
    await expectLostIn(backup);
  });

  async function quorate(node: NodeProcess, args: readonly string[], stdin = '') {
    const { http } = await node.requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() };
    return runQuorate(args, { env, stdin });
  }

  /** The key stays with the old cluster: the new one reports what has to be set again. */
  async function expectLostIn(backup: string): Promise<void> {
    const node = new NodeProcess({ name: 'restored', folder: join(cluster().folder, 'restored') });
    onTestFinished(() => node.destroy());
    const restore = await runQuorate(['restore', backup, '--data', node.dataDir]);
    expect(restore.code, restore.stderr).toBe(0);
    node.token = await cluster().adminToken();
    await node.start('up', ANY_PORT);
    const listed = expectStatus(await node.api.http.get('/v1/secrets'), 200).json();
    expect(listed).toMatchObject({ items: [{ name: 'CANARY', state: 'lost' }] });
    const spec = { command: ['sh', '-c', 'test "$CANARY" = "new value"'], secrets: ['CANARY'] };
    const refused = expectStatus(await node.api.http.post('/v1/jobs', spec), 422).json();
    expect(refused).toMatchObject({ code: 'unknownSecret', field: 'secrets[0]' });
    expectStatus(await node.api.http.post('/v1/secrets', { name: 'CANARY', value: 'new value' }), 200);
    const { id } = await node.api.submit(spec);
    expect((await node.api.waitFinal(id)).state).toBe('succeeded');
  }
});

async function filesWith(text: string, folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && (await readFile(path)).includes(text)) found.push(path);
  }
  return found;
}

async function processesWith(text: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const pid of await readdir('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    if (line.includes(text)) found.push(pid);
  }
  return found;
}
