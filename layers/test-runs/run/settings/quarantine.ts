import { RE2JS } from 're2js';
import { qualifiedName } from '../../../../src/testing/test.ts';
import type { VerdictRules } from '../../../../src/testing/verdicts.ts';
import { readNames } from './read-lines.ts';

/** Matches a comment after a name. Its `#` needs spaces on both sides, as `Class#method` and `fixes #12` are names. */
const COMMENT = /\s#(\s.*)?$/;
/** Matches the parameters in an id. As on pytest's command line, the id of a function stands for all its parameters. */
const PYTEST_PARAMETERS = /(::\w+)\[.*\]$/s;
/**
 * Matches the name of a subtest in Go. Its length is limited, because the names of all its parents together grow with
 * the square of that length.
 */
const GO_SUBTEST = /^([^#]{0,1024}#)((?:Test|Fuzz)[\p{L}\d_]{0,1024}\/\S{0,2048})$/u;

/** The pattern that node-test-reporter.cjs gives a test that has failed only because its subtests have. */
const ONLY_SUBTESTS_FAILED = '^(?!)$';

export interface Quarantine extends Pick<VerdictRules, 'isQuarantined'> {
  /** The lines of the file, without comments. */
  readonly entries: readonly string[];
}

/** Reads a file with the id of a test, or the name of a case, a suite or a file in each line. `*` matches any text. */
export async function readQuarantine(file: string): Promise<Quarantine> {
  const entries = await readNames(file, COMMENT);
  const isListed = matcherOf(entries);
  // In Go and Node, a failed subtest fails its parents too, so the parents of a listed subtest are also quarantined.
  // Their other subtests are cases of their own, and still count.
  const isParentOfListed = matcherOf(entries.flatMap(parentsOf));
  const isParentInNode = matcherOf(entries.flatMap(parentsInNode));
  const isListedHook = matcherOf(entries.flatMap(hookNamedBy));
  const isQuarantined: Quarantine['isQuarantined'] = (test, one) => {
    const name = qualifiedName(one);
    if (one.isShared) return isListedHook(one.name);
    const names = [
      test.id,
      test.id.replace(PYTEST_PARAMETERS, '$1'),
      test.group,
      test.suite,
      qualifiedName(test),
      one.suite,
      name,
      ...parentsOf(name),
      ...(one.execution === undefined ? [] : [one.execution, `${test.id} (${one.execution})`]),
    ];
    // A parent with a failure of its own, although no subtest has failed, has a `pattern` that selects it. It is not
    // quarantined as a parent.
    const isParent =
      one.pattern === ONLY_SUBTESTS_FAILED
        ? isParentInNode(name)
        : isParentOfListed(name) && (one.pattern ?? '^$') === '^$';
    return names.some(isListed) || isParent;
  };
  return { entries: entries.map(canonical), isQuarantined };
}

/**
 * Returns the parents of a subtest in Go: `p#TestA/b/c` has `p#TestA` and `p#TestA/b`. Parents with a wildcard are left
 * out, because they would excuse unrelated cases.
 */
function parentsOf(name: string): readonly string[] {
  const [, suite = '', path = ''] = GO_SUBTEST.exec(name) ?? [];
  const parents = Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
  return parents.filter((parent) => !parent.includes('*')).map((parent) => suite + parent);
}

/**
 * Returns what an entry says about the name of a shared hook. Any file may report such a hook, so the entry's file does
 * not count. The rest must then begin like the name of a hook, or `a.js#*all*` would excuse it too.
 */
function hookNamedBy(entry: string): readonly string[] {
  const [, name] = /#("(?:before|after) all".*)/.exec(entry) ?? [];
  if (name !== undefined) return [name];
  return entry.startsWith('*') ? [entry.replace(/^\*#/, '')] : [];
}

/**
 * Returns the parents of a subtest in Node: `a.js#p > b > c` has `a.js#p` and `a.js#p > b`. A wildcard does no harm,
 * because these names excuse only a test without a failure of its own.
 */
function parentsInNode(entry: string): readonly string[] {
  return Array.from(entry.matchAll(/ > /g), ({ index }) => entry.slice(0, index));
}

function matcherOf(entries: readonly string[]): (name: string) => boolean {
  const exact = new Set(entries.map(canonical));
  const patterns = [...exact].filter((entry) => entry.includes('*')).map(compileWildcards);
  return (name) => {
    const text = canonical(name);
    return exact.has(text) || patterns.some((pattern) => pattern.matches(text));
  };
}

function compileWildcards(entry: string): RE2JS {
  const literals = entry.split('*').map((part) => RE2JS.quote(part));
  return RE2JS.compile(literals.join('.*'));
}

/** Removes differences that the author of the file cannot see or does not mean. */
function canonical(name: string): string {
  return name.normalize().replaceAll(/\s+/g, ' ').trim().replace(/^\.\//, '');
}
