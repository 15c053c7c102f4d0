import { existsSync } from 'node:fs';
import { chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { copyPrograms } from '../../support/host-system.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { asUserWithoutRoot, evaluateWithoutRoot, USER } from '../../support/user-without-root.ts';
import { needs } from '../../support/needs/needs.ts';

describe('a node without root', needs('containers'), () => {
  let temp: TempFolder;
  let node: NodeProcess;

  beforeAll(async () => {
    temp = await makeTempFolder('rootless');
    await chmod(temp.path, 0o755);
    const place = join(temp.path, 'place');
    const folder = join(temp.path, 'node');
    for (const path of [place, folder]) await mkdir(path);
    await chown(folder, USER.uid, USER.uid);
    const registries = join(temp.path, 'registries.conf');
    await writeFile(registries, '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
    const env = { CONTAINERS_REGISTRIES_CONF: registries };
    node = new NodeProcess({
      name: 'rootless',
      folder,
      place: { prefix: asUserWithoutRoot(place), env, socketPath: null },
    });
    await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
  });

  afterAll(async () => {
    node.destroy();
    await temp.remove();
  });

  it('pulls an image, runs jobs in it and keeps their outputs', async () => {
    const system = join(temp.path, 'system');
    const changes = join(temp.path, 'changes');
    copyPrograms(['/bin/sh', '/usr/bin/id', '/bin/ls'], system);
    await mkdir(join(system, 'etc'));
    await writeFile(join(system, 'etc/removed'), '');
    await mkdir(join(system, 'srv/app'), { recursive: true });
    await chown(join(system, 'srv'), 12, 13);
    await writeFile(join(system, 'etc/passwd'), 'app:x:12:13::/:/bin/sh\n');
    await mkdir(join(changes, 'etc'), { recursive: true });
    // The second layer removes a file of the first.
    await writeFile(join(changes, 'etc/.wh.removed'), '');
    const { image } = await startImageRegistry([system, changes]);
    const command = ['/bin/sh', '-c', 'id -u; ls /etc; umask 077; echo kept > file'];
    const spec = { command, image: { name: image, user: 'app' }, outputs: ['file'] };
    const { id } = await node.api.submit(spec);
    expect(await node.api.waitFinal(id)).toMatchObject({ state: 'succeeded' });
    expect(await node.api.logs(id)).toBe('12\nhostname\nhosts\npasswd\nresolv.conf\n');
    expect((await node.api.http.get(`/v1/jobs/${id}/outputs/file`)).text).toBe('kept\n');
  });

  it('can remove its data', async () => {
    node.destroy();
    const module = join(import.meta.dirname, '../../../node/worker/images/own-user-namespace.ts');
    const place = join(temp.path, 'remover');
    await mkdir(place);
    await evaluateWithoutRoot(place, `await (await import('${module}')).removeFolder('${node.dataDir}')`);
    expect(existsSync(node.dataDir)).toBe(false);
  });
});
