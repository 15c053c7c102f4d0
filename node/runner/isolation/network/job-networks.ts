import { closeSync, readFileSync, readlinkSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Logger } from 'pino';
import { errorCode, Fault } from '../../../../src/base/errors.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { isPrivileged } from '../../../../src/jobs/isolation.ts';
import { readTextOrEmpty } from '../../../platform/fs/files.ts';
import { DEFAULT_ADB_PORT } from '../../adb/adb-variables.ts';
import type { OwnNetwork } from '../../launch/enclosure.ts';
import type { Assignment } from '../../protocol/ports.ts';
import type { InputPipe } from '../../system/make-pipe.ts';
import { NSENTER } from '../users/job-account.ts';
import { createApiRelay, type OpenApiPort } from './api-relay.ts';
import type { InNetworkOf, LoopbackGuard } from './enter-network.ts';
import type { ListenInside } from './listen-inside.ts';
import { type HolderDependencies, type HolderListener, startHolder } from './namespace-holder.ts';
import { forwardingOptions, readResolver } from './resolver.ts';

const SHELL = '/bin/sh';
const LOOPBACK = '127.0.0.1';
const HOLD = shellCode(readFileSync(new URL('./hold-network.sh', import.meta.url), 'utf8'));
/** The message that the wrapper from `JobNetwork.enter` prints if the network could not be created. */
export const NO_NETWORK = 'its network could not be made';
/**
 * The maximum number of unused networks. They are kept for the next jobs, since making one takes longer than starting a
 * job.
 */
const UNUSED_MAX = 8;
const UNUSED_MS = 60_000;
/**
 * The delay before a network is reused. The processes of a job that has ended may have its ports open for a moment
 * longer.
 */
const REUSE_AFTER_MS = 100;
/**
 * The port at which networks that are nested in a job's network find the job API, on any IPv4 address of the job's
 * network. Linux gives only lower ports to clients, so this one is free.
 */
export const NESTED_API_PORT = 61_750;

/** What a job can reach: see `network` in its spec. */
export type Reach = 'outgoing' | 'none';

export interface WantedNetwork {
  readonly reach: Reach;
  /** The address of the job API as the job gets it, or null for a job that gets none. */
  readonly api: string | null;
  /**
   * The port of the attempt's adb relay. The default port of adb leads there, so no other attempt gets this network.
   */
  readonly adbPort?: number | undefined;
  /**
   * Whether a privileged service can nest networks in this one. Such a network is not reused, because the service's
   * interfaces, routes and packet filters stay behind.
   */
  readonly isPrivileged?: boolean;
  /**
   * Whether the network is connected to another one of its job. Such a network is new, and is not reused. Its only file
   * yields the pid of a process in it once it is ready.
   */
  readonly isBridged?: boolean;
}

/** The variable with the address of the job API. */
const API = 'QUORATE_URL';

export function wantedNetwork({ spec, env, adbPort }: Pick<Assignment, 'spec' | 'env' | 'adbPort'>): WantedNetwork {
  return { reach: spec.network ?? 'outgoing', api: env[API] ?? null, adbPort, isPrivileged: isPrivileged(spec) };
}

/** Returns the assignment with the address at which its job reaches the job API. */
export function withApi(assignment: Assignment, { api }: Pick<JobNetwork, 'api'>): Assignment {
  return api === null ? assignment : { ...assignment, env: { ...assignment.env, [API]: api } };
}

/** A network namespace for one attempt. */
export interface JobNetwork extends OwnNetwork {
  /** The address of the job API inside the namespace, or null if the job gets none. */
  readonly api: string | null;
  /** The files that must be passed in `LaunchRequest.files`. */
  readonly files: readonly string[];
  /**
   * Returns a command that runs another one in the namespace, once that is ready. It must be started through `start`.
   * @param fd the descriptor that the first of `files` will have
   */
  enter(command: readonly string[], fd: number): readonly string[];
  start<Result>(launch: () => Result): Result;
  /** Returns why the namespace could not be made or has ended, or null if neither is known. */
  problem(): string | null;
  /** Must be called once the process has started or failed to start. */
  opened(): void;
  /** Frees the network for other jobs. It must be called once the processes inside have ended or were killed. */
  release(): void;
  /** Ends the network instead of releasing it, if no other job will need it. */
  end(): void;
}

export interface JobNetworksDependencies extends HolderDependencies {
  readonly logger: Logger;
  readonly openApiPort: OpenApiPort;
  /** The function that enters a network directly, or null for a process without root. */
  readonly inNetworkOf: InNetworkOf | null;
  readonly listenInside: ListenInside;
  readonly guardLoopback: LoopbackGuard | null;
}

