import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import { foldersFrom } from '../../project/copied-folders.ts';
import { TIMES_SCRIPT_FILE } from '../../project/relocate.ts';
import type { FrameworkRequest, TestStep } from '../common/framework.ts';

const CACHE_FILE = 'CMakeCache.txt';
const MOVE = readFileSync(new URL('../plugins/move-cmake-build.pl', import.meta.url), 'utf8');
const FUNCTIONS = shellCode(readFileSync(new URL('./cmake-build.sh', import.meta.url), 'utf8'));

/** A shell condition that holds on the user's machine, where the original of a build folder is as good as its copy. */
export const IS_LOCAL = `[ ! -f "$_work/${TIMES_SCRIPT_FILE}" ]`;

/**
 * Wraps a step, so that its build folders name the worker's files instead of the user's.
 * @param folder the folder of the command on this machine
 * @param mayStay a shell condition under which the step also runs if the builds cannot be moved
 */
export function withMovedBuild(folder: string, { script, files }: TestStep, mayStay = 'false'): TestStep {
  const identity = quote(`${hostname()} ${statSync(folder, { bigint: true }).ino}`);
  const enter = [
    FUNCTIONS,
    `unverified=${quote(folder)}`,
    `if ${IS_LOCAL} || quorate_has_identity "$unverified" ${identity}; then unverified=; fi`,
    `quorate_enter_copy "$unverified" || ${mayStay} || exit 1`,
  ].join('\n');
  return { script: `${enter}\n${script}`, files: { ...files, 'move.pl': MOVE } };
}

/**
 * Returns the build folders that contain the command's folder or a path that it names, relative to the command's
 * folder.
 */
export function namedBuilds({ command, folder }: Pick<FrameworkRequest, 'command' | 'folder'>): readonly string[] {
  const paths = command.flatMap((word) => foldersFrom(resolve(folder, word.replace(/^--[\w-]+=|^-C/, ''))));
  return [...new Set(paths)].filter((path) => existsSync(join(path, CACHE_FILE))).map((path) => relative(folder, path));
}

/** Returns the build folders up to three levels below a folder. Presets and scripts may use any of them. */
export function buildsIn(folder: string): readonly string[] {
  return globSync(`{*,.*,*/*,*/*/*}/${CACHE_FILE}`, { cwd: folder }).map((path) => dirname(path));
}
