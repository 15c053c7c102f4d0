import { createHash } from 'node:crypto';
import { constants, existsSync, renameSync } from 'node:fs';
import { chmod, copyFile, cp, link, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { errorMessage } from '../../../src/base/errors.ts';
import { HELPER_PROGRAMS, START_NODE } from '../../../src/jobs/isolation.ts';
import { OPEN_FOLDER_MODE, OWN_FOLDER_MODE, runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { readTool } from '../../platform/run-tool.ts';

/**
 * The folder of the installed builds. A single executable runs a file instead of unpacking itself if it is below
 * `quorate/BUILD/lib` (see `executable.ts`).
 */
const BUILDS = 'quorate';
const BUILD_DIGITS = 16;
const BUNDLE_TIMEOUT_MS = 120_000;
const READABLE = 0o644;
const EXECUTABLE = 0o755;
/**
 * The entries of a bundle that are not copied. Jobs need no console, and `node_modules` has only Node's cache of
 * compiled code.
 */
const LEFT_OUT: ReadonlySet<string> = new Set(['console.json', 'node_modules']);
const WITH_CONTENTS = { recursive: true, force: true } as const;

export interface JobCommandLineDependencies {
  /** Installs the command in a folder, as `installCommandLine` does. */
  readonly install: (folder: string) => Promise<void>;
  readonly warnings: Pick<NodeWarnings, 'set'>;
}

/**
 * The `quorate` command for the jobs of this machine. It is installed when the first job asks for it after the start of
 * the node. The folder is always the same, because jobs that outlive a restart have it in their PATH or mounted.
 */
export class JobCommandLine {
  readonly #dependencies: JobCommandLineDependencies;
  readonly #folder: string;
  #isInstalled = false;
  #installing: Promise<void> | null = null;

  constructor(dependencies: JobCommandLineDependencies, { dataDir }: { readonly dataDir: string }) {
    this.#dependencies = dependencies;
    this.#folder = resolve(runnerRoot(dataDir), 'command-line');
  }

  /**
   * Installs the command if necessary. Never rejects.
   * @returns the folder, or null if the job has to run without the command
   */
  async prepare(): Promise<string | null> {
    if (this.#isInstalled && existsSync(this.#folder)) return this.#folder;
    this.#installing ??= this.#install().finally(() => (this.#installing = null));
    await this.#installing;
    return this.#isInstalled ? this.#folder : null;
  }

  async #install(): Promise<void> {
    const { install, warnings } = this.#dependencies;
    this.#isInstalled = false;
    try {
      await install(this.#folder);
      this.#isInstalled = true;
      warnings.set('commandLineMissing', null);
    } catch (error) {
      warnings.set(
        'commandLineMissing',
        `jobs start without the command line, which could not be installed: ${errorMessage(error)}`,
      );
    }
  }
}

/**
 * Fills a folder with `bin/quorate`, this program and its Node. Any user can run the command, under any path of the
 * folder. Each part of an earlier installation is replaced by a rename, because running jobs may use it.
 * @throws a system error; the error of the bundler
 */
export async function installCommandLine(folder: string): Promise<void> {
  const staging = `${folder}.part`;
  await rm(staging, WITH_CONTENTS);
  await mkdir(staging, OWN_FOLDER_MODE);
  try {
    const builds = join(folder, BUILDS);
    for (const path of [folder, join(folder, 'bin'), builds]) {
      await mkdir(path, { recursive: true });
      await chmod(path, OPEN_FOLDER_MODE);
    }
    const build = await installProgram(builds, staging);
    await installNode(join(folder, 'node'), staging);
    await installScript(join(folder, 'bin/quorate'), build, staging);
    for (const name of await readdir(builds)) if (name !== build) await rm(join(builds, name), WITH_CONTENTS);
  } finally {
    await rm(staging, WITH_CONTENTS);
  }
}

/** Copies this program to a folder in `builds`, and returns that folder's name, which depends only on the contents. */
async function installProgram(builds: string, staging: string): Promise<string> {
  const copy = join(staging, 'program');
  const filter = (path: string): boolean => !LEFT_OUT.has(basename(path));
  await cp(await bundledProgram(staging), join(copy, 'lib'), { recursive: true, dereference: true, filter });
  const hash = createHash('sha256');
  for (const name of ['.', ...(await readdir(copy, { recursive: true }))].toSorted()) {
    const path = join(copy, name);
    const isFolder = (await stat(path)).isDirectory();
    await chmod(path, isFolder ? OPEN_FOLDER_MODE : READABLE);
    if (!isFolder) hash.update(name).update(await readFile(path));
  }
  const build = hash.digest('hex').slice(0, BUILD_DIGITS);
  const installed = join(builds, build);
  // An existing build is replaced, because its files were not synced and may be incomplete.
  if (existsSync(installed)) renameSync(installed, join(staging, 'replaced'));
  renameSync(copy, installed);
  return build;
}

/**
 * Returns the folder `lib` of the running bundle. A checkout is bundled first, which leaves out all that is not part of
 * the program.
 */
async function bundledProgram(staging: string): Promise<string> {
  if (!import.meta.filename.endsWith('.ts')) return dirname(import.meta.dirname);
  const bundler = join(import.meta.dirname, '../../../scripts/bundle-program.ts');
  const bundle = join(staging, 'bundle');
  await readTool([process.execPath, bundler, bundle, '--no-console'], { timeoutMs: BUNDLE_TIMEOUT_MS });
  return join(bundle, 'lib');
}

/**
 * Links or copies this process's Node to a path. The path is outside `bin`, where jobs would find a `node` that they
 * did not ask for.
 */
async function installNode(path: string, staging: string): Promise<void> {
  const staged = join(staging, 'node');
  const copy = async (): Promise<void> => {
    await copyFile(process.execPath, staged, constants.COPYFILE_FICLONE);
    await chmod(staged, EXECUTABLE);
  };
  const { mode } = await stat(process.execPath);
  // A hard link takes no space, but has the mode of the original and needs the same file system.
  await ((mode & 0o7777) === EXECUTABLE ? link(process.execPath, staged).catch(copy) : copy());
  await rename(staged, path);
}

/**
 * Writes the script that runs the program. It uses no programs of the PATH, because a job may have none there. A helper
 * in the job's image starts Node with the machine's libraries, which that image may lack.
 */
async function installScript(path: string, build: string, staging: string): Promise<void> {
  const staged = join(staging, 'script');
  const loader = `\${${HELPER_PROGRAMS}:+"$${HELPER_PROGRAMS}/${START_NODE}"}`;
  const script = `#!/bin/sh
exec ${loader} "\${0%/*}/../node" --disable-sigusr1 --disable-warning=ExperimentalWarning "\${0%/*}/../${BUILDS}/${build}/lib/program/main.js" "$@"
`;
  await writeFile(staged, script);
  await chmod(staged, EXECUTABLE);
  await rename(staged, path);
}
