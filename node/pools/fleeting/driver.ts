import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import type { FleetingOptions } from '../../../src/pools/driver-settings.ts';
import { type Driver, type DriverContext, EngineError, type EngineMachine, type MachineRequest } from '../driver.ts';
import type { FleetingEngine } from '../engines.ts';
import { programEnvironment } from '../run-program.ts';
import { type GroupCallOptions, DELETED, DELETING, FleetingGroup, type PluginSession } from './group.ts';
import { PLUGIN_CALL_MS, Plugin } from './plugin.ts';
import type { Instance } from './protocol/gen/instance_group_pb.js';
import { splitAddress, startOverSsh } from './start-over-ssh.ts';

type Context = DriverContext<FleetingOptions, FleetingEngine>;

/** The time between two lists, which is what gitlab-runner uses while it expects a change. */
const LIST_INTERVAL_MS = 2000;
const ADDRESS_CALLS = 8;

// These are state codes of the plugins' protocol, like `DELETING` and `DELETED`.
const CREATING = 0;
const CREATION_TIMED_OUT = 4;
const SUSPENDING = 5;
const SUSPENDED = 6;
const RESUMING = 7;

/** The machine state for each state code of the protocol. The protocol gives no reasons, so the messages are fixed. */
const STATES: Readonly<Record<number, Pick<EngineMachine, 'state' | 'message'>>> = {
  [CREATING]: { state: 'pending' },
  [DELETING]: { state: 'stopping', message: 'the instance is being deleted' },
  [DELETED]: { state: 'ended', message: 'the instance was deleted' },
  [CREATION_TIMED_OUT]: { state: 'ended', message: 'the plugin reports a timeout' },
  [SUSPENDING]: { state: 'ended', message: 'the instance is being suspended' },
  [SUSPENDED]: { state: 'ended', message: 'the instance is suspended' },
  [RESUMING]: { state: 'pending' },
};

/**
 * The group of each engine, with the drivers that use it. Starting a plugin can replace the group's SSH key. The
 * drivers of one engine, which overlap during a dry run and a change of the settings, therefore share a plugin.
 */
const GROUPS = new WeakMap<FleetingEngine, { readonly group: FleetingGroup; readonly drivers: Set<Driver> }>();

/**
 * Opens a driver that resizes an instance group through one of GitLab's plugins. See docs/operations/pools/fleeting.md.
 */
export function openDriver(context: Context, now: () => number = () => performance.now()): Driver {
  const { pool, options, engine } = context;
  if (engine.pool !== pool) {
    throw new EngineError('refused', `the group of this engine belongs to the pool ${engine.pool}; add another engine`);
  }
  if (options.credentialsSecret !== undefined && engine.credentialsVariable === undefined) {
    throw new EngineError('refused', 'credentialsSecret needs an engine with credentialsVariable');
  }
  if (process.platform === 'win32') throw new EngineError('refused', 'fleeting plugins cannot be run on Windows');
  return new FleetingDriver(context, now);
}

class FleetingDriver implements Driver {
  readonly isAnonymous = true;
  readonly listIntervalMs = LIST_INTERVAL_MS;
  /** Twice the time limit of a call, because a start may wait for an earlier increase. */
  readonly startCallMs = 2 * PLUGIN_CALL_MS;
  readonly startWorker?: NonNullable<Driver['startWorker']>;
  readonly #context: Context;
  readonly #group: FleetingGroup;
  readonly #drivers: Set<Driver>;
  /** The addresses of the instances in the last list, by id. */
  #addresses = new Map<string, readonly string[]>();

  constructor(context: Context, now: () => number) {
    this.#context = context;
    if (context.options.start === 'ssh') this.startWorker = this.#startOverSsh.bind(this);
    const shared = GROUPS.get(context.engine) ?? {
      group: new FleetingGroup({
        startPlugin: (credentials, signal) => startPlugin(context, credentials, signal),
        now,
      }),
      drivers: new Set(),
    };
    GROUPS.set(context.engine, shared);
    this.#group = shared.group;
    this.#drivers = shared.drivers.add(this);
  }

