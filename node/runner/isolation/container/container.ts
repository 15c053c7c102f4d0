import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { AssertionError, Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import { demandFromSpec } from '../../../../src/jobs/demand.ts';
import { isPrivileged } from '../../../../src/jobs/isolation.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import {
  attemptName,
  type AttemptLayout,
  FILE_MODE,
  ISOLATED_PATHS,
  OWN_FOLDER_MODE,
} from '../../../platform/attempts/attempt-layout.ts';
import type { Remover } from '../../folders/remover.ts';
import type { Enclose, EnteringProcess, ReadyPreparation, WantedProcess } from '../../launch/enclosure.ts';
import { DEFAULT_PATH, ownVariables } from '../../launch/job-environment.ts';
import { failed, machineFailed, machineUnable } from '../../launch/launch-failure.ts';
import { jobInContainer, killContainer, mountName, type StopSignal } from '../../processes/container-processes.ts';
import type { Assignment, ContainerImage, ContainerImages } from '../../protocol/ports.ts';
import { type JobNetwork, type JobNetworks, usedOnce, wantedNetwork, withApi } from '../network/job-networks.ts';
import { readResolver, resolverInside } from '../network/resolver.ts';
import { type FolderRenames, mountInputs, withInputOverlay } from '../overlay/input-overlay.ts';
import { giveInputs } from '../users/job-folders.ts';
import type { WantedContainer } from './container-bundle.ts';
import { commandVariables, type ContainerProcess, processConfig, type SharedPath } from './container-config.ts';
import type { ContainerRuntime } from './container-programs.ts';
import { hostsFileOf, lastOutputOf, type Service, servicesOf, startWithServices } from './container-services.ts';
import { type ContainerStage, folderIn, type MakeStage } from './container-stage.ts';
import { type GpuDevice, type GpuAllocator } from './gpu-devices.ts';
import { MEMORY } from './mount-namespace.ts';
import type { SealedProgram } from './sealed-program.ts';

const { work: WORK, outputs: OUTPUTS } = ISOLATED_PATHS;
const COMMAND_LINE = '/quorate/command-line';
/** Where the images of Docker exchange the certificates of the client. */
const CERTIFICATES = '/certs/client';
const JOB = 'job';
const NO_GPUS = 'this machine does not have enough GPUs for containers: /etc/cdi or /var/run/cdi must describe them';
/** The descriptor of the first of `LaunchRequest.files`. */
const FIRST_FILE = 3;

/** As glibc and container engines number the real-time signals. */
const [RTMIN, RTMAX] = [34, 64];

export interface ContainerDependencies {
  readonly runtime: ContainerRuntime;
  readonly program: SealedProgram;
  readonly makeStage: MakeStage;
  readonly networks: Pick<JobNetworks, 'take'>;
  readonly remover: Pick<Remover, 'remove'>;
  readonly gpus: GpuAllocator;
  readonly renames: FolderRenames;
}

