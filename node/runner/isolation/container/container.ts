import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { AssertionError, Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import { demandFromSpec } from '../../../../src/jobs/demand.ts';
import { isPrivileged, ISOLATED_PATHS } from '../../../../src/jobs/isolation.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import {
  type AttemptLayout,
  attemptName,
  FILE_MODE,
  OWN_FOLDER_MODE,
} from '../../../platform/attempts/attempt-layout.ts';
import { readTextOrEmpty } from '../../../platform/fs/files.ts';
import type { Remover } from '../../folders/remover.ts';
import type { Enclose, EnteringProcess, ReadyPreparation } from '../../launch/enclosure.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { jobFaultEnd, machineFailed, machineUnable } from '../../launch/launch-failure.ts';
import {
  jobInContainer,
  killContainer,
  mountName,
  type ContainerStopSignals,
} from '../../processes/container-processes.ts';
import type { Assignment, ContainerImage, ContainerImages } from '../../protocol/ports.ts';
import { type JobNetwork, type JobNetworks, wantedNetwork, withApi } from '../network/job-networks.ts';
import { readResolver, resolverInside } from '../network/resolver.ts';
import { giveInputs } from '../users/job-folders.ts';
import { commandVariables, type ContainerProcess, processConfig, type SharedPath } from './container-config.ts';
import type { ContainerRuntime } from './container-programs.ts';
import {
  failuresOf,
  wasUnavailable,
  hostsFileOf,
  lastOutputOf,
  type ServiceContainer,
  servicesOf,
  startServices,
} from './container-services.ts';
import { type ContainerStage, folderIn, hasOwnFiles, type MakeStage } from './container-stage.ts';
import {
  buildsMountPoint,
  checkDeviceFolder,
  CONTAINERS,
  mountBuildsFolder,
  pidFile,
  runAfter,
  runBefore,
  runJob,
  type ContainerStartContext,
} from './container-start.ts';
import { type GpuDevice, type GpuAllocator } from './gpu-devices.ts';
import { PRIVATE_TMPFS } from './mount-namespace.ts';
import { withNestedContainers } from './nested-containers.ts';
import type { SealedProgram } from './sealed-program.ts';
import {
  type JobInImage,
  runsBeforeInImage,
  sharedBuildsFolder,
  wantedHelpers,
  wantedJob,
} from './wanted-containers.ts';

/** Where the images of Docker exchange the certificates of the client. */
const CERTIFICATES = '/certs/client';
const JOB = CONTAINERS.job;
const NO_GPUS = 'this machine does not have enough GPUs for containers: /etc/cdi or /var/run/cdi must describe them';
/** The descriptor of the first of `LaunchRequest.files`. */
const FIRST_FILE = 3;

/** The first and the last real-time signal, as glibc and container engines number them. */
const RTMIN = 34;
const RTMAX = 64;

export interface ContainerDependencies {
  readonly runtime: ContainerRuntime;
  readonly program: SealedProgram;
  readonly makeStage: MakeStage;
  readonly networks: Pick<JobNetworks, 'take'>;
  readonly remover: Pick<Remover, 'remove'>;
  readonly gpus: GpuAllocator;
}

interface Wanted extends JobInImage {
  readonly services: readonly ServiceContainer[];
  readonly network: JobNetwork;
  /** The networks of the services that have an address, in their order. */
  readonly serviceNetworks: readonly JobNetwork[];
  readonly gpus: readonly GpuDevice[];
}

interface LogLine {
  readonly level: string;
  readonly msg: string;
}

/**
 * Runs a job in a container of its image, with its services in others. The layers are on the disk already, so the start
 * only mounts them, with a layer for changes in the folder of the attempt. Files with secrets stay in memory.
 */
