import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import {
  FILE_MODE,
  OPEN_FOLDER_MODE,
  OWN_FOLDER_MODE,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import type { Assignment } from '../protocol/ports.ts';
import { alreadyExists, type SpareFolders, type WorkFolder } from './spare-folders.ts';
import { createWorkdir } from './workdir.ts';

/**
 * The state of an attempt's folder after it was claimed: empty, complete except for the work folder, or complete; or it
 * existed already, because the attempt has ended and was forgotten, or because an earlier start was interrupted.
 */
export type FolderState = 'bare' | 'withoutWork' | 'complete' | 'forgotten' | 'unfinished';

/**
 * Creating the folder is atomic, so an attempt starts only once, however often the start is requested.
 * @throws a system error
 */
export function createFolder(layout: AttemptLayout, spares: Pick<SpareFolders, 'take'>, work: WorkFolder): FolderState {
  try {
    const taken = spares.take(layout, work);
    if (taken !== 'nothing') return taken;
    mkdirSync(layout.root, OWN_FOLDER_MODE);
    return 'bare';
  } catch (error) {
    if (!alreadyExists(error)) throw error;
    return existsSync(layout.forgotten) ? 'forgotten' : 'unfinished';
  }
}

/** Creates what the claimed folder lacks. @throws a system error */
export function completeFolder(layout: AttemptLayout, folder: FolderState, work: WorkFolder): void {
  if (folder === 'complete') return;
  if (work === 'wanted') mkdirSync(layout.work, OPEN_FOLDER_MODE);
  if (folder === 'withoutWork') return;
  mkdirSync(layout.outputs, OPEN_FOLDER_MODE);
  mkdirSync(layout.tmp, OWN_FOLDER_MODE);
  for (const path of [layout.stdout, layout.stderr]) writeFileSync(path, '', { mode: FILE_MODE });
}

/**
 * @returns the working directory and the file for standard input
 * @throws Rejection `invalidRequest` or a system error
 */
export function prepareFolder(
  layout: AttemptLayout,
  { spec, inputs }: Pick<Assignment, 'spec' | 'inputs'>,
): { readonly cwd: string; readonly stdin: string } {
  // Replaces the empty work folder, if there is one.
  if (inputs !== undefined) renameSync(inputs, layout.work);
  const cwd = spec.workdir === undefined ? layout.work : createWorkdir(layout.work, spec.workdir);
  if (spec.stdin === undefined) return { cwd, stdin: '/dev/null' };
  writeFileSync(layout.stdin, spec.stdin, { mode: FILE_MODE, flag: 'wx' });
  return { cwd, stdin: layout.stdin };
}
