import { chmodSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { freePort } from '../../support/free-address.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { importImage } from '../../support/images/import-image.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { needs } from '../../support/needs/needs.ts';

describe('quorate dev', () => {
  let temp: TempFolder;
  let node: NodeProcess;
  /** Where the node expects a registry whose images it keeps. */
  let registryPort: number;

  beforeAll(async () => {
    temp = await makeTempFolder('dev');
    node = new NodeProcess({ name: 'dev', folder: join(temp.path, 'dev') });
    registryPort = await freePort();
    const addresses = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];
    await node.start('dev', [...addresses, '--mirror', `127.0.0.1:${registryPort}`]);
  });

  afterAll(async () => {
    node.destroy();
    await temp.remove();
  });

  it('runs a job that curl posts without a token, and returns its output', async () => {
    const answer = await node.api.http.send('POST', '/v1/jobs', {
      body: '{"command":["echo","hi"]}',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    });
    expect(answer.status, answer.text).toBe(201);
    const { id } = answer.json<{ readonly id: string }>();

    const job = await node.api.waitFinal(id);
    expect(job).toMatchObject({ state: 'succeeded', exitCode: 0, signal: null });
    expect(await node.api.logs(id)).toBe('hi\n');
  });

  it('reports the exit code and both streams of a job that fails', async () => {
    const { id } = await node.api.submit({ command: ['sh', '-c', 'echo out; echo err >&2; exit 7'] });
    const job = await node.api.waitFinal(id);
    expect(job).toMatchObject({ state: 'failed', exitCode: 7 });
    expect(await node.api.logs(id, 'stream=stdout')).toBe('out\n');
    expect(await node.api.logs(id, 'stream=stderr')).toBe('err\n');
  });

  it.each([
    ['timeout', /ran longer than its timeout of 1s/],
    ['idleTimeout', /wrote nothing for its idleTimeout of 1s/],
  ])('ends a job at its %s, and reports the reason', async (limit, reason) => {
    const { id } = await node.api.submit({ command: ['sleep', '600'], [limit]: '1s' });
    const job = await node.api.waitFinal(id);
    expect(job).toMatchObject({ state: 'timedOut', reason: expect.stringMatching(reason) });
  });

  it('cancels a running job', async () => {
    const { id } = await node.api.submit({ command: ['sleep', '600'] });
    await node.api.cancel(id);
    expect((await node.api.waitFinal(id)).state).toBe('cancelled');
  });

  it.skipIf(process.platform !== 'linux')('blocks SIGUSR1, which opens the debugger, in all threads', async () => {
    const { pids } = await node.requireFile();
    expect(pids.runner).not.toBeNull();
    for (const pid of [pids.node, pids.runner ?? 0]) {
      const masks = readdirSync(`/proc/${pid}/task`).map((thread) => {
        const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8');
        return BigInt(`0x${/^SigBlk:\s*(\w+)$/m.exec(status)?.[1] ?? 0}`);
      });
      const bit = 1n << BigInt(constants.signals.SIGUSR1 - 1);
      expect(masks.every((mask) => (mask & bit) !== 0n)).toBe(true);
    }
  });

  it('runs a job in an image', needs('containers'), async () => {
    const system = join(temp.path, 'system');
    copyPrograms(['/bin/sh', '/usr/bin/id', '/usr/bin/mkfifo', '/usr/bin/sleep'], system);
    mkdirSync(join(system, 'tmp'));
    chmodSync(join(system, 'tmp'), 0o1777);
    const changes = ['USER 1234', 'ENTRYPOINT ["/bin/sh","-c"]', 'CMD ["id -u; exit 5"]'];
    importImage(node.dataDir, { name: 'localhost/small', root: system, changes });
    const command = ['id -u; echo kept > file'];
    const { id } = await node.api.submit({ command, image: 'localhost/small', outputs: ['file'] });
    expect(await node.api.waitFinal(id)).toMatchObject({ state: 'succeeded' });
    expect((await node.api.http.get(`/v1/jobs/${id}/outputs/file`)).text).toBe('kept\n');
    expect(await node.api.logs(id)).toBe('1234\n');
    const env = { QUORATE_URL: `http://${(await node.requireFile()).http}` };
    const interactive = (...program: readonly string[]) =>
      runQuorate(['run', '-i', '--image', 'localhost/small', ...program], { env, stdin: 'typed\n' });
    expect(await interactive()).toEqual({ code: 5, stdout: '1234\n', stderr: '' });
    expect(await interactive('--', 'read -r line; echo "$line"')).toEqual({ code: 0, stdout: 'typed\n', stderr: '' });
    const { id: other } = await node.api.submit({ command, image: 'localhost/none' });
    const reason = 'its image: there is no image localhost/none on this machine';
    expect(await node.api.waitFinal(other)).toMatchObject({ state: 'failed', reason });

    const registry = await startImageRegistry([system], { port: registryPort });
    const runMirrored = async (image: string) => {
      const { id: mirrored } = await node.api.submit({ command: ['/bin/sh', '-c', 'id -u'], image });
      expect(await node.api.waitFinal(mirrored)).toMatchObject({ state: 'succeeded' });
      expect(await node.api.logs(mirrored)).toBe('0\n');
    };
    await runMirrored(registry.image);
    const manifest = await node.api.http.get(`/v2/${registry.host}/team/app/manifests/1`);
    await runMirrored(`${registry.host}/team/app@${String(manifest.headers['docker-content-digest'])}`);
    // Podman would have asked for `/v2/` first.
    expect(registry.requests).not.toContain('/v2/');
    expect(registry.requests.filter((path) => path.includes('/blobs/'))).toHaveLength(2);
    await registry.stop();
    expect((await node.api.http.get(`/v2/${registry.host}/team/app/manifests/1`)).status).toBe(200);
  });

  it('serves health, readiness, metrics and its OpenAPI document', async () => {
    expect((await node.api.http.get('/healthz')).status).toBe(200);
    expect((await node.api.readiness()).status).toBe(200);
    expect((await node.api.http.get('/metrics')).text).toMatch(/^quorate_/m);
    expect((await node.api.http.get('/openapi.json')).json<{ openapi: string }>().openapi).toMatch(/^3\.1/);
  });
});
