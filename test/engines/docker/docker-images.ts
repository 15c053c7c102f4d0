import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyPrograms } from '../../support/host-system.ts';
import type { NewImage } from '../../support/images/import-image.ts';

const DAEMON = 'dockerd docker-init docker-proxy containerd containerd-shim-runc-v2 runc iptables openssl'.split(' ');

const linesOf = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: 'utf8' }).trim().split('\n');

/** Stand-ins for the official images, made of the programs of this machine. */
export function writeDockerImages(folder: string): readonly NewImage[] {
  const [client, daemon] = [join(folder, 'client'), join(folder, 'daemon')];
  writeSystem(client, ['docker'], 'start-client');
  writeSystem(daemon, DAEMON, 'start-daemon');
  // The extensions of iptables, which it loads when it needs them.
  for (const path of linesOf('find', '/usr/lib', '-maxdepth', '2', '-name', 'xtables')) {
    cpSync(path, join(daemon, path), { recursive: true, verbatimSymlinks: true });
    cpSync(join(path, '../libm.so.6'), join(daemon, path, '../libm.so.6'));
  }
  const common = ['ENV DOCKER_TLS_CERTDIR=/certs'];
  const ofDaemon = ['ENTRYPOINT ["start-daemon"]', 'VOLUME /var/lib/docker', 'EXPOSE 2375', 'EXPOSE 2376'];
  return [
    { name: 'docker.io/library/docker:27', root: client, changes: [...common, 'ENTRYPOINT ["start-client"]'] },
    { name: 'docker.io/library/docker:27-dind', root: daemon, changes: [...common, ...ofDaemon] },
  ];
}

function writeSystem(root: string, programs: readonly string[], entrypoint: string): void {
  for (const path of ['bin', 'etc', 'root', 'run', 'tmp', 'var/lib/docker'])
    mkdirSync(join(root, path), { recursive: true });
  symlinkSync('../run', join(root, 'var/run'));
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\n');
  cpSync(join(import.meta.dirname, entrypoint), join(root, 'bin', entrypoint));
  for (const name of ['busybox', ...programs]) {
    const [path = ''] = linesOf('which', name);
    if (spawnSync('ldd', [path]).status === 0) copyPrograms([path], root);
    else cpSync(realpathSync(path), join(root, 'bin', name));
  }
  const applets = linesOf('busybox', '--list').map((name) => join(root, 'bin', name));
  for (const path of applets) if (!existsSync(path)) symlinkSync('busybox', path);
}
