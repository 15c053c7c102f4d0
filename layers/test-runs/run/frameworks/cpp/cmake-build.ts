import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';
import { foldersFrom } from '../../project/copied-folders.ts';
import { TIMES_SCRIPT_FILE } from '../../project/relocate.ts';
import type { FrameworkRequest, TestStep } from '../common/framework.ts';

const CACHE_FILE = 'CMakeCache.txt';
const MOVE = readFileSync(new URL('../plugins/move-cmake-build.pl', import.meta.url), 'utf8');

/** A shell condition that holds on the user's machine, where the original of a build folder is as good as its copy. */
export const IS_LOCAL = `[ ! -f "$_work/${TIMES_SCRIPT_FILE}" ]`;

/**
 * A script that enters a further copy of the project, in which it replaces the paths of the builds. The worker's own
 * copy must stay as it is, because changed files would be returned. What tests write is copied back.
 */
const ENTER_COPY = `copy=$QUORATE_TEST_IN/project
if [ -z "$(find "$_work/project" -name ${CACHE_FILE})" ]; then :
elif cp -RpP "$_work/project" "$copy" && link=$(cd "$copy" && perl ../move.pl "$unverified" "$_work/base") && echo "$link" >"$copy.moved"; then
  leave_copy() {
    cd "$copy" && find . -name CMakeFiles -prune -o -type f -newer "$copy.moved" ! -perm -100 -exec grep -LF "$link" {} + |
      tar cf - -T - | tar xf - -C "$_work/project"
    rm "$link" && rm -rf "$copy" "$(printf %s "$link" | cut -d / -f 1-3)"
  } 2>/dev/null
  trap leave_copy EXIT
  cd "$link\${PWD#"$_work/project"}" || exit
else rm -rf "$copy" && false; fi`;

/**
 * Wraps a step, so that its build folders name the worker's files instead of the user's.
 * @param folder the folder of the command on this machine
 * @param mayStay a shell condition under which the step also runs if the builds cannot be moved
 */
export function withMovedBuild(folder: string, { script, files }: TestStep, mayStay = 'false'): TestStep {
  const identity = quote(`${hostname()} ${statSync(folder, { bigint: true }).ino}`);
  const enter = `unverified=${quote(folder)}
if ${IS_LOCAL} || [ "$(uname -n) $(perl -e 'print +(stat shift)[1]' "$unverified")" = ${identity} ]; then unverified=; fi
${ENTER_COPY} || ${mayStay} || exit 1`;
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
