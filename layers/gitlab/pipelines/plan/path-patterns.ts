import { runInNewContext } from 'node:vm';
import { braceExpand, Minimatch } from 'minimatch';
import { Rejection } from '../../../../src/base/errors.ts';

/** The number of pairs of a path and a pattern above which GitLab assumes a match without comparing them. */
const MAX_COMPARISONS = 50_000;
const MAX_GLOB_LENGTH = 4096;
const MAX_ALTERNATIVES = 1000;
const REGEXP_TIMEOUT_MS = 2000;
const FNMATCH = { dot: true, nobrace: true, noext: true, nonegate: true, nocomment: true, platform: 'linux' } as const;

/**
 * Returns a function that matches like Ruby's `File.fnmatch` with the flags PATHNAME, DOTMATCH and EXTGLOB.
 * @throws Rejection `tooLarge`
 */
export function globMatcher(glob: string): (path: string) => boolean {
  if (glob.length > MAX_GLOB_LENGTH) {
    throw new Rejection('tooLarge', `has a pattern of more than ${MAX_GLOB_LENGTH} characters`);
  }
  // Unlike a shell, Ruby expands braces without a comma, has no ranges, and treats a final `**` as `*`.
  const alternatives = braceExpand(glob.replaceAll(/(?<!\\)\{([^{},]*)\}/g, '$1'), {
    braceExpandMax: MAX_ALTERNATIVES + 1,
  });
  if (alternatives.length > MAX_ALTERNATIVES) {
    throw new Rejection('tooLarge', `has a pattern whose braces expand to more than ${MAX_ALTERNATIVES} patterns`);
  }
  const patterns = alternatives
    .filter(closesItsBrackets)
    .map((alternative) => new Minimatch(alternative.replace(/\*\*$/, '*'), FNMATCH));
  return (path) => patterns.some((pattern) => pattern.match(path));
}

/**
 * Returns whether a glob closes all its brackets. If it does not, it matches nothing in Ruby, and Minimatch could need
 * seconds for it.
 */
function closesItsBrackets(glob: string): boolean {
  const names = glob.replaceAll(/\\./g, '_').split('/');
  return names.every((name) => name.lastIndexOf('[') <= name.lastIndexOf(']'));
}

/** Returns whether any glob matches any path. As in GitLab, a match is assumed above `MAX_COMPARISONS`. */
export function matchesGlobs(paths: readonly string[], globs: readonly string[]): boolean {
  // Exact paths and extensions in any folder do not count towards the limit.
  const costly = globs.filter((glob) => /[*?[{]/.test(glob.replace(/^\*\*\/\*\./, '')));
  return paths.length * costly.length > MAX_COMPARISONS || globs.some((glob) => paths.some(globMatcher(glob)));
}

/** The anchors and classes of Ruby's regular expressions, as JavaScript writes them. */
const RUBY_SYNTAX: Readonly<Record<string, string>> = {
  '\\A': '^',
  '\\z': '$',
  '\\Z': '$',
  '\\h': '\\p{AHex}',
  '\\H': '\\P{AHex}',
  '[:alnum:]': '\\p{Alpha}\\p{Nd}',
  '[:alpha:]': '\\p{Alpha}',
  '[:digit:]': '\\p{Nd}',
  '[:lower:]': '\\p{Lower}',
  '[:punct:]': '\\p{P}',
  '[:space:]': '\\p{space}',
  '[:upper:]': '\\p{Upper}',
  '[:word:]': '\\p{Alpha}\\p{Nd}_',
  '[:xdigit:]': '\\p{AHex}',
};

/**
 * Returns whether a regular expression matches any of the paths.
 * @param source the expression, which may use Ruby's anchors and classes, and the lookaheads that RE2 lacks
 * @throws Rejection `invalidRequest`
 */
export function matchesRegexp(paths: readonly string[], source: string): boolean {
  try {
    const translated = source.replaceAll(/\\.|\[:[a-z]+:\]/g, (part) => RUBY_SYNTAX[part] ?? part);
    // Without this flag, JavaScript takes classes for plain characters. With it, it refuses some needless escapes.
    const regexp = new RegExp(translated, /\\[pP]\{|\[:\^?[a-z]+:\]/.test(translated) ? 'u' : '');
    const search = (): boolean => paths.some((path) => regexp.test(path));
    return runInNewContext('search()', { search }, { timeout: REGEXP_TIMEOUT_MS }) === true;
  } catch (error) {
    const reason = error instanceof SyntaxError ? 'is invalid' : `takes more than ${REGEXP_TIMEOUT_MS} ms`;
    throw new Rejection('invalidRequest', `regexp ${reason}`);
  }
}