export function createContainers(dependencies: ContainerDependencies): Enclose {
  return (assignment, layout, wanted) => {
    const { images } = assignment;
    if (images === undefined) return { kind: 'refused', end: machineFailed('its image was not prepared') };
    if (isPrivileged(assignment.spec) && (process.getuid?.() !== 0 || wanted.delegateGroup === undefined)) {
      return { kind: 'refused', end: machineUnable('privileged services need a node with root and control groups') };
    }
    const count = demandFromSpec(assignment.spec.resources).gpu;
    const gpus = dependencies.gpus.take(count, assignment.gpus);
    const problems = count === 0 ? [] : dependencies.gpus.problems.map(shorten);
    if (gpus === null) return { kind: 'refused', end: machineFailed([NO_GPUS, ...problems].join('; ')) };
    const networks: JobNetwork[] = [];
    try {
      const services = servicesOf(assignment.spec.services ?? [], images.services);
      const separate = services.filter(({ address }) => address !== null);
      const ofJob = { ...wantedNetwork(assignment), isBridged: separate.length > 0 };
      const network = dependencies.networks.take(ofJob);
      networks.push(network);
      for (const _ of separate)
        networks.push(dependencies.networks.take({ reach: ofJob.reach, api: ofJob.api, isBridged: true }));
      const serviceNetworks = networks.slice(1);
      const all = {
        assignment: withApi(assignment, network),
        layout,
        wanted,
        images,
        services,
        network,
        serviceNetworks,
        gpus,
      };
      return { ...prepare(dependencies, all), notes: [...problems, ...ignoredFields(assignment, images)] };
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      releaseNetworks(networks);
      dependencies.gpus.release(gpus);
      dependencies.remover.remove(layout.container);
      if (error instanceof Rejection) return { kind: 'refused', end: jobFaultEnd(null, error.message) };
      return { kind: 'refused', end: machineUnable('this machine could not prepare its container', error) };
    }
  };
}

function releaseNetworks(networks: readonly JobNetwork[]): void {
  for (const network of networks) {
    network.opened();
    network.release();
  }
}

function ignoredFields(
  { spec: { image = '', services = [] } }: Assignment,
  images: ContainerImages,
): readonly string[] {
  const names = [typeof image === 'object' ? image.name : image, ...services.map((service) => service.image)];
  const notes = [images.job, ...images.services].flatMap(({ ignored = [] }, at) =>
    ignored.length === 0 ? [] : `the image ${names[at]} has fields without effect: ${ignored.join(', ')}`,
  );
  return [...new Set(notes)];
}

/** @throws Rejection `invalidRequest` or a system error */
function prepare(dependencies: ContainerDependencies, all: Wanted): ReadyPreparation {
  const { runtime, program, remover } = dependencies;
  const { assignment, layout, wanted, images, services, network, serviceNetworks } = all;
  const folder = layout.container;
  const stop = stopSignalFor(assignment, images.job);
  const stage = makeStage(dependencies, all);
  const { user } = stage.process;
  const firstFiles = [...network.files, ...stage.files];
  const files = [...firstFiles, ...serviceNetworks.flatMap((own) => own.files), program()];
  const callAt = (fd: number) => [`/proc/self/fd/${fd}`, ...runtime.options, '--root', `${PRIVATE_TMPFS}/state`];
  const call = callAt(FIRST_FILE + files.length - 1);
  const start = startCommand(all, { layout, runtime: call, stdin: wanted.stdin }, FIRST_FILE + firstFiles.length);
  const give = user.uid === 0 ? [] : giveInputs(layout, assignment, user);
  const argv = stage.enter(network.enter([...give, ...start], FIRST_FILE), FIRST_FILE + network.files.length);
  // This variable identifies the processes of an attempt after their runner process has died.
  const env = { PATH: DEFAULT_PATH, QUORATE_OUTPUTS: layout.outputs };
  const names = [...Object.values(CONTAINERS), ...services.map(({ container }) => container.name)];
  let entered = 0;
  return {
    kind: 'ready',
    ...(stage.owner === undefined ? {} : { owner: stage.owner }),
    select: (processes) => jobInContainer(processes, { log: `${folder}/log`, pid: pidFile(layout, JOB) }, stop),
    first: 'monitor',
    network,
    request: { executable: argv[0] ?? '', argv, env, cwd: folder, stdin: wanted.stdin, files },
    enter(further, first) {
      if (!existsSync(pidFile(layout, JOB))) return { kind: 'notReady' };
      entered += 1;
      const file = `${PRIVATE_TMPFS}/entering-${entered}.json`;
      // `PRIVATE_TMPFS` is private to the job's mount namespace, so the file is written through /proc/PID/root.
      writeFileSync(`/proc/${first}/root${file}`, JSON.stringify(enteringProcess(stage.process, images.job, further)), {
        mode: FILE_MODE,
      });
      const inside = [...callAt(FIRST_FILE), 'exec', '--process', file, JOB];
      const enter = [runtime.enterMounts, '--target', String(first), ...stage.namespaces, '--'];
      // A terminal needs no change of owner, because the runtime creates a new one inside the container.
      const argv = [...enter, ...(hasTerminal(further) ? [] : stage.giveStreams), ...inside];
      return {
        kind: 'ready',
        request: { executable: runtime.enterMounts, argv, env, cwd: folder, files: [program()] },
      };
    },
    start(launch) {
      try {
        return stage.start(() => network.start(launch));
      } finally {
        for (const one of [network, ...serviceNetworks]) one.opened();
      }
    },
    failure: () => readContainerFailure(folder, network),
    namespaceOwners: () => firstProcesses(layout, names),
    remarks: () => failuresOf(services, folder),
    lackedService: () => services.some((service) => wasUnavailable(service, services, folder)),
    diagnostics: () => lastOutputOf(services, folder),
    release() {
      stage.close();
      for (const name of names) killContainer(pidFile(layout, name), attemptName(assignment));
      releaseNetworks([network, ...serviceNetworks]);
      dependencies.gpus.release(all.gpus);
      remover.remove(folder);
    },
    ...(stage.settle === undefined ? {} : { settle: stage.settle }),
  };
}

