import { join, matchesGlob, relative } from 'node:path';
import { formatCommand } from '../../../src/api/wording/format.ts';
import { UsageError } from '../../client/usage-error.ts';
import { readTextOrEmpty } from '../../platform/fs/files.ts';
import { nameSome } from '../results/describe-case.ts';
import { foldersFrom } from './places.ts';
import type { ProjectFiles } from './project-files.ts';

/** Starts a comment in an ignore file. The rest of the line is a path or glob, relative to the root. */
const WITHOUT = '# quorate test: without ';

/**
 * Any code can define its tests by the files that it finds, and a test that is never defined leaves no trace in the
 * results. So only the user can say that no test needs a path.
 * @param paths what workers do not get, relative to the root
 * @throws UsageError
 */
export function expectUnneeded(files: ProjectFiles, paths: readonly string[], reason: string): void {
  const undecided = withoutUnneeded(files, paths).toSorted();
  const [first] = undecided;
  if (first === undefined) return;
  const fromHere = (path: string): string => relative(`/${files.cwd}`, `/${path}`);
  throw new UsageError(
    `tests may be left out, because workers do not get ${nameSome(undecided.map(fromHere))} (${reason})`,
    `add --include ${formatCommand([fromHere(first)])}, or if no test needs it, add the line "${WITHOUT}${first}" to ${fromHere('.gitignore')}${undecided.length > 1 ? '; likewise for the others' : ''}`,
  );
}

/** Without the paths that, according to the user, no test needs. */
export function withoutUnneeded({ root }: ProjectFiles, paths: readonly string[]): readonly string[] {
  const patterns = ['.gitignore', '.git/info/exclude']
    .flatMap((name) => readTextOrEmpty(join(root, name)).split('\n'))
    .filter((line) => line.startsWith(WITHOUT))
    .map((line) =>
      line
        .slice(WITHOUT.length)
        .trim()
        .replaceAll(/^\.?\/|\/$/g, ''),
    );
  const isListed = (path: string): boolean =>
    path !== '' && patterns.some((pattern) => pattern === path || matchesGlob(path, pattern));
  return paths.filter((path) => !foldersFrom(path).some(isListed));
}
