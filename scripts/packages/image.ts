import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readAbout } from './linux-files.ts';
import { copyProgram, type Parts } from './parts.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');

/** How each program builds an image, and saves it in the format that all of them load. OCI images lack health checks. */
const BUILDERS: Readonly<
  Record<string, { readonly flags: readonly string[]; save(tag: string, file: string): string[] }>
> = {
  podman: {
    flags: ['--format', 'docker'],
    save: (tag, file) => ['save', '--format', 'docker-archive', '--output', file, tag],
  },
  buildah: { flags: ['--format', 'docker'], save: (tag, file) => ['push', tag, `docker-archive:${file}:${tag}`] },
  docker: { flags: [], save: (tag, file) => ['save', '--output', file, tag] },
};

/** @returns the first program that is installed and can build images */
export function findImageBuilder(): string | null {
  return Object.keys(BUILDERS).find((name) => spawnSync(name, ['--version']).status === 0) ?? null;
}

/** Builds the image of the Dockerfile, and saves it. @param work an empty folder. @returns the path of the archive */
export async function buildImage(parts: Parts, work: string, destination: string): Promise<string> {
  const name = findImageBuilder();
  const builder = BUILDERS[name ?? ''];
  if (name === null || builder === undefined)
    throw new Error('no image builder found: install podman, buildah or docker');
  const { version } = await readAbout();
  const tag = `quorate:${version.replace('~', '-')}`;
  // Instead of the stage with this name, which would bundle the program a second time.
  await copyProgram(parts, join(work, 'opt/quorate'));
  const flags = [...builder.flags, '--build-context', `bundle=${work}`, '--tag', tag];
  if (parts.arch !== process.arch) flags.push('--platform', `linux/${parts.arch === 'x64' ? 'amd64' : parts.arch}`);
  await run(name, ['build', ...flags, ROOT], { maxBuffer: 64 * 1024 * 1024 });
  const file = join(destination, `${tag.replace(':', '-')}-image-${parts.arch}.tar`);
  await run(name, builder.save(tag, file));
  await run('gzip', ['--fast', '--force', file]);
  return `${file}.gz`;
}