interface Wanted {
  readonly assignment: Assignment;
  readonly layout: AttemptLayout;
  readonly wanted: WantedProcess;
  readonly images: ContainerImages;
  readonly network: JobNetwork;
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
    // A privileged service leaves its interfaces, routes and packet filters behind.
    const networks = isPrivileged(assignment.spec) ? usedOnce(dependencies.networks) : dependencies.networks;
    const count = demandFromSpec(assignment.spec.resources).gpu;
    const gpus = dependencies.gpus.take(count, assignment.gpus);
    const problems = count === 0 ? [] : dependencies.gpus.problems.map(shorten);
    if (gpus === null) return { kind: 'refused', end: machineFailed([NO_GPUS, ...problems].join('; ')) };
    let network: JobNetwork | null = null;
    try {
      network = networks.take(wantedNetwork(assignment));
      const all = { assignment: withApi(assignment, network), layout, wanted, images, network, gpus };
      const ready = withInputOverlay(prepare(dependencies, all), assignment, layout, dependencies.renames);
      return { ...ready, notes: [...problems, ...ignoredFields(assignment, images)] };
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      network?.opened();
      network?.release();
      dependencies.gpus.release(gpus);
      dependencies.remover.remove(layout.container);
      if (error instanceof Rejection) return { kind: 'refused', end: failed(null, error.message) };
      return { kind: 'refused', end: machineUnable('this machine could not prepare its container', error) };
    }
  };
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
  const { assignment, layout, wanted, images, network } = all;
  const folder = layout.container;
  const services = servicesOf(assignment.spec.services ?? [], images.services);
  const stop = stopSignalFor(assignment, images.job);
  const stage = makeStage(dependencies, all, services);
  const { user } = stage.process;
  const files = [...network.files, ...stage.files, program()];
  const callAt = (fd: number) => [`/proc/self/fd/${fd}`, ...runtime.options, '--root', `${MEMORY}/state`];
  const call = callAt(FIRST_FILE + files.length - 1);
  const start = startWithServices(services, { folder, runtime: call });
  const give = user.uid === 0 ? [] : giveInputs(layout, assignment, user);
  const mount = mountInputs(assignment, layout, dependencies.renames);
  const argv = stage.enter(network.enter([...mount, ...give, ...start], FIRST_FILE), FIRST_FILE + network.files.length);
  // By this variable the processes of an attempt are found after their runner process has died.
  const env = { PATH: DEFAULT_PATH, QUORATE_OUTPUTS: layout.outputs };
  const names = [JOB, ...services.map(({ container }) => container.name)];
  let entered = 0;
  return {
    kind: 'ready',
    ...(stage.owner === undefined ? {} : { owner: stage.owner }),
    select: (processes) => jobInContainer(processes, { log: `${folder}/log`, pid: `${folder}/${JOB}.pid` }, stop),
    first: 'monitor',
    request: { executable: argv[0] ?? '', argv, env, cwd: folder, stdin: wanted.stdin, files },
    enter(further, first) {
      if (!existsSync(`${folder}/${JOB}.pid`)) return { kind: 'notReady' };
      entered += 1;
      const file = `${MEMORY}/entering-${entered}.json`;
      // The folder in memory is seen only by the processes of the job's mount namespace.
      writeFileSync(`/proc/${first}/root${file}`, JSON.stringify(enteringProcess(stage.process, images.job, further)), {
        mode: FILE_MODE,
      });
      const inside = [...callAt(FIRST_FILE), 'exec', '--process', file, JOB];
      const enter = [runtime.enterMounts, '--target', String(first), ...stage.namespaces, '--'];
      // For a terminal, the runtime makes another one in the container.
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
        network.opened();
      }
    },
    failure: () => failureIn(folder, network),
    diagnostics: () => lastOutputOf(services, folder),
    release() {
      stage.close();
      for (const name of names) killContainer(`${folder}/${name}.pid`, attemptName(assignment));
      network.opened();
      network.release();
      dependencies.gpus.release(all.gpus);
      remover.remove(folder);
    },
    ...(stage.settle === undefined ? {} : { settle: stage.settle }),
  };
}

/**
 * The program of an image ends its children in its own way. A command of the job, such as a shell script, may not.
 * @throws Rejection `invalidRequest`
 */
function stopSignalFor({ spec }: Assignment, image: ContainerImage): StopSignal | null {
  const first = imageStopSignal(image);
  if (first === null) return null;
  const hasEntrypoint = typeof spec.image === 'object' && spec.image.entrypoint !== undefined;
  return { first, others: spec.command.length > 0 || hasEntrypoint ? 'SIGTERM' : null };
}

/** @throws Rejection `invalidRequest` or a system error */
function makeStage(
  dependencies: ContainerDependencies,
  { assignment, layout, wanted, images, gpus }: Wanted,
  services: readonly Service[],
): ContainerStage {
  const folder = layout.container;
  const job = shareCommandLine(wantedJob(assignment, layout, wanted, images), assignment);
  const containers = [job, ...services.map(({ container }) => container)];
  for (const path of [folder, ...containers.map((container) => folderIn(layout, container))]) {
    mkdirSync(path, OWN_FOLDER_MODE);
  }
  // Images are not removed while an attempt names them.
  writeFileSync(`${folder}/images`, containers.map(({ image }) => image.id).join('\n'));
  const network = networkFiles(folder, [job.hostname, ...services.flatMap(({ hostNames }) => hostNames)]);
  const certificates = isPrivileged(assignment.spec) ? [makeCertificateFolder(folder)] : [];
  // The daemon resolves the paths of `docker run --volume`.
  const ofDaemon = [{ source: layout.work, destination: WORK }, ...network, ...certificates];
  return dependencies.makeStage({
    job: { ...job, gpus, shared: [...job.shared, ...network, ...certificates] },
    services: services.map(({ container, kind }) => {
      const group = kind === 'privileged' ? wanted.delegateGroup?.(container.name) : undefined;
      return group ? { ...container, shared: ofDaemon, privileged: { group } } : { ...container, shared: network };
    }),
    layout,
    cwd: wanted.cwd,
    mountName: mountName(attemptName(assignment)),
    hasOverlay: assignment.keptInputs !== undefined,
  });
}

