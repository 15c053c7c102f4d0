import { globSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';
import type { PythonLauncher } from '../../project/launched-environment.ts';
import { findProgram, shellWords } from '../common/invocation.ts';

/**
 * For each launcher, the arguments that print the path of its environment without creating it. They are null if the
 * launcher's environments are not virtual environments.
 */
const QUESTIONS: Readonly<Record<string, string | null>> = {
  poetry: 'env info --path',
  pipenv: '--venv',
  pdm: String.raw`venv activate | sed -n 's|^[^/]*\(/.*\)/bin/activate.*|\1|p'`,
  conda: null,
  mamba: null,
  micromamba: null,
};
const LOCK_FILES = { poetry: 'poetry.lock', pipenv: 'Pipfile.lock', pdm: 'pdm.lock' };
const LAUNCHER = new RegExp(`^(?:${[...Object.keys(QUESTIONS), 'hatch'].join('|')})$`);
/**
 * A filter that prints its input only if that is a single line. hatch prints a path for each environment of a matrix,
 * and no single one of these paths would be the right answer.
 */
const ONLY_LINE = `awk '{ line = $0 } END { if (NR == 1) print line }'`;

/** Returns the program that chooses the Python environment of a command, if there is one. */
export function findLaunchers(command: readonly string[], folder: string): readonly PythonLauncher[] {
  const found = findProgram(command, LAUNCHER);
  if (found === null) return [];
  const name = basename(found.program.at(-1) ?? '');
  // The options before `run` are kept, because they may choose another project.
  const options = found.args.slice(0, Math.max(found.args.indexOf('run'), 0));
  const isRun = found.args[0] === 'run' || options[0]?.startsWith('-') === true;
  // The name of a launcher can also be an argument, as in `python manage.py test poetry`.
  if (!isRun && found.program.length > 1) return [];
  const start = shellWords([...found.program, ...(isRun ? options : [])]);
  if (name === 'hatch') {
    if (!isRun || !found.args.includes('run')) return [];
    const environment = environmentOfHatch(options, found.args.slice(options.length + 1));
    return [{ name, folder, question: `${start} env find ${environment} | ${ONLY_LINE}`, createsItsOwn: true }];
  }
  const question = QUESTIONS[name] ?? null;
  return [{ name, folder, question: question && `${start} ${question}` }];
}

/** Returns the launchers that a script may use, judging by the lock files in its folder, or else in the subfolders. */
export function findLaunchersOfProject(folder: string): readonly PythonLauncher[] {
  const inFolders = (pattern: string): readonly PythonLauncher[] =>
    Object.entries(LOCK_FILES).flatMap(([name, file]) =>
      globSync(join(pattern, file), { cwd: folder }).flatMap((path) =>
        findLaunchers([name, 'run'], join(folder, dirname(path))),
      ),
    );
  const own = inFolders('.');
  return own.length > 0 ? own : inFolders('*');
}

/** Returns the name of the environment of `hatch OPTIONS run ARGS`, as a word for a shell. */
function environmentOfHatch(options: readonly string[], args: readonly string[]): string {
  // Arguments that begin with `+` or `-` select from a matrix, so they are skipped to find `ENVIRONMENT:COMMAND`.
  const prefix = /^([^:]+):/.exec(args.find((word) => !/^[+-]/.test(word)) ?? '');
  const name = (prefix ?? /(?:^| )(?:-e ?|--env[ =])(\S+)/.exec(options.join(' ')))?.[1];
  return name === undefined ? '"${HATCH_ENV:-default}"' : quote(name);
}
