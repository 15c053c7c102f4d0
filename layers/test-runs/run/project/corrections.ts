import { lstatSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { entriesOrNone } from './ignored-files.ts';
import type { CopiedFolder } from './copied-folders.ts';
import { filesWithPaths, isVirtualEnvironment } from './python-environments.ts';

/** The size of the largest script. Larger files in a folder `bin` are taken to be compiled programs. */
const SCRIPT_BYTES = 64 * 1024;

/**
 * What must be corrected in a copy of the dependencies, because it contains absolute paths of the user's machine. Files
 * are named by their paths in the work folder.
 */
export interface Corrections {
  /** The copied folders, under all paths by which this machine knows them. */
  readonly places: readonly CopiedFolder[];
  /** The text files that contain one of these paths. */
  readonly files: readonly string[];
  /** Virtual environments, whose interpreter a machine of the cluster may lack. */
  readonly environments: readonly CopiedFolder[];
}

/** Finds the files and virtual environments among the dependencies that refer to folders of this machine. */
export function findCorrections(places: readonly CopiedFolder[], dependencies: readonly CopiedFolder[]): Corrections {
  const environments = dependencies.filter(({ source }) => isVirtualEnvironment(source));
  const files = dependencies.flatMap(({ source, path }) =>
    (isVirtualEnvironment(source) ? filesWithPaths(source) : shimsIn(source))
      .filter((name) => places.some(folderMentionedIn(textOf(join(source, name)))))
      .map((name) => join(path, name)),
  );
  return { places, files, environments };
}

/** Returns the contents of the files by which a virtual environment imports from other folders. */
export function editableReferences(environment: string): string {
  const files = filesWithPaths(environment).filter(
    (name) => /\.(?:pth|egg-link|py)$/.test(name) && name.startsWith('lib/'),
  );
  return files.map((name) => textOf(join(environment, name))).join('\n');
}

/** Returns a function that tests whether the text contains the whole path of a folder. */
export function folderMentionedIn(text: string): (place: Pick<CopiedFolder, 'source'>) => boolean {
  return ({ source }) => new RegExp(`${RegExp.escape(source)}(?![\\w.-])`).test(text);
}

/** Returns the files in `node_modules/.bin`. pnpm writes scripts with absolute paths there, where npm has links. */
function shimsIn(packages: string): readonly string[] {
  return entriesOrNone(join(packages, '.bin')).map(({ name }) => join('.bin', name));
}

/** Returns the text of a file, or an empty text for links and compiled programs. */
function textOf(path: string): string {
  const stats = lstatSync(path);
  const isCandidate = stats.isFile() && (stats.size <= SCRIPT_BYTES || basename(dirname(path)) !== 'bin');
  const text = isCandidate ? readFileSync(path, 'utf8') : '';
  return text.includes('\0') ? '' : text;
}