  async check(_request: MachineRequest, signal: AbortSignal): Promise<string> {
    const { id, size, maxSize } = await this.#call(signal, (caller) => this.#group.inspect(caller));
    if (size === undefined) return `The credentials were not checked: the plugin of the group ${id} runs with others.`;
    const instances = `${size} of at most ${maxSize} instances`;
    return `The plugin reached the group ${id}, which has ${instances}. Plugins have no dry run for a start.`;
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<{ readonly id?: string }> {
    await this.#call(signal, (caller) => this.#group.grow(request, caller));
    return {};
  }

  async list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    const group = this.#group;
    const describe = async ({ id, state: code }: Instance): Promise<EngineMachine> => {
      // A cloud may list a removed instance as running for a while, and a new request must not be tied to it.
      const state = group.isRemoved(id) ? { state: 'stopping' as const } : (STATES[code] ?? { state: 'running' });
      let addresses = this.#addresses.get(id) ?? [];
      if (addresses.length === 0 && state.state === 'running' && this.startWorker === undefined) {
        addresses = await this.#askAddresses(id, signal);
      }
      return { id, name: null, ...state, ...(addresses.length > 0 && { addresses }) };
    };
    const all = await this.#call(signal, (caller) => group.list(caller));
    // Plugins may list deleted instances for a long time, so a deleted one is reported only if it was listed before.
    const isNews = (id: string): boolean => this.#addresses.has(id) && !group.isRemoved(id);
    const instances = Readable.from(all.filter(({ id, state }) => state !== DELETED || isNews(id)));
    const machines = (await instances.map(describe, { concurrency: ADDRESS_CALLS }).toArray()) as EngineMachine[];
    this.#addresses = new Map(machines.map(({ id, addresses = [] }) => [id, addresses]));
    return machines;
  }

  async stop({ id }: Pick<EngineMachine, 'id'>, signal: AbortSignal): Promise<void> {
    await this.#call(signal, (caller) => this.#group.remove(id, caller));
  }

  async close(): Promise<void> {
    if (!this.#drivers.delete(this) || this.#drivers.size > 0) return;
    GROUPS.delete(this.#context.engine);
    await this.#group.close();
  }

  async #startOverSsh(id: string, request: MachineRequest, signal: AbortSignal): Promise<void> {
    // A key may be valid only for a minute, so each try asks the plugin for a key again.
    const target = await this.#call(signal, (caller) => this.#group.accessTo(id, caller));
    await startOverSsh({ ...target, ssh: this.#context.engine.ssh }, request, signal);
  }

  /**
   * Returns the addresses of an instance, or none after an error, so that one instance cannot fail the whole list. The
   * next list asks again.
   */
  async #askAddresses(id: string, signal: AbortSignal): Promise<readonly string[]> {
    try {
      const { access } = await this.#call(signal, (caller) => this.#group.accessTo(id, caller));
      return [access.internalAddress, access.externalAddress].filter(Boolean).map((one) => splitAddress(one).host);
    } catch (err) {
      this.#context.logger.debug({ err, id }, 'the plugin reports no addresses of an instance');
      return [];
    }
  }

  async #call<Answer>(signal: AbortSignal, work: (caller: GroupCallOptions) => Promise<Answer>): Promise<Answer> {
    const { credentialsSecret } = this.#context.options;
    const credentials = credentialsSecret === undefined ? undefined : await this.#context.secret(credentialsSecret);
    const answer = await withTimeout(work({ credentials, signal }), this.startCallMs, signal);
    if (answer === TIMED_OUT) throw new EngineError('unreachable', 'the plugin did not answer in time');
    return answer;
  }
}

async function startPlugin(
  { engine, logger }: Context,
  credentials: string | undefined,
  signal: AbortSignal,
): Promise<PluginSession> {
  const { plugin: program, settings, credentialsVariable, ssh } = engine;
  const env = { ...programEnvironment(), ...engine.env };
  if (credentialsVariable !== undefined && credentials !== undefined) env[credentialsVariable] = credentials;
  const key = ssh.keyFile === undefined ? {} : { privateKey: await readKey(ssh.keyFile), isStatic: true };
  const login = { user: ssh.user ?? '', port: BigInt(ssh.port ?? 0), ...key };
  const setup = { settingsJson: Buffer.from(JSON.stringify(settings)), defaults: { login } };
  const secrets = credentials === undefined ? [] : [credentials];
  const { plugin, group } = await Plugin.start({ program, env, secrets, logger }, setup, signal);
  return { plugin, id: group.id, maxSize: group.maxSize, credentials };
}

function readKey(path: string): Promise<Buffer> {
  return readFile(path).catch((cause: Error) => {
    throw new EngineError('refused', `cannot read ssh.keyFile: ${cause.message}`, { cause });
  });
}
