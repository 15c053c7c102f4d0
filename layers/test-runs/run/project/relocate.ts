import { createHash } from 'node:crypto';
import { quote } from '../../../../src/base/text.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { longestFirst } from './copied-folders.ts';
import { OUTSIDE, PROJECT, type ProjectFiles } from './project-files.ts';

/** The file with the path of the work folder in which the project was prepared. */
export const ORIGIN_FILE = 'origin';

/** The file that holds the result of `timesScript`. */
export const TIMES_SCRIPT_FILE = `${OUTSIDE}/times`;
/** A shell command that restores the times of the sources, if the work folder has the script for that. */
export const RESTORE_TIMES = `[ ! -f ${TIMES_SCRIPT_FILE} ] || sh ${TIMES_SCRIPT_FILE} || exit`;
/** The modification time that all input files of a job have. */
export const INPUT_TIME = Date.UTC(2000, 0, 1);
const PREPARED_AGE_MS = 100 * 365 * 24 * 60 * 60 * 1000;
const PATHS_PER_COMMAND = 500;

/** An expression for `find` that selects the files into which installers write the path of their folder. */
const INSTALLED = `\\( -path '*/bin/*' -o -path '*/.bin/*' -o -name '*.pth' -o -name '*.egg-link' -o -name '__editable__*.py' -o -name direct_url.json -o -name pyvenv.cfg \\)`;

/**
 * The shell functions of the relocation script. `_rule` replaces a path by a placeholder first, since one path may
 * begin with another. `_interpreter` repairs a virtual environment whose interpreter is missing, because the next
 * Python on PATH would silently be used instead.
 */
const FUNCTIONS = `_mark=$(printf '\\001')
_literal() { printf '%s\\n' "$1" | sed 's/[][\\\\.*^$|&]/\\\\&/g'; }
_rule() { _rules="$_rules
s|$1\\([^[:alnum:]_.-]\\)|$_mark$2\\1|g;s|$1\\$|$_mark$2|"; }
_correct() {
  [ -f "$1" ] || return 0
  cp -p "$1" "$1~" && chmod u+w "$1~" && LC_ALL=C sed "$_rules;s|$_mark|$_new|g" "$1" >"$1~" && mv -f "$1~" "$1"
}
_interpreter() {
  for _lib in "$1"/lib/p*; do _wanted=\${_lib##*/}; done
  "$1/bin/python" -IS -c 'import sys; sys.exit("%d.%d" % sys.version_info[:2] not in sys.argv[1])' "$_wanted" 2>/dev/null && return
  _found=$(command -v "$_wanted") && _found=$("$_found" -c 'import os, sys; print(os.path.realpath(sys.executable))') || {
    echo "the virtual environment $2 needs $_wanted, which this machine lacks; choose machines with --constraint, or create one with --prepare" >&2
    return 1
  }
  for _file in python python3 "$_wanted"; do rm -f "$1/bin/$_file" && ln -s "$_found" "$1/bin/$_file" || return; done
  { echo "home = \${_found%/*}"; grep -v '^home *=' "$1/pyvenv.cfg"; } >"$1/pyvenv.cfg~" && mv -f "$1/pyvenv.cfg~" "$1/pyvenv.cfg"
}
_new=$(_literal "$_work") _rules=
_rule "$_new" ''`;

const FROM_ORIGIN = `if [ -f ${ORIGIN_FILE} ] && read -r _old <${ORIGIN_FILE} && [ "$_old" != "$_work" ]; then
  _rule "$(_literal "$_old")" ''
  find ${PROJECT} ${OUTSIDE} home -type f ${INSTALLED} -exec grep -lIF "$_old" {} + 2>/dev/null |
    while IFS= read -r _file; do _correct "$_file" || exit; done || exit
fi`;

/**
 * Returns a shell script that rewrites absolute paths in a worker's copy to point into that copy. The script runs in
 * the work folder after each copy or reset, and sets `$_work` to its real path. It replaces files, and never writes
 * into them. If it fails, it prints the reason and exits.
 */
export function relocationScript({ corrections }: Pick<ProjectFiles, 'corrections'>): string {
  const { places, files, environments } = corrections;
  return [
    '_work=$(pwd -P)',
    FUNCTIONS,
    FROM_ORIGIN,
    ...places.toSorted(longestFirst).map(({ source, path }) => `_rule ${literal(source)} ${literal(`/${path}`)}`),
    ...files.map((path) => `_correct ${quote(path)} || exit`),
    ...environments.map(({ path, source }) => `_interpreter ${quote(path)} ${quote(source)} || exit`),
    RESTORE_TIMES,
    `rm -f ${ORIGIN_FILE} && printf '%s\\n' "$_work" >${ORIGIN_FILE}`,
  ].join('\n');
}

/**
 * Shell code that runs `_all`, in which `_touch SECONDS DATE PATH...` sets times. Without Perl, each call costs a
 * process.
 */
const SET_TIMES = `if command -v perl >/dev/null; then
  _touch() { _seconds=$1; shift 2; printf "$_seconds %s\\\\0" "$@"; }
  _all | LC_ALL=C perl -0ne 'chomp; my ($t, $f) = split / /, $_, 2; utime $t, $t, $f or !-e $f or die "$f: $!"'
else
  _touch() { shift; TZ=UTC0 touch -c -t "$@" || exit; }
  _all
fi`;

/**
 * Returns a script that gives the sources modification times in the same order as on the user's machine. With equal
 * times, make would not rebuild a program that was built before the last edit. `--prepare` may change any source, so
 * with it the ignored files get the oldest times.
 */
export function timesScript(
  { sources, ignored }: Pick<ProjectFiles, 'sources' | 'ignored'>,
  { prepare }: WorkerSettings,
): string {
  const ageOf = (path: string): number => (prepare !== undefined && ignored.has(path) ? PREPARED_AGE_MS : 0);
  const newestFirst = sources
    .filter((entry) => entry.kind === 'file')
    .filter(({ path }) => !/(?:^|\/)(?:node_modules|site-packages)\//.test(path))
    .map(({ path, stamp }) => ({ path, ms: (stamp?.mtimeMs ?? 0) - ageOf(path), ctimeMs: stamp?.ctimeMs ?? 0 }))
    .toSorted((a, b) => b.ms - a.ms);
  const words: string[] = [];
  // Go's index trusts the size and time of a file, so each state of the sources gets other times, up to 9 years
  // earlier. `ctimeMs` shows a change even where all files have a fixed time, as in a job.
  const state = createHash('sha256')
    .update(newestFirst.map(({ path }) => path).join('\0'))
    .update(new Float64Array(newestFirst.map(({ ms }) => ms)))
    .update(new Float64Array(newestFirst.map(({ ctimeMs }) => ctimeMs)));
  const shiftSeconds = Number.parseInt(state.digest('hex').slice(0, 7), 16);
  let seconds = INPUT_TIME / 1000 - shiftSeconds;
  for (const [at, { path, ms }] of newestFirst.entries()) {
    const isOlder = ms !== newestFirst[at - 1]?.ms;
    if (isOlder) seconds -= 1;
    if (isOlder || at % PATHS_PER_COMMAND === 0) {
      const digits = new Date(seconds * 1000).toISOString().replace(/\D/g, '');
      words.push(`\n_touch ${seconds} ${digits.slice(0, 12)}.${digits.slice(12, 14)}`);
    }
    words.push(quote(`${PROJECT}/${path}`));
  }
  return `_all() { :${words.join(' ')}\n}\n${SET_TIMES}\n`;
}

function literal(text: string): string {
  return quote(text.replaceAll(/[[\]\\.*^$|&]/g, '\\$&'));
}
