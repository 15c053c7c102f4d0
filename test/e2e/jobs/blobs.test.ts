import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { readdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { blobsOn } from '../../support/nodes/blob-files.ts';
import { writeImageLayout } from '../../support/images/image-layout.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { needs } from '../../support/needs/needs.ts';

const cluster = useCluster({ size: 3 });
const MIB = 1024 * 1024;
const run = promisify(execFile);

function hashOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

async function holds(node: NodeProcess, hash: string): Promise<boolean> {
  return (await blobsOn(node)).has(hash);
}

async function filesBelow(folder: string): Promise<readonly string[]> {
  return await readdir(folder).catch((): string[] => []);
}

async function request(node: NodeProcess, method: string, path: string, body?: Uint8Array<ArrayBuffer>) {
  const { http } = await node.requireFile();
  const headers = { authorization: `Bearer ${await cluster().adminToken()}` };
  return await fetch(`http://${http}${path}`, { method, headers, ...(body && { body }) });
}

async function put(node: NodeProcess, bytes: Uint8Array<ArrayBuffer>): Promise<{ hash: string; copies: number }> {
  const response = await request(node, 'PUT', `/v1/blobs/sha256/${hashOf(bytes)}`, bytes);
  expect(response.status).toBe(201);
  return (await response.json()) as { hash: string; copies: number };
}

async function get(node: NodeProcess, hash: string): Promise<Buffer> {
  const response = await request(node, 'GET', `/v1/blobs/sha256/${hash}`);
  expect(response.status).toBe(200);
  return Buffer.from(await response.arrayBuffer());
}

describe('blobs of three nodes', () => {
  it('are on two disks when they are acknowledged, and readable at each node', async () => {
    const bytes = new Uint8Array(randomBytes(5 * MIB + 3));
    const { hash, copies } = await put(cluster().node(1), bytes);
    expect(copies).toBe(2);
    const held = await Promise.all(cluster().nodes.map((node) => holds(node, hash)));
    expect(held.filter((isHere) => isHere).length).toBeGreaterThanOrEqual(2);
    for (const node of cluster().nodes) expect((await get(node, hash)).equals(bytes)).toBe(true);
  });

  it('are uploaded and downloaded with the command line', async () => {
    const node = cluster().node(2);
    const { http } = await node.requireFile();
    const env = { QUORATE_URL: `http://${http}`, QUORATE_TOKEN: await cluster().adminToken() };
    const path = join(cluster().folder, 'file');
    const bytes = randomBytes(300_000);
    await writeFile(path, bytes);
    const stored = await runQuorate(['blob', 'put', path], { env });
    expect(stored.code).toBe(0);
    expect(stored.stdout.trim()).toEqual(hashOf(bytes));
    const stat = await runQuorate(['blob', 'stat', hashOf(bytes), '--json'], { env });
    expect(JSON.parse(stat.stdout)).toEqual({ hash: hashOf(bytes), size: 300_000 });
    const out = join(cluster().folder, 'out');
    expect((await runQuorate(['blob', 'get', hashOf(bytes), '-o', out], { env })).code).toBe(0);
  });

  it('are refused with a wrong hash or name, and interrupted uploads leave nothing', async () => {
    const node = cluster().node(0);
    const wrong = await request(node, 'PUT', `/v1/blobs/sha256/${'a'.repeat(64)}`, new Uint8Array(1000));
    expect(wrong.status).toBe(422);
    expect(((await wrong.json()) as { code: string }).code).toBe('hashMismatch');
    for (const path of ['..%2f..%2fadmin.token', '%2e%2e/%2e%2e/node.key', 'A'.repeat(64), 'a'.repeat(63)]) {
      const response = await request(node, 'GET', `/v1/blobs/sha256/${path}`);
      expect([400, 404]).toContain(response.status);
    }
    await cutUpload(node, hashOf(Buffer.from('never')));
    const { dataDir } = node;
    await waitUntil('nothing to be left of it', async () =>
      (await filesBelow(join(dataDir, 'blobs', 'incoming'))).length === 0 ? true : null,
    );
    expect(await holds(node, hashOf(Buffer.from('never')))).toBe(false);
    expect(await holds(node, 'a'.repeat(64))).toBe(false);
  });
});

describe('images of three nodes', needs('containers', 'skopeo'), () => {
  // This is the last test of the file, since it leaves one node stopped.
  it('are pushed to one node, and pulled and run by the others after the first has stopped', async () => {
    const [first, second] = cluster().nodes;
    const layout = join(cluster().folder, 'layout');
    const layer = join(cluster().folder, 'layer');
    copyPrograms(['/bin/sh', '/usr/bin/id'], layer);
    await writeFile(join(layer, 'file'), randomBytes(3 * MIB));
    writeImageLayout(layout, [layer]);
    const at = async (node: NodeProcess | undefined) => (await node!.requireFile()).http;
    const login = `anyone:${await cluster().adminToken()}`;
    const skopeo = async (...args: readonly string[]) =>
      (await run('skopeo', ['--insecure-policy', ...args])).stdout.trim();
    const access = ['--tls-verify=false', '--creds', login];

    const app = `docker://${await at(first)}/team/app`;
    const pushed = ['--dest-tls-verify=false', '--dest-creds', login];
    await expect(skopeo('copy', '--dest-tls-verify=false', `oci:${layout}`, `${app}:1`)).rejects.toThrow(
      /unauthorized/,
    );
    await skopeo('copy', ...pushed, `oci:${layout}`, `${app}:1`);
    await skopeo('copy', ...pushed, `oci:${layout}`, `${app}:old`);
    const copied = `${await at(second)}/team/copy:2`;
    const source = ['--src-tls-verify=false', '--src-creds', login];
    await skopeo('copy', ...source, ...pushed, `${app}:1`, `docker://${copied}`);
    const asDocker = ['--format', 'v2s2', `oci:${layout}`, `docker://${await at(second)}/team/docker:1`];
    await skopeo('copy', ...pushed, ...asDocker);
    const { Tags: tags } = JSON.parse(await skopeo('list-tags', ...access, app)) as {
      readonly Tags: readonly string[];
    };
    expect(tags).toEqual(['1', 'old']);
    const digest = await skopeo('inspect', ...access, '--format', '{{.Digest}}', `${app}:1`);
    expect(await skopeo('inspect', ...access, '--format', '{{.Digest}}', `docker://${copied}`)).toBe(digest);
    await skopeo('delete', ...access, `${app}:old`);
    // skopeo deletes the manifest, and with it the other tag.
    await expect(skopeo('inspect', ...access, `${app}:1`)).rejects.toThrow(/manifest unknown/);

    await first!.stop();
    const running = cluster().nodes.slice(1);
    for (const { name, api, image } of running.flatMap((node) =>
      ['team/copy:2', 'team/docker:1'].map((image) => ({ name: node.name, api: node.api, image })),
    )) {
      const spec = { command: ['/bin/sh', '-c', 'id -u'], image, constraints: [`host == ${name}`] };
      const { id: job } = await api.submit(spec);
      expect(await api.waitFinal(job)).toMatchObject({ state: 'succeeded' });
      expect(await api.logs(job)).toBe('0\n');
    }
    const storage = ['--root', join(cluster().folder, 'images'), '--runroot', join(cluster().folder, 'run')];
    const podman = async (...args: readonly string[]) =>
      (await run('podman', [...storage, '--storage-driver=vfs', ...args])).stdout.trim();
    const id = await podman('pull', '--quiet', ...access, copied);
    expect(await podman('image', 'inspect', '--format', '{{.Digest}}', id)).toBe(digest);
    await podman('push', '--quiet', ...access, id, `${await at(second)}/team/again:3`);
    const again = await skopeo('inspect', ...access, '--config', `docker://${await at(second)}/team/again:3`);
    expect(JSON.parse(again)).toEqual(JSON.parse(await skopeo('inspect', ...access, '--config', `docker://${copied}`)));
  });
});

/** The client goes away in the middle of the body. */
async function cutUpload(node: NodeProcess, hash: string): Promise<void> {
  const { http } = await node.requireFile();
  const [host = '', port = ''] = http.split(':');
  const token = await cluster().adminToken();
  await new Promise<void>((resolve, reject) => {
    const socket = connect(Number(port), host, () => {
      socket.write(
        `PUT /v1/blobs/sha256/${hash} HTTP/1.1\r\nhost: ${http}\r\nauthorization: Bearer ${token}\r\ncontent-length: ${MIB}\r\n\r\n`,
      );
      socket.write(Buffer.alloc(MIB / 2), () => {
        socket.destroy();
        resolve();
      });
    });
    socket.once('error', reject);
  });
}