export interface JobNetworksOptions {
  /** The path of pasta, which connects a namespace without any privilege. */
  readonly pasta: string;
  /** Who passes on the connections to the job API and to adb. `forwardsReliably` says why pasta may not. */
  readonly forwarder: 'pasta' | 'runner';
  readonly isRoot: boolean;
  /**
   * The beginning of a command that runs the rest in another user namespace, to which `isRoot` then refers. It is empty
   * for the namespace of this process.
   */
  readonly within: readonly string[];
}

/** Returns networks that end when they are released, for a job after which no other is expected. */
export function usedOnce(networks: Pick<JobNetworks, 'take'>): Pick<JobNetworks, 'take'> {
  return {
    take(wanted) {
      const network = networks.take(wanted);
      return { ...network, release: () => network.end() };
    },
  };
}

/** A running pasta with its namespace. */
interface Namespace {
  readonly kind: string;
  /** The pid of the process that keeps the namespace open, or null until it is ready. */
  pid: number | null;
  problem: string | null;
  isOver: boolean;
  /** The callbacks that get the pid once the namespace is ready, or null if it could not be made. */
  readonly waiting: Set<(pid: number | null) => void>;
  end(): void;
}

/** A port in a job's network that leads to an address of the machine. */
interface Forward {
  readonly inside: Address;
  readonly target: Address;
}

interface Address {
  readonly host: string;
  readonly port: number;
}

interface Unused {
  readonly namespace: Namespace;
  readonly timer: NodeJS.Timeout;
}

/**
 * Makes the networks of jobs. Each has a loopback interface with the port of the job API, and a way out unless the job
 * must not have one. pasta translates between the sockets of the machine and those inside.
 */
export class JobNetworks {
  readonly #dependencies: JobNetworksDependencies;
  readonly #options: JobNetworksOptions;
  #unused: readonly Unused[] = [];

