import { execFile } from 'node:child_process';
import { readFile, realpath, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { buildOnce } from './build-once.ts';

const ROOT = join(import.meta.dirname, '../..');

/**
 * Builds the Dockerfile on the host, which can download packages, and returns an archive for `docker load`. It needs no
 * registry of images: a minimal Debian with the host's Node and npm stands in for the base image.
 * @param folder receives the archive and buildah's storage
 */
export async function buildImage(tag: string, folder: string): Promise<string> {
  const dockerfile = await readFile(join(ROOT, 'Dockerfile'), 'utf8');
  const [base, suite] = /(?<=^FROM )node:\d+-(\w+)-slim/m.exec(dockerfile) ?? expect.fail('unknown base image');
  const debian = await buildOnce('base', `mmdebstrap --quiet --variant=minbase --include=libatomic1 ${suite} root.tar`);
  const storage = ['--root', join(folder, 'storage'), '--runroot', join(folder, 'run'), '--storage-driver', 'vfs'];
  const buildah = (...args: readonly string[]) => run('buildah', ...storage, ...args);

  const container = await buildah('from', 'scratch');
  const npm = await realpath(await run('sh', '-c', 'command -v npm'));
  await buildah('add', container, join(debian, 'root.tar'), '/');
  await buildah('copy', container, process.execPath, '/usr/local/bin/node');
  await buildah('copy', container, join(npm, '../..'), '/usr/local/lib/npm');
  await buildah('config', '--env', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin', container);
  await buildah('run', '--isolation=chroot', container, 'ln', '-s', '../lib/npm/bin/npm-cli.js', '/usr/local/bin/npm');
  await buildah('commit', '--rm', '--format=docker', container, base);

  const flags = ['--isolation=chroot', '--format=docker', '--pull-never', ...(await npmSettings(folder))];
  await buildah('build', ...flags, '--tag', tag, ROOT);
  const archive = join(folder, 'image.tar');
  await buildah('push', tag, `docker-archive:${archive}:${tag}`);
  return archive;
}

/** The flags that give npm the registry and the certificate authorities of the host, without adding them to the image. */
async function npmSettings(folder: string): Promise<readonly string[]> {
  const registry = await run('npm', 'config', 'get', 'registry');
  await writeFile(join(folder, 'authorities.pem'), getCACertificates().join('\n'));
  await writeFile(join(folder, '.npmrc'), `registry=${registry}\ncafile=/root/authorities.pem\n`);
  return ['authorities.pem', '.npmrc'].map((name) => `--volume=${join(folder, name)}:/root/${name}:ro`);
}

async function run(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}