/** Returns the first process of each container that has started, or null if the job's has not. */
function firstProcesses(layout: AttemptLayout, names: readonly string[]): readonly number[] | null {
  if (!existsSync(pidFile(layout, JOB))) return null;
  return names.map((name) => Number(readTextOrEmpty(pidFile(layout, name)))).filter((pid) => pid > 0);
}

/**
 * Returns the command that starts all containers of the attempt, in their order.
 * @param networksFd the descriptor of the first file of `serviceNetworks`
 */
function startCommand(all: Wanted, place: ContainerStartContext, networksFd: number): readonly string[] {
  const { assignment, images, services } = all;
  const { helper, buildsFolder } = assignment.spec;
  const { before, after } = (images.helper && helper) ?? {};
  return [
    ...(buildsFolder === true ? mountBuildsFolder(place.layout) : []),
    ...(before === undefined ? [] : runBefore(place, receiversOfVariables(services))),
    ...(runsBeforeInImage(all) ? checkDeviceFolder(place.layout) : []),
    ...startServices(services, place, networksFd),
    ...(after === undefined ? [] : runAfter(place)),
    ...runJob(place),
  ];
}

function receiversOfVariables(services: readonly ServiceContainer[]): readonly string[] {
  return [JOB, ...services.map(({ container }) => container.name)];
}

/**
 * Returns the signals that stop a job whose image has a StopSignal, or null. The image's own program ends its children
 * in its own way. A command of the job, such as a shell script, may not, so its other processes get TERM.
 * @throws Rejection `invalidRequest`
 */
function stopSignalFor({ spec }: Assignment, image: ContainerImage): ContainerStopSignals | null {
  const first = imageStopSignal(image);
  if (first === null) return null;
  const hasEntrypoint = typeof spec.image === 'object' && spec.image.entrypoint !== undefined;
  return { first, others: spec.command.length > 0 || hasEntrypoint ? 'SIGTERM' : null };
}

/** @throws Rejection `invalidRequest` or a system error */
function makeStage(dependencies: ContainerDependencies, all: Wanted): ContainerStage {
  const { assignment, layout, wanted, services, gpus } = all;
  const { api } = all.network;
  const folder = layout.container;
  const job = wantedJob(all);
  const helpers = wantedHelpers(all, receiversOfVariables(services));
  const containers = [job, ...helpers, ...services.map(({ container }) => container)];
  for (const path of [folder, ...containers.filter(hasOwnFiles).map((container) => folderIn(layout, container))]) {
    mkdirSync(path, OWN_FOLDER_MODE);
  }
  if (assignment.spec.buildsFolder === true) mkdirSync(buildsMountPoint(layout), OWN_FOLDER_MODE);
  // This file protects the images from eviction while the attempt uses them.
  const images = [...containers.map(({ image }) => image.id), all.images.helper?.id ?? []].flat();
  writeFileSync(`${folder}/images`, images.join('\n'));
  const hostNames = services.flatMap((service) => (service.address === null ? service.hostNames : []));
  const common = [resolverFile(folder), ...sharedBuildsFolder(all)];
  const sharedWith = (reader: ServiceContainer | null): readonly SharedPath[] => {
    const source = `${folder}/${reader?.container.name ?? JOB}.hosts`;
    writeFileSync(source, hostsFileOf([job.hostname], services, reader));
    return [{ source, destination: '/etc/hosts' }, ...common];
  };
  const ofJob = sharedWith(null);
  const certificates = isPrivileged(assignment.spec) ? [makeCertificateFolder(folder)] : [];
  // Privileged services see the work folder, because a Docker daemon resolves the paths of `docker run --volume`.
  const ofDaemon = [{ source: layout.work, destination: ISOLATED_PATHS.work }, ...certificates];
  return dependencies.makeStage({
    job: { ...job, gpus, shared: [...job.shared, ...ofJob, ...certificates] },
    helpers: helpers.map((helper) => ({ ...helper, shared: [...helper.shared, ...ofJob] })),
    services: services.map((reader) => {
      const { container, kind } = reader;
      // The containers of one network have one file, so a service sees the names that its job adds.
      const shared = reader.address === null ? ofJob : sharedWith(reader);
      const group = kind === 'privileged' || kind === 'daemon' ? wanted.delegateGroup?.(container.name) : undefined;
      if (group === undefined) return { ...container, shared };
      const service = { ...container, shared: [...ofDaemon, ...shared], privileged: { group } };
      return kind === 'daemon' ? withNestedContainers(service, folderIn(layout, service), { api, hostNames }) : service;
    }),
    layout,
    cwd: wanted.cwd,
    mountName: mountName(attemptName(assignment)),
  });
}

