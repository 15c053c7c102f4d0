import { chmodSync, chownSync, lstatSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode, Rejection } from '../../../src/base/errors.ts';
import { BUILDS_FOLDER } from '../../../src/jobs/isolation.ts';
import {
  FILE_MODE,
  OPEN_FOLDER_MODE,
  OWN_FOLDER_MODE,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import type { Assignment } from '../protocol/ports.ts';

/** Whether prepared inputs become the work folder (`brought`), or an empty one must be created (`wanted`). */
export type WorkFolderSource = 'wanted' | 'brought';

/** What a newly claimed folder contains: nothing, everything except the work folder, or everything. */
export type FolderContent = 'bare' | 'withoutWork' | 'complete';

/**
 * Creates what the claimed folder lacks.
 * @throws a system error
 */
export function completeFolder(layout: AttemptLayout, folder: FolderContent, work: WorkFolderSource): void {
  if (folder === 'complete') return;
  if (work === 'wanted') mkdirSync(layout.work, OPEN_FOLDER_MODE);
  if (folder === 'withoutWork') return;
  mkdirSync(layout.outputs, OPEN_FOLDER_MODE);
  mkdirSync(layout.tmp, OWN_FOLDER_MODE);
  for (const path of [layout.stdout, layout.stderr]) writeFileSync(path, '', { mode: FILE_MODE });
}

/**
 * Moves the inputs into the attempt's folder, and creates what the spec asks for.
 * @returns the working directory and the file for standard input
 * @throws Rejection `invalidRequest` or a system error
 */
export function prepareFolder(
  layout: AttemptLayout,
  { spec, inputs, isolation = 'process', logPreface }: Pick<Assignment, 'spec' | 'inputs' | 'isolation' | 'logPreface'>,
): { readonly cwd: string; readonly stdin: string } {
  // The inputs replace the empty work folder, if there is one.
  if (inputs !== undefined) renameSync(inputs, layout.work);
  if (logPreface !== undefined) writeFileSync(layout.logOpenMarker, '', { mode: FILE_MODE });
  if (spec.buildsFolder === true && isolation !== 'process') createBuildsFolder(layout.work);
  const cwd = spec.workdir === undefined ? layout.work : createWorkdir(layout.work, spec.workdir);
  if (spec.stdin === undefined) return { cwd, stdin: '/dev/null' };
  writeFileSync(layout.stdin, spec.stdin, { mode: FILE_MODE, flag: 'wx' });
  return { cwd, stdin: layout.stdin };
}

/**
 * Creates the builds folder. It is mounted, so it must not be a symbolic link from the inputs. It is open to all,
 * because the job and its services may have any users.
 * @throws Rejection `invalidRequest` or a system error
 */
function createBuildsFolder(work: string): void {
  const folder = join(work, BUILDS_FOLDER);
  const found = lstatSync(folder, { throwIfNoEntry: false });
  if (found === undefined) {
    mkdirSync(folder);
    // A kept work folder already belongs to the job's user, so nothing gives this folder to that user later.
    const { uid, gid } = lstatSync(work);
    if (uid !== process.getuid?.()) chownSync(folder, uid, gid);
  } else if (!found.isDirectory()) {
    throw new Rejection('invalidRequest', `the input ${BUILDS_FOLDER} is not a folder`, { field: 'buildsFolder' });
  }
  chmodSync(folder, 0o777);
}

/** Returns whether QUORATE_OUTPUTS has entries, so that outputs are collected even if the spec names none. */
export function hasOutputs({ outputs }: AttemptLayout): boolean {
  try {
    return readdirSync(outputs).length > 0;
  } catch {
    // The folder may never have been created, or the job may have removed it.
    return false;
  }
}

/**
 * Creates `relative` inside `base`, one folder at a time, so that no symbolic link can lead outside.
 * @throws Rejection `invalidRequest`
 */
export function createWorkdir(base: string, relative: string): string {
  let folder = base;
  for (const part of relative.split('/')) {
    if (part === '' || part === '.') continue;
    if (part === '..') throw outsideWorkFolder(relative);
    folder = join(folder, part);
    try {
      mkdirSync(folder, 0o755);
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      if (!lstatSync(folder).isDirectory()) throw outsideWorkFolder(relative);
    }
  }
  if (relative.startsWith('/')) throw outsideWorkFolder(relative);
  return folder;
}

function outsideWorkFolder(relative: string): Rejection {
  return new Rejection('invalidRequest', `workdir ${relative} leaves the job's work folder`, { field: 'workdir' });
}
