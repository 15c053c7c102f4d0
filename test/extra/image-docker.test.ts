import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bindEngineCall } from '../../node/worker/images/image-calls.ts';
import { openDocker } from '../../node/worker/images/image-docker.ts';
import { startImageRegistry } from '../support/images/image-registry.ts';
import { removeFolder } from '../support/temp-folder.ts';
import { needs } from '../support/needs/needs.ts';

/** Starts a daemon of its own, without any network, that keeps images as folders. */
async function startDaemon() {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-docker-'));
  onTestFinished(() => removeFolder(folder));
  const host = `unix://${folder}/socket`;
  const places = ['--data-root', `${folder}/data`, '--exec-root', `${folder}/run`, '--pidfile', `${folder}/pid`];
  const network = ['--bridge=none', '--iptables=false', '--ip6tables=false'];
  const daemon = spawn('dockerd', [...places, ...network, '--host', host, '--storage-driver=vfs'], { stdio: 'ignore' });
  const ended = once(daemon, 'exit');
  onTestFinished(async () => {
    daemon.kill();
    await ended;
  });
  const env = { ...process.env, DOCKER_HOST: host, DOCKER_CONFIG: join(folder, 'config') };
  const options = { executable: 'docker', env, folder: join(folder, 'images'), temporary: join(folder, 'tmp') };
  mkdirSync(options.temporary);
  const docker = bindEngineCall(options, []);
  const answers = () =>
    docker(['version']).then(
      () => true,
      () => false,
    );
  await expect.poll(answers).toBe(true);
  return { engine: await openDocker(options), docker, folder };
}

describe('docker', needs('docker'), () => {
  it('pulls images for jobs, and removes only what it has pulled', async () => {
    const { engine, docker, folder } = await startDaemon();
    mkdirSync(join(folder, 'layer'));
    writeFileSync(join(folder, 'layer/file'), 'text');
    const { image: name } = await startImageRegistry([join(folder, 'layer')], { credentials: 'me:secret' });
    const { signal } = new AbortController();
    await expect(engine.pull(name, { credentials: null, signal })).rejects.toMatchObject({ code: 'invalidRequest' });
    await engine.pull(name, { credentials: 'me:secret', signal });
    const { id = '', layers = [] } = (await engine.inspect(name)) ?? {};
    expect(layers.map((path) => readdirSync(path))).toEqual([expect.arrayContaining(['file'])]);
    const version = await engine.version();
    expect(version).toEqual(expect.any(String));
    expect(await engine.version()).toEqual(version);
    await docker(['tag', name, 'mine']);
    expect(await engine.version()).not.toBe(version);
    await engine.remove(id, [name]);
    expect(await engine.inspect(name)).toBeNull();
    expect((await engine.inspect('mine'))?.id).toEqual(id);
  });
});