function makeCertificateFolder(folder: string): SharedPath {
  const source = `${folder}/certificates`;
  mkdirSync(source);
  // The folder has the same mode as in Docker's images, whose daemon and client may have any user.
  chmodSync(source, 0o1777);
  return { source, destination: CERTIFICATES };
}

function resolverFile(folder: string): SharedPath {
  const source = `${folder}/resolv.conf`;
  const text = readResolver();
  writeFileSync(source, resolverInside(text) ?? text);
  return { source, destination: '/etc/resolv.conf' };
}

function enteringProcess(
  job: ContainerProcess,
  image: ContainerImage,
  { command, env, role }: EnteringProcess,
): object {
  const ofImage = role === 'job' ? commandVariables(image) : {};
  const process = { ...job, command, env: { ...job.env, ...env, ...ofImage } };
  return processConfig(process, hasTerminal({ env }) ? 'ofRuntime' : 'none');
}

/** Returns whether a process has a terminal. Only such a process has the variable TERM. */
function hasTerminal({ env }: Pick<EnteringProcess, 'env'>): boolean {
  return 'TERM' in env;
}

/**
 * Returns why the job's container could not be started, or null if it was. The result is an `AttemptEnd` if the machine
 * is at fault.
 */
export function readContainerFailure(folder: string, network: Pick<JobNetwork, 'problem'>): string | AttemptEnd | null {
  const unprepared = `${folder}/unprepared`;
  const failure = `${folder}/failure`;
  const log = `${folder}/log`;
  const problem = existsSync(`${folder}/${JOB}.pid`) ? null : network.problem();
  if (problem !== null) return machineUnable(`this machine could not create its network: ${problem}`);
  if (existsSync(unprepared)) {
    return machineUnable(`this machine could not prepare its container: ${readFileSync(unprepared, 'utf8').trim()}`);
  }
  if (existsSync(failure)) return readFileSync(failure, 'utf8').trim();
  if (!existsSync(log)) return null;
  const errors = readFileSync(log, 'utf8')
    .split('\n')
    .flatMap(readLogLine)
    .filter(({ level }) => level === 'error');
  return errors.map(({ msg }) => msg).at(-1) ?? null;
}

/** Parses a line of the runtime's log. */
function readLogLine(text: string): readonly LogLine[] {
  try {
    return [JSON.parse(text) as LogLine];
  } catch {
    // A line may be empty or damaged, as the last one is on a full disk.
    return [];
  }
}

/**
 * Returns the number of the signal that an image wants instead of TERM, or null.
 * @throws Rejection `invalidRequest`
 */
export function imageStopSignal({ stopSignal = '' }: Pick<ContainerImage, 'stopSignal'>): number | null {
  if (stopSignal === '') return null;
  const number = signalNumber(stopSignal.toUpperCase().replace(/^SIG/, ''));
  if (number >= 1 && number <= RTMAX) return number === constants.signals.SIGTERM ? null : number;
  const text = `the StopSignal of the image, "${shorten(stopSignal)}", is not a signal`;
  throw new Rejection('invalidRequest', text, { field: 'image' });
}

/** Returns the number of a signal whose name lacks the prefix SIG, or NaN if the name is unknown. */
function signalNumber(name: string): number {
  if (/^\d+$/.test(name)) return Number(name);
  if (/^RTMIN(\+\d+)?$/.test(name)) return RTMIN + Number(name.slice('RTMIN'.length));
  if (/^RTMAX(-\d+)?$/.test(name)) return RTMAX + Number(name.slice('RTMAX'.length));
  return constants.signals[`SIG${name}` as NodeJS.Signals] ?? NaN;
}
