import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../src/base/shell-code.ts';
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
const APPEND_TO_ENV = shellCode(readFileSync(new URL('./append-to-env.sh', import.meta.url), 'utf8'));
const MOUNT_BUILDS = shellCode(readFileSync(new URL('./mount-builds.sh', import.meta.url), 'utf8'));
const RUN_BEFORE = shellCode(readFileSync(new URL('./run-before.sh', import.meta.url), 'utf8'));
const CHECK_DEVICE_FOLDER = shellCode(readFileSync(new URL('./check-device-folder.sh', import.meta.url), 'utf8'));
const RUN_AFTER = shellCode(readFileSync(new URL('./run-after.sh', import.meta.url), 'utf8'));

/** Returns the file in which a container gets further variables, as `NAME=VALUE` with a NUL after each. */
export function variablesFile(name: string): string {
  return `${bundleFolder({ name })}/variables`;
}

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
 * Runs `helper.before`, and the rest only if that succeeds.
 * @param receivers the containers that get the variables which it has written
 */
export function runBefore(place: ContainerStartContext, receivers: readonly string[]): readonly string[] {
  const values = [helperCommand(place, CONTAINERS.before), place.stdin, receivers.map(variablesFile).join(' ')];
  return [SHELL, '-c', `${APPEND_TO_ENV}\n${RUN_BEFORE}`, SHELL, ...values];
}

/**
 * Runs the rest only if the job's `/dev` is still the folder from `makeOverlayFolders`, because the runtime would follow
 * a link there on the machine. All else that a helper can leave in the job's layer, an image can contain too.
 */
export function checkDeviceFolder(layout: AttemptLayout): readonly string[] {
  const root = mountPoint(folderIn(layout, { name: CONTAINERS.job }));
  return [SHELL, '-c', CHECK_DEVICE_FOLDER, SHELL, `${root}/dev`, `${layout.container}/failure`];
}

/** Runs the rest, which is the job, and then `helper.after`. The first failure decides the exit code. */
export function runAfter(place: ContainerStartContext): readonly string[] {
  const pid = pidFile(place.layout, CONTAINERS.job);
  const values = [helperCommand(place, CONTAINERS.after), place.stdin, bundleFolder({ name: CONTAINERS.after }), pid];
  return [SHELL, '-c', `${APPEND_TO_ENV}\n${RUN_AFTER}`, SHELL, ...values];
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
