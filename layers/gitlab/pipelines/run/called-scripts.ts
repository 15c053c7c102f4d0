import { posix } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';

// A job that lists its inputs lacks `.git` and some variables unless it names them. Many jobs keep their commands in
// files, so the scripts that a job appears to call are searched too. Finding too many only costs reuse.

/** The programs that read a file without naming it. */
const IMPLIED_FILES = new Map<string, readonly string[]>([
  ['make', ['GNUmakefile', 'makefile', 'Makefile']],
  ...['npm', 'pnpm', 'yarn'].map((manager) => [manager, ['package.json']] as const),
]);
const SCRIPT_NAME = /(?:\.(?:sh|bash|mk|py|[cm]?js|rb|pl)|(?:^|\/)(?:(?:GNU)?[Mm]akefile|package\.json))$/;
/** Matches a path whose last name has no extension. Such a file is a script if it names its interpreter. */
const PROGRAM_PATH = /\/[\w+-]+$/;
/** Matches a word that may be a path, without a leading variable such as `$CI_PROJECT_DIR`. */
const PATH = /(?<![\w$.+/-])[\w.+/-]+|\/(?<=\$\w+\/)[\w.+/-]+/g;
/** Matches the folder after `cd`, or after an option such as `make -C`. */
const ENTERED_FOLDER =
  /(?<![\w-])(?:cd|pushd|-C|--prefix|--dir(?:ectory)?|--cwd)[ =]+["']?(?:\$\{?\w+\}?)?([\w.+/-]+)/g;

/**
 * Returns the texts of the scripts that some shell code names, and of those that they name in turn.
 * @param read returns the text of a file by its path in the project, or null if the job does not get such a file
 */
export async function readCalledScripts(
  code: string,
  read: (path: string) => Promise<string | null>,
): Promise<readonly string[]> {
  const scripts: string[] = [];
  const paths = new Set(pathsIn(code, '.'));
  let lookUps = 0;
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    if ((lookUps += 1) > LIMITS.pipelineCalledPaths) break;
    const text = await read(path);
    if (text === null || !(SCRIPT_NAME.test(path) || text.startsWith('#!'))) continue;
    scripts.push(text);
    for (const named of pathsIn(text, posix.dirname(path))) paths.add(named);
  }
  return scripts;
}

/** Returns the paths that code may mean. It may begin them at the project, its own folder, or one that it enters. */
function* pathsIn(code: string, own: string): Generator<string, void> {
  const entered = Array.from(code.matchAll(ENTERED_FOLDER), ([, folder = '']) => folder);
  const folders = new Set(['.', own, ...entered.slice(0, LIMITS.pipelineCalledFolders)]);
  const names = new Set(code.match(PATH)?.flatMap((word) => IMPLIED_FILES.get(word) ?? word));
  for (const name of names) {
    if (!SCRIPT_NAME.test(name) && !PROGRAM_PATH.test(name)) continue;
    for (const folder of folders) {
      const path = posix.join('.', folder, name);
      if (!path.startsWith('../')) yield path;
    }
  }
}
