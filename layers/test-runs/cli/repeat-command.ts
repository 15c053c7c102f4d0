import type { OptionsOf } from '../../../node/cli/flags/define-command.ts';
import { NEEDS_NEIGHBOURS } from '../../../src/testing/batch-outcome.ts';
import type { CaseReport } from '../../../src/testing/report.ts';
import type { Test } from '../../../src/testing/test.ts';
import { CREDENTIAL } from '../run/project/variables.ts';
import { quoteWords } from '../run/results/describe-case.ts';
import type { RunReport } from '../run/results/run-report.ts';
import type { TEST } from './test-commands.ts';

type TestOptions = OptionsOf<typeof TEST>;
type Selection = Pick<TestOptions, 'split' | 'filter'>;
type Mask = (text: string) => string;

/** The maximum length of a `--filter` pattern. If it would be longer, the command repeats the whole run. */
const FILTER_LENGTH = 600;
/** The pattern for what can follow the name of a group or a function in the id of a test. */
const NAME_END = '($|[.: [])';
/** Matches the parameters in an id of pytest. They may differ between runs, for example if they contain the time. */
const PARAMETERS = /(?<=::\w+)\[.*$/s;
/** Matches the `[package] ` prefix that names the package of a test in a workspace. */
const LABEL = /^\[.*?\] /;
/**
 * Matches an assignment whose value is too short to be a secret. Only such values are shown, because the shell may have
 * expanded a secret into a variable of any name.
 */
const SHORT_ASSIGNMENT = /^[^=]+=.{0,7}$/;
/** Matches the user and password of a URL, and the value that follows the name of a credential. */
const CREDENTIALS =
  /(?<=:\/\/)[^/\s]+(?=@)|(?<=(?:token|secret|pass(?:word|wd)?|[-_]key)=|-(?:token|password|secret|key) |Bearer )(?:"[^"]*"|'[^']*'|\S+)/gi;
const CREDENTIAL_FLAG = /^-.*(?:token|password|secret|key)$/i;

/**
 * Returns the command line of a run, narrowed to its failures and without credentials, or null if nothing has failed.
 */
export function repeatCommand(report: RunReport, options: TestOptions, maskSecrets: Mask): string | null {
  const mask: Mask = (text) => maskSecrets(text).replaceAll(CREDENTIALS, '***');
  const failures = report.cases.filter(({ verdict }) => verdict === 'failed');
  if (failures.length === 0) return null;
  // `--allow-empty` is dropped, because a filter that no longer matches must not pass.
  const { token: _token, prepareAgain: _again, allowEmpty: _empty, ...kept } = options;
  const listed = report.tests.map(({ test }) => test);
  const selection = selectionOf(testsToRepeat(failures, listed), listed, options, mask);
  // A value that may be secret is removed. `--env NAME` alone then takes the value from the shell.
  const env = options.env?.map((entry) =>
    SHORT_ASSIGNMENT.test(entry) && !CREDENTIAL.test(entry) ? entry : entry.replace(/=.*/s, ''),
  );
  const flags = Object.entries({ ...kept, env, ...selection }).flatMap(([name, value]) => wordsOf(name, value));
  const command = report.command.map((word, at, all) => (CREDENTIAL_FLAG.test(all[at - 1] ?? '') ? '***' : word));
  return quoteWords(['quorate', 'test', ...flags, ...(command.length > 0 ? ['--'] : []), ...command].map(mask));
}

/** Returns whether the case fails only after other tests of its batch. */
export function needsNeighbours({ attempts }: CaseReport): boolean {
  return attempts.some(({ message }) => message?.includes(NEEDS_NEIGHBOURS));
}

/**
 * Returns the tests of all units with a failure, because a failure may depend on the other tests of its unit. If a
 * failure belongs to no unit or depends on its batch, it returns all tests.
 */
function testsToRepeat(failures: readonly CaseReport[], listed: readonly Test[]): readonly Test[] {
  const units = new Map<string | null, string>(listed.map(({ id, unit }) => [id, unit ?? id]));
  const failed = new Set(failures.map(({ test }) => units.get(test)));
  if (failed.has(undefined) || failures.some(needsNeighbours)) return listed;
  return listed.filter(({ id }) => failed.has(units.get(id)));
}

/**
 * Returns the flags that select `tests` among those that were listed, or no flags to run all of them.
 *
 * `--filter` alone would split files into single tests. `--split file` prevents that, but a test may then be listed
 * under the id of its group, such as its file. The filter therefore matches the group, which is a prefix of both ids.
 */
function selectionOf(tests: readonly Test[], listed: readonly Test[], options: TestOptions, mask: Mask): Selection {
  if (tests.length === listed.length) return {};
  const isFiltered = options.filter !== undefined || options.exclude !== undefined;
  const keepsIds = isFiltered || options.split === 'test' || options.list !== undefined;
  const byGroup = !keepsIds && tests.some(({ name, unit }) => name === null || unit !== undefined);
  const packages = Map.groupBy(listed, ({ suite }) => LABEL.exec(suite)?.[0]);
  const startOf = ({ id, suite, name, group }: Test): string => {
    const label = LABEL.exec(suite)?.[0];
    // `--split file` may split a package that ran as one test. The new ids then share only the `[package]` prefix with
    // the old id, so the filter matches that prefix.
    if (label !== undefined && !isFiltered && packages.get(label)?.length === 1) return label.trimEnd();
    return byGroup && name !== null && id.startsWith(group) ? group : id.replace(PARAMETERS, '');
  };
  const starts = [...new Set(tests.map(startOf))];
  const pattern = starts.length === 1 ? `^${starts.map(escaped).join()}` : `^(${starts.map(escaped).join('|')})`;
  if (pattern.length > FILTER_LENGTH || starts.some((start) => mask(start) !== start)) return {};
  const expression = new RegExp(pattern);
  const isExact = !isFiltered && listed.filter(({ id }) => expression.test(id)).length === tests.length;
  return { ...(byGroup && { split: 'file' }), filter: [isExact ? pattern : pattern + NAME_END] };
}

/**
 * Escapes text for a regular expression. Unlike `RegExp.escape`, this leaves paths readable: dots stay as they are,
 * because a dot also matches itself.
 */
function escaped(text: string): string {
  return text.replaceAll(/[\\^$*+?()[\]{}|]/g, '\\$&');
}

/** Returns the words of the command line that give an option this value. */
function wordsOf(name: string, value: TestOptions[keyof TestOptions]): readonly string[] {
  const flag = name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  if (typeof value === 'boolean') return [value ? `--${flag}` : `--no-${flag}`];
  return [value ?? []].flat().flatMap((one) => [`--${flag}`, String(one)]);
}
