import { quote } from '../../../../src/base/text.ts';
import type { AttemptLayout } from '../../../platform/attempts/attempt-layout.ts';
import { BUILDS_FOLDER } from '../../../../src/jobs/isolation.ts';
import { bundleFolder } from './container-bundle.ts';
import { folderIn } from './container-stage.ts';
import { mountPoint } from './mount-namespace.ts';

/**
 * The steps by which the first process of an attempt starts its containers. Each step but the last is the beginning of
 * a command that runs the rest.
 */

/** The names of the containers besides the services. */
export const CONTAINERS = { before: 'before', job: 'job', after: 'after' } as const;

/** What the steps that start containers need to know about the attempt. */
export interface ContainerStartContext {
  readonly layout: AttemptLayout;
  /** The call of the runtime, without its command. Its words contain no blanks. */
  readonly runtime: readonly string[];
  /** The file for standard input, which each container reads from its beginning. */
  readonly stdin: string;
}

const SHELL = '/bin/sh';

/** Returns the file in which a container gets further variables, as `NAME=VALUE` with a NUL after each. */
export function variablesFile(name: string): string {
  return `${bundleFolder({ name })}/variables`;
}

/**
 * An awk program that turns the output of `od -tu1` for a `variablesFile` into JSON strings, each after a comma. No
 * input can end a string early.
 */
const TO_JSON = `{
  for (i = 1; i <= NF; i++) {
    if (!isOpen) printf ",\\""
    isOpen = $i != 0
    if ($i == 0) printf "\\""
    else if ($i < 32 || $i == 34 || $i == 92) printf "\\\\u%04x", $i
    else printf "%c", $i + 0
  }
}
END { if (isOpen) printf "\\"" }`;

/**
 * The shell function `append_to_env NAME TEXT`, which extends the list of variables at the end of a container's
 * `config.json`. If a name occurs twice, runtimes use the last value. The values may be secret, so they appear in the
 * arguments of no process.
 */
const APPEND_TO_ENV = `append_to_env() {
  config=$(cat "${bundleFolder({ name: '$1' })}/config.json") &&
    printf '%s%s]}}' "\${config%]??}" "$2" >"${bundleFolder({ name: '$1' })}/config.json"
}`;

/**
 * The script of `mountBuildsFolder`. Its arguments are the builds folder, its mount point, and the file for the reason
 * of a failure.
 */
const MOUNT_BUILDS = `
problem=$(mount --internal-only --no-mtab --bind "$1" "$2" 2>&1) || { echo "$problem" >"$3"; exit 1; }
shift 3
exec "$@"`;

/** Returns the path from which the containers mount the builds folder. */
export function buildsMountPoint({ container }: AttemptLayout): string {
  return `${container}/${BUILDS_FOLDER}`;
}

/**
 * Mounts the builds folder before any code of the job runs. Later, one container could replace the folder by a symbolic
 * link, which the runtime of the next one would follow on the machine.
 */
export function mountBuildsFolder(layout: AttemptLayout): readonly string[] {
  const paths = [`${layout.work}/${BUILDS_FOLDER}`, buildsMountPoint(layout), `${layout.container}/unprepared`];
  return [SHELL, '-c', MOUNT_BUILDS, SHELL, ...paths];
}

/**
 * The script of `runBefore`. Its arguments are the command that runs the helper, its standard input, and the containers
 * to which it may give variables.
 */
const RUN_BEFORE = `${APPEND_TO_ENV}
helper=$1 stdin=$2 names=$3
shift 3
for name in $names; do (umask 0 && : >"${variablesFile('$name')}") || exit; done
eval "$helper" <"$stdin" || exit
for name in $names; do
  [ -s "${variablesFile('$name')}" ] || continue
  bytes=$(od -An -v -tu1 "${variablesFile('$name')}") || exit
  added=$(printf '%s\\n' "$bytes" | awk ${quote(TO_JSON)}) && append_to_env "$name" "$added" || exit
done
exec "$@"`;

/**
 * Runs `helper.before`, and the rest only if that succeeds.
 * @param receivers the containers that get the variables which it has written
 */
export function runBefore(place: ContainerStartContext, receivers: readonly string[]): readonly string[] {
  return [SHELL, '-c', RUN_BEFORE, SHELL, helperCommand(place, CONTAINERS.before), place.stdin, receivers.join(' ')];
}

/** The script of `checkDeviceFolder`. Its arguments are the folder, and the file for the reason of a failure. */
const CHECK_DEVICE_FOLDER = `
[ -d "$1" ] && [ ! -L "$1" ] || { echo 'its helper has replaced the folder /dev' >"$2"; exit 1; }
shift 2
exec "$@"`;

/**
 * Runs the rest only if the job's `/dev` is still the folder from `makeOverlayFolders`, because the runtime would follow
 * a link there on the machine. All else that a helper can leave in the job's layer, an image can contain too.
 */
export function checkDeviceFolder(layout: AttemptLayout): readonly string[] {
  const root = mountPoint(folderIn(layout, { name: CONTAINERS.job }));
  return [SHELL, '-c', CHECK_DEVICE_FOLDER, SHELL, `${root}/dev`, `${layout.container}/failure`];
}

/**
 * The script of `runAfter`. Its arguments are the command that runs the helper, its standard input, the job's pid file,
 * and the command that runs the job. Once the job has ended, its pid may be used again, so the script writes a number
 * that no process has to the pid file.
 */
const RUN_AFTER = `${APPEND_TO_ENV}
helper=$1 stdin=$2 pid=$3
shift 3
"$@"
code=$?
[ -s "$pid" ] || exit "$code"
echo 0 >"$pid"
append_to_env ${CONTAINERS.after} ",\\"QUORATE_EXIT_CODE=$code\\"" && eval "$helper" <"$stdin"
ofHelper=$?
[ "$code" = 0 ] || exit "$code"
exit "$ofHelper"`;

/** Runs the rest, which is the job, and then `helper.after`. The first failure decides the exit code. */
export function runAfter(place: ContainerStartContext): readonly string[] {
  const pid = pidFile(place.layout, CONTAINERS.job);
  return [SHELL, '-c', RUN_AFTER, SHELL, helperCommand(place, CONTAINERS.after), place.stdin, pid];
}

export function runJob({ layout, runtime }: ContainerStartContext): readonly string[] {
  const log = ['--log', `${layout.container}/log`, '--log-format', 'json'];
  return [...runtime, ...log, ...runArguments(layout, CONTAINERS.job)];
}

/** Returns the file that holds the pid of a container's first process. */
export function pidFile({ container }: AttemptLayout, name: string): string {
  return `${container}/${name}.pid`;
}

function helperCommand({ layout, runtime }: ContainerStartContext, name: string): string {
  return [...runtime, ...runArguments(layout, name)].map(quote).join(' ');
}

function runArguments(layout: AttemptLayout, name: string): readonly string[] {
  return ['run', '--pid-file', pidFile(layout, name), '--bundle', bundleFolder({ name }), name];
}
