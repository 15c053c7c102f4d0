import { existsSync } from 'node:fs';
import {
  AFTER_FOR_ALL_USERS,
  BEFORE_IN_IMAGE,
  BUILDS_FOLDER,
  HELPER_FOLDERS,
  HELPER_PROGRAMS,
  ISOLATED_PATHS,
} from '../../../../src/jobs/isolation.ts';
import type { AttemptLayout } from '../../../platform/attempts/attempt-layout.ts';
import type { WantedProcess } from '../../launch/enclosure.ts';
import { DEFAULT_PATH, ownVariables } from '../../launch/job-environment.ts';
import type { Assignment, ContainerImage, ContainerImages } from '../../protocol/ports.ts';
import { isMissing } from '../users/path-inside.ts';
import type { WantedContainer } from './container-bundle.ts';
import { type SharedPath, variablesOf } from './container-config.ts';
import { buildsMountPoint, CONTAINERS, variablesFile } from './container-start.ts';

// Derives the settings of the job's container and of its helper's containers from the spec.

const { work: WORK, outputs: OUTPUTS } = ISOLATED_PATHS;
const COMMAND_LINE = '/quorate/command-line';
/** Where `helper.before` finds a file for the variables of each container. */
const VARIABLES = '/quorate/variables';

export interface JobInImage {
  readonly assignment: Assignment;
  readonly layout: AttemptLayout;
  readonly wanted: WantedProcess;
  readonly images: ContainerImages;
}

export function wantedJob(all: JobInImage): WantedContainer {
  const { assignment, wanted, images } = all;
  const { spec } = assignment;
  const { entrypoint, user } = typeof spec.image === 'object' ? spec.image : {};
  const hasFiles = spec.inputs !== undefined || spec.caches !== undefined || (spec.outputs ?? []).length > 0;
  // A job with a helper starts as it does with gitlab-runner, where entrypoints may rely on the folder of their image.
  const usesWorkFolder = spec.workdir !== undefined || (hasFiles && spec.helper === undefined);
  return {
    ...commonSettings(all),
    name: CONTAINERS.job,
    image: runsBeforeInImage(all) ? withTemporaryFolder(images.job) : images.job,
    entrypoint,
    command: wanted.command,
    user,
    ...(!usesWorkFolder && images.job.workdir !== '' && { cwd: null }),
  };
}

/**
 * Returns the containers of the job's helper, or none if the machine has no image for helpers.
 * @param receivers the containers to which `helper.before` may give variables
 */
export function wantedHelpers(all: JobInImage, receivers: readonly string[]): readonly WantedContainer[] {
  const { before, after } = all.assignment.spec.helper ?? {};
  const image = all.images.helper;
  if (image === undefined) return [];
  const common = { ...commonSettings(all), image, entrypoint: [], user: undefined };
  const helpers: WantedContainer[] = [];
  if (before !== undefined) {
    const files = receivers.map((name) => ({ source: variablesFile(name), destination: `${VARIABLES}/${name}` }));
    const env = { ...common.env, QUORATE_VARIABLES: VARIABLES };
    const first = { ...common, name: CONTAINERS.before, command: before, env, shared: [...common.shared, ...files] };
    helpers.push(runsBeforeInImage(all) ? inImageOfJob(first, all.images.job) : first);
  }
  const overridesPermissions = all.assignment.spec.env?.[AFTER_FOR_ALL_USERS] === 'true';
  if (after !== undefined) helpers.push({ ...common, name: CONTAINERS.after, command: after, overridesPermissions });
  return helpers;
}

/** Returns the mount of the builds folder, if the job has one. All its containers see that folder. */
export function sharedBuildsFolder({ assignment, layout }: JobInImage): readonly SharedPath[] {
  if (assignment.spec.buildsFolder !== true) return [];
  return [{ source: buildsMountPoint(layout), destination: `/${BUILDS_FOLDER}` }];
}

/** Returns whether `helper.before` runs in the job's image. The helper's programs need a shell to start there. */
export function runsBeforeInImage({ assignment: { spec }, images }: JobInImage): boolean {
  const isWanted = spec.helper?.before !== undefined && spec.env?.[BEFORE_IN_IMAGE] === 'true';
  return isWanted && images.helper !== undefined && !isMissing(images.job, '/bin/sh');
}

/**
 * Moves a helper to the job's image and writable layer, with its own programs at the end of the PATH. Its own image has
 * one layer, which is mounted read-only because all jobs share it.
 */
function inImageOfJob(helper: WantedContainer, image: ContainerImage): WantedContainer {
  const { PATH: path = DEFAULT_PATH } = { ...variablesOf(image.env), ...helper.env };
  const { programs, image: destination } = HELPER_FOLDERS;
  const ownImage = helper.image.layers.map((source): SharedPath => ({ source, destination, access: 'readOnly' }));
  return {
    ...helper,
    image: withTemporaryFolder(image),
    filesOf: CONTAINERS.job,
    env: { ...helper.env, PATH: `${path}:${programs}`, [HELPER_PROGRAMS]: programs },
    shared: [...helper.shared, ...ownImage],
  };
}

/** Returns an image that gets a `/tmp` if it has none, because a helper can rely on that folder. */
function withTemporaryFolder(image: ContainerImage): ContainerImage {
  return { ...image, volumes: [...(image.volumes ?? []), '/tmp'] };
}

type CommonSettings = Pick<WantedContainer, 'hostname' | 'env' | 'cwd' | 'shared' | 'commandLine'>;

function commonSettings({ assignment, layout, wanted }: JobInImage): CommonSettings {
  const { spec, job, commandLine } = assignment;
  const own = ownVariables(assignment);
  const settings = {
    hostname: job,
    env: spec.baseEnv === 'none' ? own : { HOSTNAME: job, ...own, QUORATE_OUTPUTS: OUTPUTS },
    cwd: WORK + wanted.cwd.slice(layout.work.length),
    shared: [
      { source: layout.work, destination: WORK },
      { source: layout.outputs, destination: OUTPUTS },
    ],
  };
  // The command line is left out if its folder is gone, because the runtime would refuse to start the container.
  if (commandLine === undefined || !existsSync(commandLine)) return settings;
  const folder: SharedPath = { source: commandLine, destination: COMMAND_LINE, access: 'readOnly' };
  return { ...settings, shared: [...settings.shared, folder], commandLine: COMMAND_LINE };
}