  constructor(dependencies: JobNetworksDependencies, options: JobNetworksOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Returns networks for processes that are root in a user namespace.
   * @param within see `JobNetworksOptions`
   */
  inside(within: readonly string[]): JobNetworks {
    return new JobNetworks(this.#dependencies, { ...this.#options, isRoot: true, within });
  }

  /**
   * Returns a network for one attempt, which is an unused one if possible.
   * @throws Fault or a system error
   */
  take(wanted: WantedNetwork): JobNetwork {
    const { reach, api, adbPort, isPrivileged, isBridged } = wanted;
    let isReusable = adbPort === undefined && !isPrivileged && !isBridged;
    const target = api === null ? null : parseApiTarget(api);
    const kind = `${reach} ${target?.url ?? ''}`;
    const namespace = (isReusable ? this.#reuse(kind) : null) ?? this.#make(kind, wanted, target);
    const options = this.#enterOptions;
    const common = {
      api: target?.inside ?? null,
      startInside: (command: readonly string[], listener: HolderListener) => {
        isReusable = false;
        return this.#startInside(namespace, command, listener);
      },
      problem: () => namespace.problem,
      release: () => (isReusable ? this.#release(namespace) : namespace.end()),
      end: () => namespace.end(),
    };
    const { pid } = namespace;
    if (pid !== null) {
      const { inNetworkOf } = this.#dependencies;
      if (inNetworkOf !== null) {
        return {
          ...common,
          files: [],
          enter: (command) => command,
          start: (launch) => inNetworkOf(pid, launch),
          opened() {},
        };
      }
      const target = String(pid);
      const enter = (command: readonly string[]) => [NSENTER, '--target', target, ...options, '--', ...command];
      return { ...common, files: [], enter, start: (launch) => launch(), opened() {} };
    }
    const pipe = this.#makePipeFor(namespace);
    let isOpen = true;
    namespace.waiting.add((pid) => {
      if (pid !== null) writeIfRead(pipe.to, `${pid}\n`);
      closeSync(pipe.to);
    });
    return {
      ...common,
      files: [pipe.path],
      enter(command, fd) {
        const script = `read -r pid <&${fd} || { echo "${NO_NETWORK}" >&2; exit 1; }
exec ${NSENTER} --target "$pid" ${options.join(' ')} -- "$@" ${fd}<&-`;
        return [SHELL, '-c', script, SHELL, ...command];
      },
      start: (launch) => launch(),
      opened() {
        if (isOpen) pipe.opened();
        isOpen = false;
      },
    };
  }

  #startInside(namespace: Namespace, command: readonly string[], listener: HolderListener): (() => void) | null {
    const { pid, isOver } = namespace;
    if (pid === null && !isOver) return null;
    if (pid === null || isOver || whyNotSeparate(pid) !== null)
      throw new Fault('runnerUnavailable', 'the network of the job has ended');
    return startHolder(this.#dependencies, async () => [...this.#enterCommand(pid), ...command], listener);
  }

  /**
   * Creates the pipe on which a job waits for its namespace.
   * @throws Fault or a system error, after ending the namespace, since no job will release it
   */
  #makePipeFor(namespace: Namespace): InputPipe {
    try {
      return this.#dependencies.makeInputPipe('');
    } catch (error) {
      namespace.end();
      throw error;
    }
  }

  #reuse(kind: string): Namespace | null {
    const found = this.#unused.findLast(({ namespace }) => namespace.kind === kind && !namespace.isOver);
    if (found === undefined) return null;
    this.#remove(found);
    return found.namespace;
  }

  #release(namespace: Namespace): void {
    setTimeout(() => {
      if (namespace.isOver) return;
      if (namespace.pid !== null && hasClosedConnections(namespace.pid)) return namespace.end();
      const unused = { namespace, timer: setTimeout(() => this.#end(unused), UNUSED_MS).unref() };
      this.#unused = [...this.#unused, unused];
      const [oldest] = this.#unused;
      if (oldest !== undefined && this.#unused.length > UNUSED_MAX) this.#end(oldest);
    }, REUSE_AFTER_MS).unref();
  }

  #end(unused: Unused): void {
    this.#remove(unused);
    unused.namespace.end();
  }

  #remove(unused: Unused): void {
    clearTimeout(unused.timer);
    this.#unused = this.#unused.filter((other) => other !== unused);
  }

  #make(kind: string, { reach, adbPort, isPrivileged }: WantedNetwork, target: ApiTarget | null): Namespace {
    const { logger } = this.#dependencies;
    const { within, pasta, forwarder } = this.#options;
    const forwards = forwardsTo(target, adbPort);
    const relays = new DisposableStack();
    const ready = (pid: number | null): void => {
      namespace.pid = pid;
      for (const notify of namespace.waiting) notify(pid);
      namespace.waiting.clear();
    };
    const command = async () => {
      const ports = forwarder === 'pasta' ? await Promise.all(forwards.map((one) => this.#portOf(one))) : [];
      return [...within, pasta, ...this.#pastaOptions(reach, ports.join(',') || 'none'), '--', SHELL, '-c', HOLD];
    };
    const ended = (problem: string): void => {
      if (!namespace.isOver) {
        logger.warn({ problem }, 'the network of a job has failed');
        namespace.problem = problem;
        namespace.end();
      }
      ready(null);
    };
    const prepare = async (pid: number): Promise<string | null> => {
      const problem = await this.#secure(pid, reach);
      if (problem !== null) return problem;
      const relay = async (forward: Forward): Promise<void> => {
        const opened = await this.#relay(pid, forward);
        if (relays.disposed) opened[Symbol.dispose]();
        else relays.use(opened);
      };
      if (forwarder === 'runner') await Promise.all(forwards.map(relay));
      if (target !== null && isPrivileged && this.#dependencies.inNetworkOf !== null) {
        // Listening on all addresses is safe, because pasta forwards no connections into the job's network.
        await relay({ inside: { host: '0.0.0.0', port: NESTED_API_PORT }, target }).catch((err: unknown) =>
          logger.warn({ err }, 'the nested containers of a job cannot reach the API'),
        );
      }
      return null;
    };
    const end = startHolder(this.#dependencies, command, {
      ready: (pid) => {
        void prepare(pid)
          .catch(String)
          .then((problem) => {
            if (problem !== null) ended(problem);
            else if (!namespace.isOver) ready(pid);
          });
      },
      ended,
    });
    const namespace: Namespace = {
      kind,
      pid: null,
      problem: null,
      isOver: false,
      waiting: new Set(),
      end() {
        if (!namespace.isOver) end();
        namespace.isOver = true;
        // The relays are closed too, because their sockets would keep the namespace alive.
        relays.dispose();
      },
    };
    return namespace;
  }

  /**
   * Serves a port in the network of the process `pid`.
   * @throws Fault or a system error
   */
  async #relay(pid: number, { inside, target }: Forward): Promise<Disposable> {
    const { logger, listenInside } = this.#dependencies;
    const server = createApiRelay({ logger }, target.host, target.port);
    const clients = new Set<Socket>();
    server.on('connection', (client) => void clients.add(client.once('close', () => clients.delete(client))));
    await listenInside(server, { ...inside, pid, enter: this.#enterCommand(pid) });
    return {
      [Symbol.dispose]() {
        server.close();
        for (const client of clients) client.destroy();
      },
    };
  }

  /** Checks and guards the network of the process `pid`. Returns why jobs must not join it, or null. */
  async #secure(pid: number, reach: Reach): Promise<string | null> {
    const { guardLoopback } = this.#dependencies;
    const problem = whyNotSeparate(pid);
    if (problem !== null || reach === 'none' || guardLoopback === null) return problem;
    return await guardLoopback(this.#enterCommand(pid));
  }

  /** Returns the beginning of a command that runs the rest in the network of the process `pid`. */
  #enterCommand(pid: number): readonly string[] {
    return [...this.#options.within, NSENTER, '--target', String(pid), ...this.#enterOptions, '--'];
  }

  get #enterOptions(): readonly string[] {
    return this.#options.isRoot ? ['--net'] : ['--user', '--net', '--preserve-credentials'];
  }

  /** Returns a forward in pasta's notation: the port inside, and that of the machine's loopback interface. */
  async #portOf({ inside, target: { host, port } }: Forward): Promise<string> {
    return `${inside.port}:${DIRECT.has(host) ? port : await this.#dependencies.openApiPort(host, port)}`;
  }

  #pastaOptions(reach: Reach, forwarded: string): readonly string[] {
    const ports = ['-t', 'none', '-u', 'none', '-T', forwarded, '-U', 'none'];
    // Without --netns-only, the network would belong to a new user namespace. A container could then not mount /sys, or
    // its root would own that namespace, and so have every capability over the network.
    const user = this.#options.isRoot ? ['--runas', '0:0', '--netns-only'] : [];
    const outgoing = reach === 'none' ? [] : ['--config-net', ...forwardingOptions(readResolver())];
    // Without --no-map-gw the address of the gateway would lead to the loopback interface of the machine.
    return ['--foreground', '--no-map-gw', ...user, ...ports, ...outgoing];
  }
}

/**
 * Returns null if the process is in a network other than the machine's, and otherwise the problem. Jobs may join only a
 * separate network.
 */
function whyNotSeparate(pid: number): string | null {
  try {
    if (readlinkSync(`/proc/${pid}/ns/net`) !== readlinkSync('/proc/thread-self/ns/net')) return null;
    return `pasta reported process ${pid}, which is in the network of this machine`;
  } catch (error) {
    return `the network of process ${pid}, which pasta reported, cannot be examined: ${String(error)}`;
  }
}

/**
 * Returns whether the network of a process has connections in the state TIME_WAIT. The next job would see them, and
 * could not listen on their ports.
 */
function hasClosedConnections(pid: number): boolean {
  return !/ tw 0 /.test(readTextOrEmpty(`/proc/${pid}/net/sockstat`));
}

interface ApiTarget extends Address {
  readonly url: string;
  /** The same address, as jobs reach it. */
  readonly inside: string;
}

/**
 * The hosts that a job reaches through the port of the same number. The wildcard addresses include the loopback
 * interface.
 */
const DIRECT = new Set(['127.0.0.1', '::1', 'localhost', '0.0.0.0', '::']);

export function parseApiTarget(url: string): ApiTarget {
  const { hostname, port } = new URL(url);
  const host = hostname.replaceAll(/^\[|\]$/g, '');
  const number = Number(port || 80);
  return { url, inside: DIRECT.has(host) ? url : `http://${LOOPBACK}:${number}`, host, port: number };
}

function forwardsTo(api: Address | null, adbPort: number | undefined): readonly Forward[] {
  const forward = (port: number, target: Address): Forward => ({
    inside: { host: target.host === '::1' || target.host === '::' ? '::1' : LOOPBACK, port },
    target,
  });
  return [
    ...(api === null ? [] : [forward(api.port, api)]),
    ...(adbPort === undefined ? [] : [forward(DEFAULT_ADB_PORT, { host: LOOPBACK, port: adbPort })]),
  ];
}

/** Writes to a pipe, unless the process that waits for the text has ended. */
function writeIfRead(fd: number, text: string): void {
  try {
    writeSync(fd, text);
  } catch (error) {
    if (errorCode(error) !== 'EPIPE') throw error;
  }
}
