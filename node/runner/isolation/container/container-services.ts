import { closeSync, existsSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { isDockerDaemon } from '../../../../src/content/images/docker-daemon.ts';
import { aliasesOf, refusesOwnAddress } from '../../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { readTextOrEmpty } from '../../../platform/fs/files.ts';
import type { ContainerImage } from '../../protocol/ports.ts';
import type { WantedContainer } from './container-bundle.ts';
import { commandIn, variablesOf } from './container-config.ts';
import type { ContainerStartContext } from './container-start.ts';
import { PRIVATE_TMPFS } from './mount-namespace.ts';
import { chooseAddresses, JOB_ADDRESS, type ServicePorts } from './service-addresses.ts';

type ServiceSpec = NonNullable<JobSpec['services']>[number];

/** Linux accepts no longer host name. */
const HOST_NAME_LENGTH = 64;
/** An image may declare whole ranges of ports. */
const PORTS_MAX = 20;
const HIGHEST_PORT = 65_535;
const LOOPBACK = ['127.0.0.1', '::1'];
/**
 * The name by which services with their own address reach their job, as with gitlab-runner. The job's network lacks it,
 * because it would hide a host of that name from the job.
 */
const JOB_ALIAS = 'build';

/** A container that runs beside that of the job. */
export interface ServiceContainer {
  readonly container: Omit<WantedContainer, 'shared'>;
  readonly hostNames: readonly string[];
  /**
   * How the service runs. A `daemon` is a privileged Docker daemon. A `deniedDaemon` is one without privileges, and
   * usually ends at once.
   */
  readonly kind: 'ordinary' | 'privileged' | 'daemon' | 'deniedDaemon';
  /** What the job does if the service ends before it listens. */
  readonly onEarlyEnd: 'fail' | 'warn' | 'ignore';
  /** The address of the service in a network of its own, or null if it shares the job's. */
  readonly address: string | null;
}

/**
 * Returns the services of a job.
 * @param images the images of the services, in the order of the spec
 */
export function servicesOf(
  specs: readonly ServiceSpec[],
  images: readonly ContainerImage[],
): readonly ServiceContainer[] {
  const taken = new Set(specs.flatMap(aliasesOf).map((alias) => alias.toLowerCase()));
  const services = specs.flatMap((spec, index) => {
    const image = images[index];
    if (image === undefined) return [];
    const name = `service-${index + 1}`;
    const derived = namesOfImage(spec.image).filter((host) => !taken.has(host.toLowerCase()));
    const hostNames = [...aliasesOf(spec), ...derived];
    const { entrypoint, command = [] } = spec;
    const hostname = (hostNames[0] ?? name).slice(0, HOST_NAME_LENGTH);
    const env = { HOSTNAME: hostname, ...spec.env };
    const container = { name, image, hostname, entrypoint, command, env, user: undefined, cwd: null };
    const kind = kindOf(spec);
    const onEarlyEnd = reactionToEarlyEnd(kind, spec);
    const service = { container, hostNames: [...new Set([hostname, ...hostNames])], kind, onEarlyEnd };
    return [{ service, ports: portsOf(service) }];
  });
  const addresses = chooseAddresses(services.map(({ ports }) => ports));
  return services.map(({ service }, at) => ({ ...service, address: addresses[at] ?? null }));
}

function portsOf(service: Pick<ServiceContainer, 'container' | 'kind'>): ServicePorts {
  const { image, env, entrypoint, command } = service.container;
  const { HOSTNAME: _, ...variables } = { ...variablesOf(image.env), ...env };
  return {
    ports: awaitedPorts(service),
    env: variables,
    words: commandIn(image, entrypoint, command),
    isPrivileged: service.kind !== 'ordinary',
  };
}

function reactionToEarlyEnd(kind: ServiceContainer['kind'], { optional }: ServiceSpec): ServiceContainer['onEarlyEnd'] {
  if (kind === 'deniedDaemon') return 'ignore';
  return optional ? 'warn' : 'fail';
}

function kindOf({ image, privileged }: ServiceSpec): ServiceContainer['kind'] {
  if (isDockerDaemon(image)) return privileged ? 'daemon' : 'deniedDaemon';
  return privileged ? 'privileged' : 'ordinary';
}

/** Returns the ports that are awaited. A service is ready once it listens on one of them. */
function awaitedPorts({
  container: { image, env },
  kind,
}: Pick<ServiceContainer, 'container' | 'kind'>): readonly number[] {
  const variables = Object.entries({ ...variablesOf(image.env), ...env });
  // As in gitlab-runner, the name may have any case.
  const named = Number(variables.find(([name]) => name.toUpperCase() === 'HEALTHCHECK_TCP_PORT')?.[1]);
  if (Number.isInteger(named) && named >= 1 && named <= HIGHEST_PORT) return [named];
  // For an ordinary service only the lowest port counts, because it may open the others before it is ready. A Docker
  // daemon opens one of its ports, depending on TLS, so for the other kinds any port counts.
  return image.ports.toSorted((a, b) => a - b).slice(0, kind === 'ordinary' ? 1 : PORTS_MAX);
}

/**
 * Returns the host names that GitLab derives from the name of an image: `postgres:16` gives `postgres`, and `team/db:1`
 * gives `team-db` and `team__db`.
 */
function namesOfImage(image: string): readonly string[] {
  const parts = image
    .replace(/@.*$/, '')
    .replace(/:[^/]*$/, '')
    .replace(/:[0-9]+\//, '/')
    .split('/');
  return [...new Set([parts.join('-'), parts.join('__')])];
}

/**
 * Returns the contents of /etc/hosts. Each name has its own lines, because musl reads only 511 bytes of a line.
 * @param jobNames the names of the job
 * @param reader the service with its own address whose file it is, or null for the job's network
 */
export function hostsFileOf(
  jobNames: readonly string[],
  services: readonly ServiceContainer[],
  reader: ServiceContainer | null,
): string {
  const ofJob = reader === null ? LOOPBACK : [JOB_ADDRESS];
  const hosts = new Map([['localhost', LOOPBACK]]);
  // A name that several services have leads to the first.
  for (const { hostNames, address } of services)
    for (const name of hostNames) hosts.getOrInsert(name, address === null ? ofJob : [address]);
  for (const name of reader === null ? jobNames : [...jobNames, JOB_ALIAS]) hosts.getOrInsert(name, ofJob);
  return [...hosts].flatMap(([name, addresses]) => addresses.map((address) => `${address} ${name}\n`)).join('');
}

/** The number of lines shown of each service's output: fewer after a job has run, to keep its own error in sight. */
const LOG_LINES = { beforeJob: 50, afterJob: 15 };
const LOG_BYTES = 32 * 1024;
const BASE64_LINE = /^\s*(?:[\w+/=-]{4})+\s*$/;

/**
 * Returns the last output of the services, for the log of their job.
 * @throws a system error
 */
export function lastOutputOf(services: readonly ServiceContainer[], folder: string): string {
  const count = existsSync(`${folder}/job.pid`) ? LOG_LINES.afterJob : LOG_LINES.beforeJob;
  const texts = services.map(({ container: { name, hostname } }) => {
    const lines = readLastLines(`${folder}/${name}.log`, count);
    return lines === '' ? '' : `quorate: the service ${hostname} wrote this last output:\n${lines}\n`;
  });
  const causes = services
    .filter(({ kind }) => kind === 'deniedDaemon')
    .map(({ container }) => `quorate: the service ${container.hostname} had no privileges, which Docker needs\n`);
  return [...texts, ...causes].join('');
}

const PORT_ADVICE = 'quorate: if another service had taken its port, give it the variable QUORATE_OWN_ADDRESS=true\n';

/** Returns the lines about each service that has failed since its job began, or that no name has led to. */
export function failuresOf(services: readonly ServiceContainer[], folder: string): string {
  const lines = services.map((service) => {
    const { container, kind } = service;
    const { name, hostname } = container;
    const code = codeOfFailure(service, services, folder);
    if (code === null || kind === 'deniedDaemon' || existsSync(`${folder}/${name}.reported`)) return '';
    const advice = neighboursOf(service, services).length > 0 && kind === 'ordinary' ? PORT_ADVICE : '';
    return `quorate: the service ${hostname} ended with exit code ${code} before the job did\n${advice}`;
  });
  const nameless = services
    .filter((service) => service.address !== null && namesLeadingTo(service, services).length === 0)
    .map(({ container }) => `quorate: ${container.hostname} led to an earlier service; give the later one an alias\n`);
  return [...lines, ...nameless].join('');
}

/**
 * Returns whether a service has failed, or whether its job began without the port that it has waited for. A daemon that
 * lacks its privileges counts too, because another machine may grant them.
 */
export function wasUnavailable(
  service: ServiceContainer,
  services: readonly ServiceContainer[],
  folder: string,
): boolean {
  const hasMark = (mark: string): boolean => existsSync(`${folder}/${service.container.name}.${mark}`);
  return codeOfFailure(service, services, folder) !== null || hasMark('reported') || hasMark('late');
}

/** Returns the exit code of a service that has failed, or null if it has not. */
function codeOfFailure(
  service: ServiceContainer,
  services: readonly ServiceContainer[],
  folder: string,
): string | null {
  const code = readTextOrEmpty(`${folder}/${service.container.name}.exit`).trim();
  return code !== '' && (code !== '0' || hasRival(service, services)) ? code : null;
}

function readLastLines(path: string, count: number): string {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return '';
  const fd = openSync(path, 'r');
  const bytes = Buffer.alloc(Math.min(size, LOG_BYTES));
  try {
    const text = bytes.toString('utf8', 0, readSync(fd, bytes, { position: size - bytes.length }));
    const lines = text.replace(/\n$/, '').split('\n');
    // The end of a secret is not masked without its start. So the excerpt must begin neither within a line nor within
    // wrapped base64.
    let first = Math.max(lines.length - count, size > LOG_BYTES ? 1 : 0);
    while (first > 0 && BASE64_LINE.test(lines[first] ?? '')) first += 1;
    return lines.slice(first).join('\n');
  } finally {
    closeSync(fd);
  }
}

/** Returns the other services that share the job's network with a service. */
function neighboursOf(service: ServiceContainer, services: readonly ServiceContainer[]): readonly ServiceContainer[] {
  return service.address === null ? services.filter((other) => other !== service && other.address === null) : [];
}

/** Returns whether a neighbour is awaited on a port of this service. One of them probably listens on another. */
function hasRival(service: ServiceContainer, services: readonly ServiceContainer[]): boolean {
  if (refusesOwnAddress(service.container)) return false;
  const taken = neighboursOf(service, services).flatMap(awaitedPorts);
  return awaitedPorts(service).some((port) => taken.includes(port));
}

/** Returns the names that `hostsFileOf` gives to a service. */
function namesLeadingTo(service: ServiceContainer, services: readonly ServiceContainer[]): readonly string[] {
  const ofEarlier = services.slice(0, services.indexOf(service)).flatMap(({ hostNames }) => hostNames);
  return service.hostNames.filter((name) => name !== 'localhost' && !ofEarlier.includes(name));
}

/**
 * Returns the names that a service loses by how it ends. One that ends with 0 has usually done its work, but a wrapper
 * may hide that a rival has failed. A name that another service has too is then left to that one.
 */
function withdrawalsOf(service: ServiceContainer, services: readonly ServiceContainer[]): readonly string[] {
  if (neighboursOf(service, services).length === 0) return [];
  const names = namesLeadingTo(service, services);
  const own = names.filter((name) => services.every((other) => other === service || !other.hostNames.includes(name)));
  const byEnd = {
    failed: refusesOwnAddress(service.container) ? own : names,
    succeeded: hasRival(service, services) ? own : [],
  };
  return Object.entries(byEnd)
    .filter(([, hosts]) => hosts.length > 0)
    .map(([end, hosts]) => `${service.container.name}.${end}:${hosts.join('|').replaceAll('.', '\\.')}`);
}

const SCRIPT = shellCode(readFileSync(new URL('./start-services.sh', import.meta.url), 'utf8'));

/**
 * Returns the beginning of a command that starts the services, and then runs the rest.
 * @param firstFd the descriptor of the first of the `JobNetwork.files` of the services that have an address
 */
export function startServices(
  services: readonly ServiceContainer[],
  { layout, runtime }: ContainerStartContext,
  firstFd: number,
): readonly string[] {
  if (services.length === 0) return [];
  const texts = services.map((service) => {
    const { name, hostname } = service.container;
    // /proc/net/tcp shows ports as four hexadecimal digits.
    const inHex = awaitedPorts(service).map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
    return `${name}:${inHex.join('|')}:${service.onEarlyEnd}:${hostname}`;
  });
  const networks = services
    .filter(({ address }) => address !== null)
    .map(({ container, address }, at) => `${container.name}:${address}:${firstFd + at}`);
  const withdrawals = services.flatMap((service) => withdrawalsOf(service, services));
  const rivals = services.filter((service) => hasRival(service, services)).map(({ container }) => container.name);
  const lists = [texts, networks, withdrawals, rivals, runtime].map((words) => words.join(' '));
  return ['/bin/sh', '-c', SCRIPT, 'sh', layout.container, PRIVATE_TMPFS, JOB_ADDRESS, ...lists];
}
