import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { longestFirst } from './copied-folders.ts';
import { readFolderTimes } from './folder-times.ts';
import { OUTSIDE, PROJECT, type ProjectFiles } from './project-files.ts';
import { timeInCopy } from './time-in-copy.ts';

/** The file with the path of the work folder in which the project was prepared. */
export const ORIGIN_FILE = 'origin';

/** The file that holds the result of `timesScript`, and what `recordingTimes` adds. */
export const TIMES_SCRIPT_FILE = `${OUTSIDE}/times`;
/** The modification time that all input files have in the jobs of a test run. */
export const INPUT_TIME = Date.UTC(2000, 0, 1);
const PREPARED_AGE_MS = 100 * 365 * 24 * 60 * 60 * 1000;
/** The time before `INPUT_TIME` that is left for the sources which `--prepare` rewrites. */
const REWRITTEN_SECONDS = 24 * 60 * 60;
const PATHS_PER_COMMAND = 500;
const IN_DEPENDENCIES = /(?:^|\/)(?:node_modules|site-packages)\//;

const RELOCATE = shellCode(readFileSync(new URL('./relocate.sh', import.meta.url), 'utf8'));
const SET_TIMES = shellCode(readFileSync(new URL('./set-times.sh', import.meta.url), 'utf8'));
const RECORD_TIMES = shellCode(readFileSync(new URL('./record-times.sh', import.meta.url), 'utf8'));

/** Returns a shell script that prepares a new copy of the project: it corrects its paths, and sets its times. */
export function relocationScript(files: Pick<ProjectFiles, 'corrections'>): string {
  return `${correctionScript(files)}\n${settingTimesIn('.')}`;
}

/**
 * Returns a command that sets the times of the sources, if the work folder has the script for that.
 * @param folder has some or all of the sources in `PROJECT`
 */
export function settingTimesIn(folder: string): string {
  return `[ ! -f ${TIMES_SCRIPT_FILE} ] || (_times=$PWD/${TIMES_SCRIPT_FILE}; cd ${folder} && sh "$_times") || exit`;
}

/**
 * Returns a shell script that rewrites absolute paths in a worker's copy to point into that copy. The script runs in
 * the work folder after each copy or reset, and sets `$_work` to its real path. It replaces files, and never writes
 * into them. If it fails, it prints the reason and exits.
 */
export function correctionScript({ corrections }: Pick<ProjectFiles, 'corrections'>): string {
  const { places, files, environments } = corrections;
  return [
    RELOCATE,
    ...places.toSorted(longestFirst).map(({ source, path }) => `_rule ${literal(source)} ${literal(`/${path}`)}`),
    ...files.map((path) => `_correct ${quote(path)} || exit`),
    ...environments.map(({ path, source }) => `_interpreter ${quote(path)} ${quote(source)} || exit`),
    `rm -f ${ORIGIN_FILE} && printf '%s\\n' "$_work" >${ORIGIN_FILE}`,
  ].join('\n');
}

/**
 * Returns a script that gives the sources modification times in the order that they have in a local copy. With equal
 * times, make would not rebuild a program that was built before the last edit. With `--prepare`, the ignored files get
 * the oldest times, so that it builds them again, and the folders stay new, because it may change their contents.
 */
export function timesScript(
  { root, sources, ignored }: Pick<ProjectFiles, 'root' | 'sources' | 'ignored'>,
  { prepare }: WorkerSettings,
): string {
  const ageOf = (path: string): number => (prepare !== undefined && ignored.has(path) ? PREPARED_AGE_MS : 0);
  const isOwn = ({ path }: { readonly path: string }): boolean => !IN_DEPENDENCIES.test(path);
  const files = sources
    .filter((entry) => entry.kind === 'file')
    .filter(isOwn)
    .map(({ path, stamp }) => ({
      path,
      ms: timeInCopy(path, stamp?.mtimeMs ?? 0) - ageOf(path),
      ctimeMs: stamp?.ctimeMs ?? 0,
    }));
  const folders = prepare === undefined ? readFolderTimes({ root, sources }).filter(isOwn) : [];
  const newestFirst = [...files, ...folders.map(({ path, mtimeMs }) => ({ path, ms: mtimeMs }))].toSorted(
    (a, b) => b.ms - a.ms,
  );
  const words: string[] = [];
  // Go's index trusts the size and time of a file, so each state of the sources gets other times, up to 9 years
  // earlier. `ctimeMs` shows a change even where all files have a fixed time, as in a job.
  const state = createHash('sha256')
    .update(files.map(({ path }) => path).join('\0'))
    .update(new Float64Array(files.map(({ ms }) => ms)))
    .update(new Float64Array(files.map(({ ctimeMs }) => ctimeMs)));
  const shiftSeconds = Number.parseInt(state.digest('hex').slice(0, 7), 16);
  let seconds = INPUT_TIME / 1000 - REWRITTEN_SECONDS - shiftSeconds;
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

/**
 * Returns a shell script that runs a preparation, and then adds the sources that it has rewritten to the result of
 * `timesScript`. `$_work` must be the work folder.
 */
export function recordingTimes(preparation: string, { repositories }: Pick<ProjectFiles, 'repositories'>): string {
  // With the index of another machine, `git checkout .` would write all files again.
  const refresh = repositories.map(({ path }) => {
    const folder = quote(`${PROJECT}/${dirname(path)}`);
    return `(cd "$_work"/${folder} && [ -e .git ] && git update-index -q --refresh) >/dev/null 2>&1`;
  });
  // The times of files can lag behind the clock.
  const begin = '_began=$(($(date +%s) - 1))';
  const record = `_record_times ${TIMES_SCRIPT_FILE} $_began && printf '%s\\n' ${quote(SET_TIMES)}`;
  const next = '"$QUORATE_TEST_IN/next-times"';
  const replace = `{ cat ${TIMES_SCRIPT_FILE} && ${record}; } >${next} && mv -f ${next} ${TIMES_SCRIPT_FILE}`;
  const failure = `{ echo 'quorate: the times of the prepared files could not be recorded'; false; }`;
  return [...refresh, begin, preparation, RECORD_TIMES, `cd "$_work" && ${replace} || ${failure}`].join('\n');
}

function literal(text: string): string {
  return quote(text.replaceAll(/[[\]\\.*^$|&]/g, '\\$&'));
}
