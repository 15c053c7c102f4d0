import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { type AttemptLayout, FILE_MODE, OWN_FOLDER_MODE } from '../../../platform/attempts/attempt-layout.ts';
import { giveFolders } from '../users/job-folders.ts';
import {
  type Bundle,
  bundleFolder,
  type ContainerBundleOptions,
  makeBundle,
  type WantedContainer,
} from './container-bundle.ts';
import type { ContainerProcess } from './container-config.ts';
import type { ContainerRuntime } from './container-programs.ts';
import type { ContainerSeccomp } from './container-seccomp.ts';
import { type MountNamespace, type MountPrivately, mountPoint } from './mount-namespace.ts';
import { groupFiles } from './privileged-container.ts';

export interface StagedContainers {
  readonly job: WantedContainer;
  readonly services: readonly WantedContainer[];
  /** The containers of `spec.helper`, which run as the user of the job. */
  readonly helpers: readonly WantedContainer[];
  readonly layout: AttemptLayout;
  /** The working directory of the job, inside its work folder. */
  readonly cwd: string;
  /** The name that the list of mounts shows. */
  readonly mountName: string;
}

/**
 * A stage is the mount namespace in which the containers of an attempt start. Their images are mounted there, and their
 * bundles are in `PRIVATE_TMPFS`.
 */
export interface ContainerStage {
  readonly process: ContainerProcess;
  /** The user who may open the job's streams again. See `LaunchPreparation`. */
  readonly owner?: { readonly uid: number; readonly gid: number };
  /**
   * Returns a command that runs another one on this stage.
   * @param fd the descriptor that the first of `files` will have
   */
  enter(command: readonly string[], fd: number): readonly string[];
  /** The files that must be passed in `LaunchRequest.files`. */
  readonly files: readonly string[];
  start<Result>(launch: () => Result): Result;
  /** The options with which `nsenter` starts a further process on this stage. */
  readonly namespaces: readonly string[];
  /** The beginning of a command that runs the rest with streams that the user of the job may open again. */
  readonly giveStreams: readonly string[];
  /** Runs after the job's processes have ended, and before the end is reported. See `LaunchPreparation`. */
  readonly settle?: (done: () => void) => void;
  /** Releases what the stage holds. It may be called repeatedly. */
  close(): void;
}

/**
 * Prepares the containers of an attempt for their start.
 * @throws Rejection `invalidRequest` or a system error, in which case nothing is left open
 */
export type MakeStage = (containers: StagedContainers) => ContainerStage;

/** Returns the folder of a container, in which its image is mounted. */
export function folderIn(
  { container }: Pick<AttemptLayout, 'container'>,
  { name, filesOf = name }: Pick<WantedContainer, 'name' | 'filesOf'>,
): string {
  return `${container}/${filesOf}`;
}

export function hasOwnFiles({ filesOf }: Pick<WantedContainer, 'filesOf'>): boolean {
  return filesOf === undefined;
}

/** Creates the stages for a runner process of root, which mounts the images itself. */
export function createRootStages(
  { mountPrivately, seccomp }: { readonly mountPrivately: MountPrivately; readonly seccomp: ContainerSeccomp },
  { hidden }: Pick<ContainerRuntime, 'hidden'>,
): MakeStage {
  return ({ job, services, helpers, layout, cwd, mountName }) => {
    const overlays = [job, ...services, ...helpers].filter(hasOwnFiles).map((container) => ({
      layers: container.image.layers,
      folder: folderIn(layout, container),
      name: mountName,
    }));
    const bound = services.flatMap(({ name, privileged }) => (privileged ? groupFiles(name, privileged.group) : []));
    const mounts = mountPrivately({ bound, overlays, readOnly: '/sys/fs/cgroup', hidden });
    const write = (container: WantedContainer, more: Pick<ContainerBundleOptions, 'borrowedUser'> = {}): Bundle => {
      const folder = folderIn(layout, container);
      const system = { layers: [mountPoint(folder)] };
      const bundle = makeBundle(container, { folder, system, seccomp, deviceFiles: 'created', ...more });
      for (const path of bundle.volumes) chownSync(path, bundle.process.user.uid, bundle.process.user.gid);
      mkdirSync(bundleFolder(container), OWN_FOLDER_MODE);
      writeFileSync(`${bundleFolder(container)}/config.json`, bundle.config, { mode: FILE_MODE });
      return bundle;
    };
    try {
      const process = mounts.inside(() => {
        for (const service of services) write(service);
        const ofJob = write(job).process;
        for (const helper of helpers) write(helper, { borrowedUser: ofJob.user });
        return ofJob;
      });
      if (process.user.uid !== 0) giveFolders(layout, cwd, process.user);
      return stageIn(mounts, process);
    } catch (error) {
      mounts.close();
      throw error;
    }
  };
}

function stageIn(mounts: MountNamespace, process: ContainerProcess): ContainerStage {
  return {
    process,
    owner: process.user,
    enter: (command) => command,
    files: [],
    start(launch) {
      try {
        return mounts.inside(launch);
      } finally {
        mounts.close();
      }
    },
    namespaces: ['--mount', '--net'],
    giveStreams: [],
    close: () => mounts.close(),
  };
}
