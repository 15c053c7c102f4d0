import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import type { Logger } from 'pino';
import { Rejection } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import type { AttemptLayout } from '../../../platform/attempts/attempt-layout.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { MakeMemoryFile } from '../../system/memory-file.ts';
import { type Bundle, type ContainerBundleOptions, makeBundle, type WantedContainer } from './container-bundle.ts';
import type { ContainerSeccomp } from './container-seccomp.ts';
import {
  type ContainerStage,
  folderIn,
  hasOwnFiles,
  type MakeStage,
  type StagedContainers,
} from './container-stage.ts';
import type { ContainerUser } from '../users/container-user.ts';
import { makeOverlayFolders, PRIVATE_TMPFS, PRIVATE_TMPFS_OPTIONS } from './mount-namespace.ts';
import type { RunHelper } from '../../launch/run-helper.ts';

const SHELL = '/bin/sh';
const MOUNT_IMAGES = shellCode(readFileSync(new URL('./mount-images.sh', import.meta.url), 'utf8'));

/** The script that gives the three pipes of a client's process to the job's user, and then runs that process. */
const GIVE_STREAMS = 'chown "$0" /proc/self/fd/0 /proc/self/fd/1 /proc/self/fd/2; exec "$@"';

const NOT_OWNED_BY_ROOT = ['(', '!', '-uid', '0', '-o', '!', '-gid', '0', ')'];

export interface UserNamespaceStageDependencies {
  readonly logger: Logger;
  readonly makeMemoryFile: MakeMemoryFile;
  readonly isOpaque: (folder: string) => boolean;
  readonly runHelper: RunHelper;
  readonly seccomp: ContainerSeccomp;
}

export interface UserNamespaceStageOptions {
  /** The beginning of a command that runs the rest in the user namespace. See `openUserNamespace`. */
  readonly within: readonly string[];
  /** How many users and groups there are inside. */
  readonly ids: number;
  /** Folders that the containers must not see. */
  readonly hidden: readonly string[];
}

/**
 * Creates the stages for a runner process without root. The first process of the attempt mounts the images in the user
 * namespace.
 */
export function createUserNamespaceStages(
  dependencies: UserNamespaceStageDependencies,
  { within, ids, hidden }: UserNamespaceStageOptions,
): MakeStage {
  const { makeMemoryFile, isOpaque, seccomp } = dependencies;
  return (staged) => {
    const { job, services, helpers, layout } = staged;
    const bundleOf = (container: WantedContainer, options: Pick<ContainerBundleOptions, 'borrowedUser'> = {}) => {
      const folder = folderIn(layout, container);
      if (hasOwnFiles(container)) makeOverlayFolders({ folder, layers: container.image.layers });
      const system = { layers: container.image.layers, isOpaque };
      const bundle = makeBundle(container, { folder, system, seccomp, deviceFiles: 'mounted', ...options });
      expectKnown(bundle.process.user, ids);
      return { ...bundle, container };
    };
    const ofJob = bundleOf(job);
    const { process } = ofJob;
    const bundles = [
      ofJob,
      ...services.map((service) => bundleOf(service)),
      ...helpers.map((helper) => bundleOf(helper, { borrowedUser: process.user })),
    ];
    const owner = process.user.uid === 0 ? '' : `${process.user.uid}:${process.user.gid}`;
    const file = makeMemoryFile(bundles.map(({ config }) => `${config}\n`).join(''));
    return {
      process,
      enter: (command, fd) => [...within, ...mountCommand(staged, bundles, { owner, fd, hidden }), ...command],
      files: [file.path],
      start(launch) {
        try {
          return launch();
        } finally {
          file.close();
        }
      },
      namespaces: ['--user', '--mount', '--net'],
      giveStreams: owner === '' ? [] : [SHELL, '-c', GIVE_STREAMS, owner],
      settle: (done) => reclaimFiles(dependencies, { within, layout }, done),
      close: () => file.close(),
    } satisfies ContainerStage;
  };
}

/** Arguments of `MOUNT_IMAGES`. */
interface MountValues {
  readonly owner: string;
  readonly fd: number;
  readonly hidden: readonly string[];
}

function mountCommand(
  { layout, cwd, mountName }: StagedContainers,
  bundles: readonly (Bundle & { readonly container: WantedContainer })[],
  { owner, fd, hidden }: MountValues,
): readonly string[] {
  const containers = bundles.map(({ container: { name, image }, process: { user } }) => {
    return `${name}=${user.uid}:${user.gid}=${[...image.layers.keys()].join(':')}`;
  });
  const values = [
    PRIVATE_TMPFS,
    PRIVATE_TMPFS_OPTIONS,
    layout.container,
    mountName,
    containers.join(' '),
    String(fd),
    owner,
  ];
  const unshare = ['/usr/bin/unshare', '--mount', '--propagation', 'slave', '--'];
  const script = `PATH=${DEFAULT_PATH}\n${MOUNT_IMAGES}`;
  return [...unshare, SHELL, '-c', script, SHELL, ...values, layout.work, layout.outputs, cwd, hidden.join(' ')];
}

function expectKnown({ uid, gid, additionalGids }: ContainerUser, ids: number): void {
  const unknown = [uid, gid, ...additionalGids].find((id) => id >= ids);
  if (unknown === undefined) return;
  throw new Rejection('invalidRequest', `its user or group ${unknown} needs more subordinate ids on this machine`);
}

/** Changes the owner of files with subordinate ids to the user of the node, who could not even read them otherwise. */
function reclaimFiles(
  { logger, runHelper }: Pick<UserNamespaceStageDependencies, 'logger' | 'runHelper'>,
  { within, layout }: { readonly within: readonly string[]; readonly layout: AttemptLayout },
  done: () => void,
): void {
  const folders = [layout.work, layout.outputs].filter(mayHaveOthers);
  if (folders.length === 0) return done();
  void runHelper([...within, 'find', ...folders, ...NOT_OWNED_BY_ROOT, '-exec', 'chown', '-h', '0:0', '{}', '+'])
    .then(({ problem }) => {
      if (problem !== null)
        logger.warn({ problem, folders }, 'files of a job are owned by its user and cannot be read');
    })
    .finally(done);
}

function mayHaveOthers(folder: string): boolean {
  try {
    return lstatSync(folder).uid !== process.getuid?.() || readdirSync(folder).length > 0;
  } catch {
    return existsSync(folder);
  }
}
