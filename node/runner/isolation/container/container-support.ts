import { existsSync, mkdirSync, statfsSync } from 'node:fs';
import type { Logger } from 'pino';
import { loadExtendedAttributes } from '../../../platform/fs/extended-attributes.ts';
import type { Remover } from '../../folders/remover.ts';
import type { Enclose, TryEnclosure } from '../../launch/enclosure.ts';
import { tryPromises } from '../../launch/isolation-promises.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { ContainerImages } from '../../protocol/ports.ts';
import { type JobNetworks, usedOnce } from '../network/job-networks.ts';
import { CAPABILITIES, CAPABILITY_BITS } from './container-config.ts';
import { findEngine, findRuntime } from './container-programs.ts';
import type { ContainerRoot } from './container-root.ts';
import { prepareSeccomp, readSeccompProfile } from './container-seccomp.ts';
import { createRootStages, type MakeStage } from './container-stage.ts';
import { type ContainerDependencies, createContainers } from './container.ts';
import { GpuAllocator } from './gpu-devices.ts';
import { createMountPrivately, PRIVATE_TMPFS } from './mount-namespace.ts';
import { ownCapabilities } from './privileged-container.ts';
import { sealProgram } from './sealed-program.ts';
import { createUserNamespaceStages } from './user-namespace-stage.ts';

/** The attribute of a folder that hides the same one in lower layers, as a user without root sets it. */
const OPAQUE_ATTRIBUTE = 'user.overlay.opaque';
/** The type of an overlay, as `statfs` reports it. It cannot hold the upper layer of another one. */
const OVERLAY_FILE_SYSTEM = 0x794c7630;
/** The image of a trial is empty, and gets its programs from these folders of the machine. */
const TRIAL_PROGRAMS = ['/bin', '/lib', '/lib64', '/usr/bin', '/usr/lib', '/usr/lib64'];

export interface ContainerSupportDependencies {
  readonly logger: Logger;
  /** The networks for jobs, or a string that describes what is missing. */
  readonly networks: JobNetworks | string;
  readonly remover: Pick<Remover, 'remove'>;
  /** The root of containers. It is null if this process is root, or a string that describes what is missing. */
  readonly root: ContainerRoot | string | null;
  readonly tryEnclosure: TryEnclosure;
}

/**
 * Finds out whether jobs can run in containers here, by starting one. The node itself checks the engine that stores
 * images.
 * @param folder where attempts have their folders
 * @returns the isolation, or a string that describes what is missing
 */
export async function detectContainers(
  { logger, networks, remover, root, tryEnclosure }: ContainerSupportDependencies,
  { folder }: { readonly folder: string },
): Promise<Enclose | string> {
  const path = `${process.env['PATH'] ?? ''}:${DEFAULT_PATH}`;
  if (process.platform !== 'linux') return 'they need Linux';
  if (root === null && !ownCapabilities().includes('CAP_SYS_ADMIN'))
    return 'root needs the capability to mount file systems';
  const runtime = findRuntime(path);
  if (runtime === null) return 'install crun or runc, and util-linux';
  if (typeof networks === 'string') return networks;
  const engine = findEngine(path);
  if (engine === null) return 'install podman or docker';
  if (statfsSync(folder).type === OVERLAY_FILE_SYSTEM) {
    return 'the data folder is itself in the file system of a container; put it on a volume';
  }
  if (folder.startsWith(`${PRIVATE_TMPFS}/`)) return `the data folder must not be in ${PRIVATE_TMPFS}`;
  if (typeof root === 'string') return root;
  const profile = readSeccompProfile({ logger }, CAPABILITIES);
  const seccomp = await prepareSeccomp({ logger }, { profile, runtime: runtime.kind });
  const gpus = new GpuAllocator({ logger });
  const program = await sealProgram(runtime.executable);
  const common = { runtime, program, remover, gpus };
  if (root === null) {
    const mountPrivately = await createMountPrivately();
    if (typeof mountPrivately === 'string') return mountPrivately;
    const makeStage = createRootStages({ mountPrivately, seccomp }, runtime);
    return await ifWorking({ ...common, networks, makeStage }, tryEnclosure);
  }
  // Without root only podman works, because the Docker daemon stores images in root's folders.
  if (engine.kind !== 'podman') return 'install podman';
  const attributes = await loadExtendedAttributes();
  const isOpaque = (layer: string): boolean => attributes.get(layer, OPAQUE_ATTRIBUTE) !== null;
  const makeStage = createUserNamespaceStages(
    { logger, ...root, seccomp, isOpaque },
    { ...root, hidden: runtime.hidden },
  );
  return await ifWorking({ ...common, networks: networks.inside(root.within), makeStage }, tryEnclosure);
}

async function ifWorking(dependencies: ContainerDependencies, tryEnclosure: TryEnclosure): Promise<Enclose | string> {
  // This remover does nothing, because the whole folder of a trial is removed afterwards.
  const remover = { remove: () => true };
  const programs = TRIAL_PROGRAMS.filter((path) => existsSync(path)).map(
    (path) => ({ source: path, destination: path, access: 'readOnly' }) as const,
  );
  const makeStage: MakeStage = ({ job, ...rest }) =>
    dependencies.makeStage({ ...rest, job: { ...job, shared: [...job.shared, ...programs] } });
  const enclose = createContainers({ ...dependencies, networks: usedOnce(dependencies.networks), remover, makeStage });
  const trial = { isolation: 'image', enclose, capabilities: CAPABILITY_BITS, images: emptyImage } as const;
  const problem = await tryPromises(tryEnclosure, trial);
  if (problem !== null) return `a trial failed, see docs/operations/isolation-setup.md (${problem})`;
  return createContainers(dependencies);
}

function emptyImage(folder: string): ContainerImages {
  const layer = `${folder}/image`;
  mkdirSync(layer);
  const job = { id: 'trial', layers: [layer], env: [], entrypoint: [], command: [], user: '', workdir: '', ports: [] };
  return { job, services: [] };
}
