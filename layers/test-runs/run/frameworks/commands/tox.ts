import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { findFramework } from '../common/invocation.ts';
import { type EnvironmentEnd, textAfter } from './environment-results.ts';
import { environmentsFramework, flagsOf, needsEnvironments, sharesCoverage, sortArguments } from './environments.ts';
import { NotDivided } from '../common/not-divided.ts';

const FLAGS = {
  selecting: flagsOf('-e ?V', '-[mf]( V)+'),
  kept: flagsOf(
    '-(v+|r)',
    '--(recreate|develop|skip-pkg-install)',
    '(-c|--conf|-x|--override|--installpkg)[ =]V',
    '(-s|--skip-missing-interpreters)([ =](true|false|config))?',
  ),
  dropped: flagsOf('(-p|--parallel)([ =]?(auto|all|\\d+))?', '--parallel-(no-spinner|live)', '-(o|q+)'),
};
const PARALLEL = /^(p|run-parallel)(\s|$)| (-p|--parallel(?!-live))/;
const ONE_AT_A_TIME = / (-p|--parallel)[ =]?[01]\b/;
const FAILS_FAST = /^TOX_?FAIL_FAST=(true|1|yes|on)$/i;
const RESULT_JSON = /^TOX_?RESULT_JSON=./i;
const STOPS_EARLY = 'it stops after a failed environment';
/** Matches what follows the name of an environment when it ends, and again in the summary. */
const END =
  /^(?<word>OK|SKIP|NOT AVAILABLE|(?:IGNORED )?FAIL)(?: code (?<code>-?\d+))? (?:\((?<seconds>[\d.]+)[= ]|\S in \d)/;
const SKIP_REASON = 'tox skipped it: its interpreter is missing, or it is for another platform';
/**
 * A script that records whether tox has skipped all environments of a batch, and passes if so. tox fails then, but a
 * batch may have only some of them, so `conclude` decides that for the whole run.
 */
const NOTE_SKIPS = String.raw`quorate_code=$?
if [ "$(sed -nE 's/.*  [^ ]+: (OK|SKIP|FAIL|IGNORED|NOT) .*seconds\)$/\1/p' "$QUORATE_TEST_OUT/command.log" | sort -u)" = SKIP ]; then
  echo skipped >"$QUORATE_TEST_OUT/final"
  exit 0
fi
echo ran >"$QUORATE_TEST_OUT/final"
exit $quorate_code`;

interface Environment {
  readonly name: string;
  readonly depends: readonly string[];
  readonly commands: string;
}

/**
 * Returns the framework for a command of tox 4, or null for any other command.
 * @throws NotDivided if the environments cannot be divided
 */
export function detectTox(request: FrameworkRequest): Framework | null {
  const found = findFramework(request, /^tox$/);
  if (found === null) return null;
  // tox reads each of its flags from a variable too, and `tox config` does not show these.
  const variables = [...Object.entries(request.env ?? {}).map((pair) => pair.join('=')), ...found.program];
  if (variables.some((pair) => FAILS_FAST.test(pair))) throw new NotDivided(STOPS_EARLY);
  if (variables.some((pair) => RESULT_JSON.test(pair)))
    throw new NotDivided('it writes one report of all environments');
  if (!needsEnvironments(request) && existsSync(join(request.folder, 'toxfile.py')))
    throw new NotDivided('listing its environments would run the hooks of toxfile.py; --workers N divides it');
  const hasSubcommand = /^(r|run|p|run-parallel)$/.test(found.args[0] ?? '');
  const args = sortArguments(found.args.slice(hasSubcommand ? 1 : 0), FLAGS);
  const tox = (subcommand: string, selecting: readonly string[]): readonly string[] =>
    found.program.concat(subcommand, '--colored', 'no', args.kept, selecting, args.positional);
  const mode = [hasSubcommand ? found.args[0] : 'run', ...args.dropped].join(' ');
  const keys = ['-k', 'depends', 'commands_pre', 'commands', 'commands_post', 'fail_fast'];
  return environmentsFramework(request, {
    name: 'tox',
    term: 'environment',
    variable: 'TOX_ENV_NAME',
    isParallel: PARALLEL.test(mode) && !ONE_AT_A_TIME.test(mode),
    list: tox('config', [...args.selecting, ...keys]),
    readList(lines) {
      if (lines.includes('fail_fast = True')) throw new NotDivided(STOPS_EARLY);
      return inUnits(environmentsIn(lines));
    },
    run: (names) => tox('run', names ? ['-e', names.join(',')] : args.selecting),
    after: NOTE_SKIPS,
    isStart: (line, name) => line.startsWith(`${name}: `),
    readEnd,
    conclude: (finals) =>
      finals.length > 0 && finals.every((files) => files['final'] === 'skipped\n')
        ? { script: 'echo tox has skipped all environments; exit 1' }
        : null,
  });
}

function readEnd(line: string, name: string): EnvironmentEnd | undefined {
  // The summary is indented, and its first line continues a line that the last command has left open.
  const rest = textAfter(line, `  ${name}: `) ?? (line.startsWith(`${name}: `) ? line.slice(name.length + 2) : '');
  const { word, code, seconds } = END.exec(rest)?.groups ?? {};
  if (word === undefined) return undefined;
  const time = seconds !== undefined && { ms: Number(seconds) * 1000 };
  if (word === 'SKIP') return { status: 'skipped', message: SKIP_REASON, ...time };
  if (word === 'NOT AVAILABLE') return { status: 'skipped', message: 'tox lacks its runner', ...time };
  const message = code === undefined ? 'it has failed' : `the exit code was ${code}`;
  return { status: word === 'FAIL' ? 'failed' : 'passed', message, ...time };
}

/** Parses the output of `tox config`. The environments that build packages have none of the keys, and are left out. */
function environmentsIn(lines: readonly string[]): readonly Environment[] {
  return lines
    .join('\n')
    .split(/^(?=\[testenv:)/m)
    .flatMap((section) => {
      const [, name] = /^\[testenv:(.+)\]/.exec(section) ?? [];
      const [all = '', depends] = /^depends =(.*(?:\n .*)*)/m.exec(section) ?? [];
      if (name === undefined || depends === undefined) return [];
      return { name, depends: depends.split(/\s+/).filter(Boolean), commands: section.replace(all, '') };
    });
}

/**
 * Groups the environments that `depends` connects into units, and orders each environment after those that it depends
 * on.
 */
function inUnits(all: readonly Environment[]): readonly { readonly name: string; readonly unit: string }[] {
  const needs = (one: Environment): readonly Environment[] =>
    all.filter((other) => other !== one && one.depends.some((pattern) => matchesName(other.name, pattern)));
  const units = new Map(all.map((one) => [one, one.name]));
  for (const one of all) {
    // An environment that shares coverage but has no `depends` relies on the order of the list, so it joins all others.
    const isImplicit = one.depends.length === 0 && sharesCoverage(one.commands);
    const joined = new Set((isImplicit ? all : needs(one)).map((other) => units.get(other)));
    const own = units.get(one) ?? one.name;
    for (const [other, unit] of units) if (joined.has(unit)) units.set(other, own);
  }
  const ordered = new Set<Environment>();
  while (ordered.size < all.length) {
    const waiting = all.filter((one) => !ordered.has(one));
    // Like tox, this takes all that are ready before any that depends on them.
    const ready = waiting.filter((one) => needs(one).every((other) => ordered.has(other)));
    if (ready.length === 0) throw new NotDivided('its environments depend on each other in a cycle');
    for (const one of ready) ordered.add(one);
  }
  return Array.from(ordered, (one) => ({ name: one.name, unit: units.get(one) ?? one.name }));
}

/** Returns whether a name matches a pattern in which a star stands for any text. */
function matchesName(name: string, pattern: string): boolean {
  const literals = pattern.split('*').map((part) => RegExp.escape(part));
  return new RegExp(`^${literals.join('.*')}$`).test(name);
}
