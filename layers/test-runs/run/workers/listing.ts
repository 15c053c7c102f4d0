import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';

// This file lists the files of a worker's project with programs that every system has, and compares the listings.

/** The folders of dependencies, whose files are read-only links that several workers share. */
export const SHARED_NAMES: readonly string[] = ['node_modules', 'site-packages'];
/** A condition for `find` that selects the objects of the project's repository. New ones do no harm, and there can be very many. */
const GIT_OBJECTS = `-name objects -path './.git/*' -type d`;
/** These folders are not listed. Their tools notice changed sources, and Gradle's daemon keeps its files open. */
const UNLISTED_NAMES = ['__pycache__', '.gradle'];
/** The end of a record, and of the whole listing. No path contains it. */
const END = '//\n';
const RECORD = /^([\da-f]+) (\d+) ([^/]*)\/\.(?:\/(.+))?$/s;
/** Matches the time after the inode in a version: a date of GNU's or BusyBox's `stat`, or the seconds of BSD's. */
const LISTED_TIME = /^\d+ ([\d :-]+)\.(\d+) ?([+-]\d{4})?$/;
const KINDS: Readonly<Record<number, ListedEntry['kind']>> = { 0o04: 'directory', 0o10: 'file', 0o12: 'symlink' };

export interface ListedEntry {
  readonly kind: 'file' | 'directory' | 'symlink' | 'other';
  readonly mode: number;
  readonly size: number;
  /** A text that changes when the file is written or replaced. */
  readonly version: string;
}

/** The files of a project by their paths in it, where the project itself is `.`. Folders come before their contents. */
export type ProjectListing = ReadonlyMap<string, ListedEntry>;

/** A command that detects the variant of `stat`. It must run once in the work folder, before `listFolderCommand`. */
export const DETECT_STAT = 'stat -c %s . >/dev/null 2>&1 || : >bsd-stat';

/** Defines the shell function that `listFolderCommand` calls. */
export const DEFINE_LISTING = shellCode(readFileSync(new URL('./listing.sh', import.meta.url), 'utf8'));

/** Returns a command that prints the listing of a folder. */
export function listFolderCommand(folder: string): string {
  const listed = `\\( ${foldersNamed(SHARED_NAMES)} -prune -o ${GIT_OBJECTS} -prune -o ! -name '' \\)`;
  return `quorate_list_folder ${folder} ${foldersNamed(UNLISTED_NAMES)} -prune -o ${listed}`;
}

/** Returns a condition for `find` that selects the folders with these names. */
export function foldersNamed(names: readonly string[]): string {
  return `\\( ${names.map((name) => `-name ${name}`).join(' -o ')} \\) -type d`;
}

/** Parses the output of `listFolderCommand`, or returns null if the text is not complete. */
export function parseListing(text: string): ProjectListing | null {
  if (!text.endsWith(END + END)) return null;
  const listing = new Map<string, ListedEntry>();
  for (const record of text.split(END)) {
    const [, bits, size, version = '', path = '.'] = RECORD.exec(record) ?? [];
    if (bits === undefined || path.split('/').some((name) => name === '..' || name === '')) continue;
    const mode = Number.parseInt(bits, 16);
    listing.set(path, { kind: KINDS[mode >> 12] ?? 'other', mode: mode & 0o777, size: Number(size), version });
  }
  return listing;
}

/**
 * Returns the paths of `listing` that `other` lacks or has in another state. Folders are compared only by their mode.
 */
export function differingPaths(listing: ProjectListing, other: ProjectListing): readonly string[] {
  const differs = ([path, { kind, mode, size, version }]: readonly [string, ListedEntry]): boolean => {
    const found = other.get(path);
    if (found?.kind !== kind || found.mode !== mode) return true;
    return kind !== 'directory' && (found.size !== size || found.version !== version);
  };
  return [...listing].filter(differs).map(([path]) => path);
}

/** Returns the folders of `listing` that `other` lacks or has with another time, except those without listed contents. */
export function touchedFolders(listing: ProjectListing, other: ProjectListing): readonly string[] {
  const isTouched = ([path, { kind, version }]: readonly [string, ListedEntry]): boolean =>
    kind === 'directory' && other.get(path)?.version !== version && !isOpaque(path, listing);
  return Array.from(listing.entries().filter(isTouched), ([path]) => path);
}

/** Returns a command that gives a path the time of a listed entry, or its whole second if `touch` can do no better. */
export function datingCommand(path: string, { version }: ListedEntry): string {
  const [, whole = '', fraction = '0', zone = ''] = LISTED_TIME.exec(version) ?? [];
  const time = new Date(/^\d+$/.test(whole) ? Number(whole) * 1000 : `${whole} ${zone || 'Z'}`);
  if (Number.isNaN(time.getTime())) return ':';
  const second = time.toISOString().slice(0, 19);
  const digits = second.replaceAll(/\D/g, '');
  const precisely = `touch -c -d ${second}.${fraction}Z ${quote(path)} 2>/dev/null`;
  return `${precisely} || TZ=UTC0 touch -c -t ${digits.slice(0, 12)}.${digits.slice(12)} ${quote(path)}`;
}

/** Returns a path at which the listings differ in more than the versions of files, if there is one. */
export function firstMismatch(a: ProjectListing, b: ProjectListing): string | undefined {
  const plain = (listing: ProjectListing): ProjectListing =>
    new Map(listing.entries().map(([path, entry]) => [path, { ...entry, version: '' }]));
  return [...differingPaths(plain(a), plain(b)), ...differingPaths(plain(b), plain(a))][0];
}

/** Returns whether a path is in the scope, which is a folder of the project or `.` for all of it. */
export function isInScope(path: string, scope: string): boolean {
  return scope === '.' || path === scope || path.startsWith(`${scope}/`);
}

/** Returns whether the path is a folder that is listed without its contents. */
export function isOpaque(path: string, listing: ProjectListing): boolean {
  const name = posix.basename(path);
  const hasOpaqueName = SHARED_NAMES.includes(name) || (name === 'objects' && path.startsWith('.git/'));
  return hasOpaqueName && listing.get(path)?.kind === 'directory';
}

export function belongsToGit(path: string): boolean {
  return `/${path}`.includes('/.git/');
}

/** Returns commands that apply a program to any number of paths in a folder. */
export function commandsForPaths(
  program: string,
  folder: string,
  paths: readonly string[],
  last = '',
): readonly string[] {
  return inGroups(paths).map((some) => [program, ...some.map((path) => quote(`${folder}/${path}`)), last].join(' '));
}

/** Divides paths into groups that each fit on one command line. */
export function inGroups(paths: readonly string[]): readonly (readonly string[])[] {
  const size = 200;
  return Array.from({ length: Math.ceil(paths.length / size) }, (_, at) => paths.slice(at * size, (at + 1) * size));
}

/** Returns commands that copy files and links to the same paths in another folder. */
export function copyCommands(paths: readonly string[], from: string, to: string): readonly string[] {
  return [...Map.groupBy(paths, (path) => posix.dirname(path))].flatMap(([folder, some]) => {
    const target = quote(`${to}/${folder}/`);
    return [`[ -d ${target} ] || mkdir -p ${target}`, ...commandsForPaths('cp -pP', from, some, target)];
  });
}
