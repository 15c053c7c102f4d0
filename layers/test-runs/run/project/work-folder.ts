import { readFileSync } from 'node:fs';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { describeAt, scanFolder, type ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import type { TestRunListener } from '../results/run-report.ts';
import { copyHistory } from './git-history.ts';
import { type CopiedFolder, realPathOf, targetInCopy } from './copied-folders.ts';
import { PROJECT, type ProjectFiles, type ProjectFilesRequest } from './project-files.ts';
import { TIMES_SCRIPT_FILE, timesScript } from './relocate.ts';
import { describeWithheld } from './withheld.ts';

export interface WorkFolderRequest extends Pick<ProjectFilesRequest, 'site' | 'workers' | 'env' | 'signal'> {
  readonly files: ProjectFiles;
  readonly onEvent: TestRunListener;
}

/** Matches the files of a virtual environment in which users keep passwords. */
const PRIVATE = /^(?:pip\.conf|bin\/(?:pre|post)(?:de)?activate)$/;
const SETS_SECRET = /(?:KEY|TOKEN|SECRET|PASSW)\w*[= ]|:\/\/[^/\s]*:[^/\s]*@/;
/** Matches devices, programs and build tools. Workers use those of their own machines. */
const OF_MACHINE =
  /^\/(?:dev|nix|(?:usr\/(?:local\/)?)?s?bin|usr\/share\/(?:automake[^/]*|libtool|aclocal))\/|\/_bazel_|\/bin\/python[\d.]*$/;

/**
 * Returns the entries of a worker's folder, in which links lead to the copies of their targets. It emits a notice that
 * names what the folder lacks.
 * @param scratch a folder for the files that the project does not have itself
 */
export async function listWorkFolder(request: WorkFolderRequest, scratch: string): Promise<readonly ScannedEntry[]> {
  const { files, site, signal } = request;
  const { root, cwd, sources, dependencies, outside, corrections } = files;
  const folders = [
    ...dependencies.map((path) => ({ source: join(root, path), path: join(PROJECT, path) })),
    ...outside,
  ];
  const leadingOut: string[] = [];
  const inCopy =
    (folder: CopiedFolder) =>
    (entry: ScannedEntry): ScannedEntry => {
      // Both paths are normalised already, and `join` would cost as much as scanning the entry.
      const path = `${folder.path}/${entry.path}`;
      if (entry.kind !== 'symlink') return { ...entry, path };
      const written = join(folder.source, entry.path);
      const source = join(realPathOf(dirname(written)) ?? dirname(written), relative(dirname(written), written));
      const target = targetInCopy(corrections.places, { source, path }, entry.target);
      const isInterpreter = corrections.environments.some((one) => dirname(path) === `${one.path}/bin`);
      const leadsOut = isAbsolute(target) && !OF_MACHINE.test(target) && realPathOf(written) !== null;
      if (leadsOut && !isInterpreter) leadingOut.push(relative(root, written));
      return { ...entry, path, target };
    };
  const listShared = async (folder: CopiedFolder): Promise<readonly ScannedEntry[]> => {
    const omitted = new Set(files.omitted.map(({ path }) => relative(folder.source, join(root, path))));
    // `.tsbuildinfo` is skipped, because TypeScript rewrites it and the copy would be read-only. `__pycache__` is not
    // uploaded, because Python validates bytecode by the modification time of its source, which a cluster does not
    // keep.
    const skips = (path: string, name: string): boolean =>
      name.endsWith('.tsbuildinfo') ||
      omitted.has(path) ||
      (site === 'cluster' && (name === '__pycache__' || name === '.git'));
    return (await Array.fromAsync(scanFolder(folder.source, { signal, skips })))
      .filter((entry) => entry.kind !== 'other' && (site === 'local' || !isPrivate(entry)))
      .map(inCopy(folder));
  };
  const [history, shared] = await Promise.all([
    listRepositories(request, scratch),
    Array.fromAsync(folders, listShared),
  ]);
  const entries = [...sources.map(inCopy({ source: root, path: PROJECT })), ...history].concat(...shared);
  // Links that lead out of the project still work on this machine, so they are reported only for a cluster.
  const { beforeRun, afterFailure } = await describeWithheld(request, site === 'cluster' ? leadingOut : []);
  if (beforeRun !== null) request.onEvent({ kind: 'notice', text: beforeRun });
  if (afterFailure !== null) request.onEvent({ kind: 'reminder', text: afterFailure });
  if (site === 'cluster') {
    await writeFile(join(scratch, 'times'), timesScript(files, request.workers));
    entries.push(describeAt(join(scratch, 'times'), TIMES_SCRIPT_FILE));
  }
  const listed = new Set(entries.filter(({ kind }) => kind !== 'file').map(({ path }) => path));
  const tops = [join(PROJECT, cwd), ...folders.map(({ path }) => path)].filter((path) => !listed.has(path));
  return [...tops.map((path) => ({ kind: 'directory', path }) as const), ...entries];
}

/** Returns whether a file of an environment may hold passwords. Users also add them to the script that activates it. */
function isPrivate(entry: ScannedEntry): boolean {
  const isActivation = entry.kind === 'file' && /^bin\/activate(?:\.\w+)?$/.test(entry.path);
  return PRIVATE.test(entry.path) || (isActivation && SETS_SECRET.test(readFileSync(entry.source, 'latin1')));
}

async function listRepositories(
  { files, site, env, signal, onEvent }: WorkFolderRequest,
  temporary: string,
): Promise<readonly ScannedEntry[]> {
  const copies = await Array.fromAsync(files.repositories, async ({ path, isIncluded }) => {
    const uploadedObjects = isIncluded ? 'all' : 'limited';
    const objects = site === 'local' ? 'borrowed' : uploadedObjects;
    const folder = join(files.root, dirname(path));
    const scratch = await mkdtemp(join(temporary, 'git-'));
    const entries = await copyHistory({ folder, objects, scratch, env, signal }).catch((error: unknown) => {
      if (!(error instanceof Rejection)) throw error;
      signal.throwIfAborted();
      onEvent({ kind: 'notice', text: `workers do not get ${path}: ${error.message.split('\n', 1)[0]}` });
      return [];
    });
    return entries.map((entry) => ({ ...entry, path: join(PROJECT, path, entry.path) }));
  });
  return copies.flat();
}
