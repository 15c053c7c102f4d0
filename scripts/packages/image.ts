import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readPackageMetadata } from './linux-files.ts';
import { copyProgram, type PackageContents } from './package-contents.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');

interface ImageBuilder {
  /** The further flags of the program's `build` command. */
  readonly flags: readonly string[];
  /** Returns the arguments with which the program saves an image to a file. */
  save(tag: string, file: string): string[];
}

/**
 * The programs that can build the image, by name. Each uses Docker's format, because all of them can load it, and
 * because OCI images have no health checks.
 */
const BUILDERS: Readonly<Record<string, ImageBuilder>> = {
  podman: {
    flags: ['--format', 'docker'],
    save: (tag, file) => ['save', '--format', 'docker-archive', '--output', file, tag],
  },
  buildah: { flags: ['--format', 'docker'], save: (tag, file) => ['push', tag, `docker-archive:${file}:${tag}`] },
  docker: { flags: [], save: (tag, file) => ['save', '--output', file, tag] },
};

/** Returns the name of the first installed program that can build images, or null if there is none. */
export function findImageBuilder(): string | null {
  return Object.keys(BUILDERS).find((name) => spawnSync(name, ['--version']).status === 0) ?? null;
}

/**
 * Builds the image of the Dockerfile, and saves it as an archive.
 *
 * @param work an empty folder
 * @returns the path of the archive
 */
export async function buildImage(parts: PackageContents, work: string, destination: string): Promise<string> {
  const name = findImageBuilder();
  const builder = BUILDERS[name ?? ''];
  if (name === null || builder === undefined) {
    throw new Error('no image builder found: install podman, buildah or docker');
  }
  const { version } = await readPackageMetadata();
  const tag = `quorate:${version.replace('~', '-')}`;
  // This folder replaces the Dockerfile's stage `bundle`, which would bundle the program a second time.
  await copyProgram(parts, join(work, 'opt/quorate'));
  const flags = [...builder.flags, '--build-context', `bundle=${work}`, '--tag', tag];
  if (parts.arch !== process.arch) flags.push('--platform', `linux/${parts.arch === 'x64' ? 'amd64' : parts.arch}`);
  await run(name, ['build', ...flags, ROOT], { maxBuffer: 64 * 1024 * 1024 });
  const file = join(destination, `${tag.replace(':', '-')}-image-${parts.arch}.tar`);
  await run(name, builder.save(tag, file));
  await run('gzip', ['--fast', '--force', file]);
  return `${file}.gz`;
}