function makeCertificateFolder(folder: string): SharedPath {
  const source = `${folder}/certificates`;
  mkdirSync(source);
  // As in those images, whose daemon and client may have any user.
  chmodSync(source, 0o1777);
  return { source, destination: CERTIFICATES };
}

function wantedJob(
  assignment: Assignment,
  { work, outputs }: AttemptLayout,
  { command, cwd }: WantedProcess,
  images: ContainerImages,
): WantedContainer {
  const { spec, job } = assignment;
  const { entrypoint, user } = typeof spec.image === 'object' ? spec.image : {};
  const hasFiles = spec.inputs !== undefined || spec.caches !== undefined || (spec.outputs ?? []).length > 0;
  const usesWorkFolder = spec.workdir !== undefined || hasFiles;
  const own = ownVariables(assignment);
  return {
    name: JOB,
    image: images.job,
    hostname: job,
    entrypoint,
    command,
    user,
    env: spec.baseEnv === 'none' ? own : { HOSTNAME: job, ...own, QUORATE_OUTPUTS: OUTPUTS },
    cwd: usesWorkFolder || images.job.workdir === '' ? WORK + cwd.slice(work.length) : null,
    shared: [
      { source: work, destination: WORK },
      { source: outputs, destination: OUTPUTS },
    ],
  };
}

/** The runtime would not start a container with a folder that is gone. */
function shareCommandLine(job: WantedContainer, { commandLine: source }: Assignment): WantedContainer {
  if (source === undefined || !existsSync(source)) return job;
  const folder: SharedPath = { source, destination: COMMAND_LINE, access: 'readOnly' };
  return { ...job, shared: [...job.shared, folder], commandLine: COMMAND_LINE };
}

/** The containers of a job share its network, so all names lead to the loopback interface. */
function networkFiles(folder: string, names: readonly string[]): readonly SharedPath[] {
  const [hosts, resolver] = [`${folder}/hosts`, `${folder}/resolv.conf`];
  writeFileSync(hosts, hostsFileOf(names));
  const text = readResolver();
  writeFileSync(resolver, resolverInside(text) ?? text);
  return [
    { source: hosts, destination: '/etc/hosts' },
    { source: resolver, destination: '/etc/resolv.conf' },
  ];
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

/** Only a process with a terminal has this variable. */
function hasTerminal({ env }: Pick<EnteringProcess, 'env'>): boolean {
  return 'TERM' in env;
}

/** Why the container of the job could not be started; null if it was. An end if that is the fault of the machine. */
export function failureIn(folder: string, network: Pick<JobNetwork, 'problem'>): string | AttemptEnd | null {
  const [unprepared, failure, log] = [`${folder}/unprepared`, `${folder}/failure`, `${folder}/log`];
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

/** Nothing for a line that is damaged, as the last one is on a full disk. */
function readLogLine(text: string): readonly LogLine[] {
  try {
    return [JSON.parse(text) as LogLine];
  } catch {
    return [];
  }
}

/**
 * The number of the signal that an image wants instead of TERM, or null.
 * @throws Rejection `invalidRequest`
 */
export function imageStopSignal({ stopSignal = '' }: Pick<ContainerImage, 'stopSignal'>): number | null {
  if (stopSignal === '') return null;
  const number = signalNumber(stopSignal.toUpperCase().replace(/^SIG/, ''));
  if (number >= 1 && number <= RTMAX) return number === constants.signals.SIGTERM ? null : number;
  const text = `the StopSignal of the image, "${shorten(stopSignal)}", is not a signal`;
  throw new Rejection('invalidRequest', text, { field: 'image' });
}

/** NaN if the name is unknown. */
function signalNumber(name: string): number {
  if (/^\d+$/.test(name)) return Number(name);
  if (/^RTMIN(\+\d+)?$/.test(name)) return RTMIN + Number(name.slice('RTMIN'.length));
  if (/^RTMAX(-\d+)?$/.test(name)) return RTMAX + Number(name.slice('RTMAX'.length));
  return constants.signals[`SIG${name}` as NodeJS.Signals] ?? NaN;
}
