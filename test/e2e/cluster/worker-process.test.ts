import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../node/platform/attempts/attempt-layout.ts';
import { listen } from '../../node/worker/remote/listen.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const cluster = useCluster({ size: 1, flags: ['--no-runner', '--engine', 'local'] });
const api = () => cluster().node(0).api;

async function startJob(script: string): Promise<string> {
  const { id } = await api().submit({ command: ['sh', '-c', script], isolation: 'process' });
  await waitUntil('the job to run', async () => ((await api().job(id)).state === 'running' ? true : null));
  return id;
}

describe('the process of a worker', () => {
  it('keeps its job through cut connections and a crash, and ends when its token is revoked', async () => {
    const [url = ''] = await cluster().urls();
    const client = await cluster().client(cluster().node(0));
    const balancer = await listen(
      createServer((socket) => {
        const member = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => socket.destroy());
        // A load balancer sets the Host header too.
        socket.on('data', (data) => {
          member.write(data.toString('latin1').replace(`127.0.0.1:${balancer.port}`, new URL(url).host), 'latin1');
        });
        member.pipe(socket).on('close', () => member.destroy());
      }),
    );
    const { token, id: tokenId } = await client.tokens.create({ name: 'restart', workers: { pool: 'restart' } });
    const worker = await cluster().launchWorker({ urls: [balancer.url], token });
    const go = join(cluster().folder, 'go');
    const ask = `fetch(process.env.QUORATE_URL + "/healthz").then(({ status }) => console.log("status", String(status)))`;
    const id = await startJob(`until [ -e ${go} ]; do sleep 0.1; done; env; ${process.execPath} -e '${ask}'`);
    if (process.platform === 'linux')
      expect(readFileSync(`/proc/${worker.pid}/environ`, 'latin1')).not.toContain(token);
    const log = () => readFileSync(join(worker.folder, 'worker.log'), 'utf8');
    balancer.cut();
    await waitUntil('a new connection', () => (log().split('connected to a member').length > 2 ? true : null));
    process.kill(worker.pid, 'SIGKILL');
    await worker.ended();
    worker.launch();
    const other = await startJob('exec sleep 600');
    writeFileSync(go, '');
    expect(await api().waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [{ attempt: 1 }] });
    const logs = await api().logs(id);
    expect(logs).toContain('status 200');
    expect(logs + log()).not.toMatch(new RegExp(`${token}|qw_`));

    await client.tokens.revoke(tokenId);
    expect(await worker.ended()).toBe(4);
    expect(existsSync(join(worker.dataDir, 'worker.json'))).toBe(false);
    expect(existsSync(runnerLayout(runnerRoot(worker.dataDir)).lockFile)).toBe(false);
    await api().cancel(other);
  });

  it('exits with 0 when its pool removes its machine', async () => {
    // This worker takes the place of the pool's own, so that the engine cannot end it with a signal.
    const token = Promise.withResolvers<string>();
    const silent = await listen(
      createHttpServer(({ headers }) => token.resolve(headers.authorization?.replace('Bearer ', '') ?? '')),
    );
    const { pools } = await cluster().client(cluster().node(0));
    const machine = { cpu: 0.5, memory: '64MiB' };
    await pools.set('one', { driver: { kind: 'local' }, machine, url: silent.url, min: 1, max: 1 });
    const worker = await cluster().launchWorker({ urls: await cluster().urls(), token: await token.promise });
    await waitUntil(
      'the worker to be up',
      () => readFileSync(join(worker.folder, 'worker.log'), 'utf8').includes('is up') || null,
    );
    await pools.delete('one');
    expect(await worker.ended()).toBe(0);
  });

  it('does not warn when a signal follows its removal, as in a scale-down', async () => {
    const { tokens } = await cluster().client(cluster().node(0));
    const { token, id } = await tokens.create({ name: 'down', workers: { pool: 'down' } });
    const worker = await cluster().launchWorker({ urls: await cluster().urls(), token });
    const log = () => readFileSync(join(worker.folder, 'worker.log'), 'utf8');
    await waitUntil('the worker to be up', () => log().includes('is up') || null);
    process.kill(worker.pid, 'SIGSTOP');
    await tokens.revoke(id);
    for (const signal of ['SIGTERM', 'SIGCONT']) process.kill(worker.pid, signal);
    await worker.ended();
    expect(log()).not.toContain('could not leave');
  });

  it('leaves the cluster at the notice of a spot machine, and prints its id as JSON', async () => {
    const metadata = await listen(createHttpServer((_, response) => response.end('TRUE')));
    const [url = ''] = await cluster().urls();
    const flags = ['--url', url, '--data', join(cluster().folder, 'spot'), '--spot', `gcp=${metadata.url}`, '--json'];
    const { code, stdout, stderr } = await runQuorate(['worker', ...flags, '--token', '@-'], {
      stdin: await cluster().poolToken(),
    });
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('spotNotice');
    const { workerId } = JSON.parse(stdout) as { readonly workerId: string };
    expect(workerId).toMatch(/^w-/);
    expect((await api().runners()).map(({ id }) => id)).not.toContain(workerId);
    expect(existsSync(join(cluster().folder, 'spot/worker.json'))).toBe(false);
  });
});
