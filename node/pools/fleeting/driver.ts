import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { FleetingOptions } from '../../../src/pools/drivers/fleeting.ts';
import { programEnvironment } from '../common/run-program.ts';
import { type Driver, type DriverContext, EngineError, type EngineMachine, type MachineRequest } from '../driver.ts';
import type { FleetingEngine } from './engine.ts';
import { Plugin } from './plugin.ts';
import { type Group, type Instance, InstanceGroup } from './protocol/gen/instance_group_pb.js';
import { splitAddress, startOverSsh } from './start-over-ssh.ts';

type Context = DriverContext<FleetingOptions, FleetingEngine>;

/** As often as gitlab-runner asks while it expects a change. */
const LIST_INTERVAL_MS = 2000;
const ADDRESS_CALLS = 8;

const { update, increase, decrease, connectInfo } = InstanceGroup.method;

const DELETED = 3;
const STATES: Readonly<Record<number, Pick<EngineMachine, 'state' | 'message'>>> = {
  0: { state: 'pending' },
  2: { state: 'stopping' },
  4: { state: 'ended', message: 'the plugin reports a timeout' },
  5: { state: 'ended', message: 'the instance is being suspended' },
  6: { state: 'ended', message: 'the instance is suspended' },
  7: { state: 'pending' },
};

interface Session {
  readonly plugin: Plugin;
  readonly group: Group;
  readonly credentials: string | undefined;
}

/** Resizes an instance group through one of GitLab's plugins: docs/operations/pools/fleeting.md. */
export function openDriver(context: Context): Driver {
  const { pool, options, engine } = context;
  if (engine.pool !== pool) {
    throw new EngineError('refused', `the group of this engine belongs to the pool ${engine.pool}; add another engine`);
  }
  if (options.credentialsSecret !== undefined && engine.credentialsVariable === undefined) {
    throw new EngineError('refused', 'credentialsSecret needs an engine with credentialsVariable');
  }
  if (process.platform === 'win32') throw new EngineError('refused', 'fleeting plugins cannot be run on Windows');
  return new FleetingDriver(context);
}

class FleetingDriver implements Driver {
  readonly isAnonymous = true;
  readonly listIntervalMs = LIST_INTERVAL_MS;
  readonly startWorker?: NonNullable<Driver['startWorker']>;
  readonly #context: Context;
  /** The last of the changes of the session, which happen one after another. It never rejects. */
  #session: Promise<Session | null> = Promise.resolve(null);
  #isClosed = false;
  /** Of the instances in the last list. */
  #addresses = new Map<string, readonly string[]>();
  /** A cloud may list them as running for a while, and a new request must not be tied to one of them. */
  readonly #removed = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
    if (context.options.start === 'ssh') this.startWorker = this.#startOverSsh.bind(this);
  }

  async check(_request: MachineRequest, signal: AbortSignal): Promise<string> {
    const { plugin, group } = await this.#connect(signal);
    const { length } = await instancesOf(plugin, signal);
    const size = `${length} of at most ${group.maxSize} instances`;
    return `The plugin reached the group ${group.id}, which has ${size}. Plugins have no dry run for a start.`;
  }

  async start(_request: MachineRequest, signal: AbortSignal): Promise<{ readonly id?: string }> {
    const { plugin, group } = await this.#connect(signal);
    // Otherwise a full group gives an error that looks like an unknown outcome.
    if (group.maxSize > 0 && this.#addresses.size >= group.maxSize) {
      throw new EngineError('shortage', `the group ${group.id} has its largest size, ${group.maxSize}`);
    }
    const { count } = await plugin.call(increase, { count: 1 }, signal);
    if (count === 0) throw new EngineError('shortage', `the group ${group.id} did not grow`);
    return {};
  }

  async list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    const { plugin } = await this.#connect(signal);
    const describe = async ({ id, state: code }: Instance): Promise<EngineMachine> => {
      const state = this.#removed.has(id) ? { state: 'stopping' as const } : (STATES[code] ?? { state: 'running' });
      let addresses = this.#addresses.get(id) ?? [];
      if (addresses.length === 0 && state.state === 'running' && this.startWorker === undefined) {
        addresses = await this.#askAddresses(plugin, id, signal);
      }
      return { id, name: null, ...state, ...(addresses.length > 0 && { addresses }) };
    };
    const instances = Readable.from(await instancesOf(plugin, signal));
    const machines = (await instances.map(describe, { concurrency: ADDRESS_CALLS }).toArray()) as EngineMachine[];
    this.#addresses = new Map(machines.map(({ id, addresses = [] }) => [id, addresses]));
    for (const id of this.#removed) if (!this.#addresses.has(id)) this.#removed.delete(id);
    return machines;
  }

  async stop({ id }: Pick<EngineMachine, 'id'>, signal: AbortSignal): Promise<void> {
    const { plugin } = await this.#connect(signal);
    let failure: unknown = new EngineError('refused', `the plugin did not accept the removal of ${id}`);
    try {
      if ((await plugin.call(decrease, { ids: [id] }, signal)).ids.includes(id)) {
        this.#removed.add(id);
        return;
      }
    } catch (error) {
      if (!plugin.isUsable) throw error;
      failure = error;
    }
    const left = (await instancesOf(plugin, signal)).find((instance) => instance.id === id);
    if (left !== undefined && STATES[left.state]?.state !== 'stopping') throw failure;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await (await this.#session)?.plugin.close();
  }

  async #startOverSsh(id: string, request: MachineRequest, signal: AbortSignal): Promise<void> {
    const { plugin } = await this.#connect(signal);
    // A key may be valid only for a minute, so each try asks again.
    const access = await plugin.call(connectInfo, { id }, signal);
    await startOverSsh({ access, ssh: this.#context.engine.ssh, folder: plugin.process.folder }, request, signal);
  }

  /** One instance without addresses must not hide the others. The next list asks again. */
  async #askAddresses(plugin: Plugin, id: string, signal: AbortSignal): Promise<readonly string[]> {
    try {
      const { internalAddress, externalAddress } = await plugin.call(connectInfo, { id }, signal);
      return [internalAddress, externalAddress].filter(Boolean).map((address) => splitAddress(address).host);
    } catch (err) {
      this.#context.logger.debug({ err, id }, 'the plugin reports no addresses of an instance');
      return [];
    }
  }

  /** Starts the plugin at the first call, after it has ended, and when its credentials have changed. */
  #connect(signal: AbortSignal): Promise<Session> {
    const previous = this.#session;
    const next = previous.then(async (session) => {
      if (this.#isClosed) throw new EngineError('refused', 'this member no longer manages the pool');
      const { credentialsSecret } = this.#context.options;
      const credentials = credentialsSecret === undefined ? undefined : await this.#context.secret(credentialsSecret);
      if (session?.plugin.isUsable === true && session.credentials === credentials) return session;
      await session?.plugin.close();
      return { ...(await startPlugin(this.#context, credentials, signal)), credentials };
    });
    this.#session = next.catch(() => previous);
    return next;
  }
}

async function instancesOf(plugin: Plugin, signal: AbortSignal): Promise<readonly Instance[]> {
  const latest = new Map((await plugin.stream(update, {}, signal)).map((instance) => [instance.id, instance]));
  if (latest.has('')) throw new EngineError('unreachable', 'the plugin has listed an instance without an id');
  return [...latest.values()].filter(({ state }) => state !== DELETED);
}

async function startPlugin(
  { engine, logger }: Context,
  credentials: string | undefined,
  signal: AbortSignal,
): Promise<Omit<Session, 'credentials'>> {
  const { plugin: program, settings, credentialsVariable, ssh } = engine;
  const env = { ...programEnvironment(), ...engine.env };
  if (credentialsVariable !== undefined && credentials !== undefined) env[credentialsVariable] = credentials;
  const key = ssh.keyFile === undefined ? {} : { privateKey: await readKey(ssh.keyFile), isStatic: true };
  const login = { user: ssh.user ?? '', port: BigInt(ssh.port ?? 0), ...key };
  const setup = { settingsJson: Buffer.from(JSON.stringify(settings)), defaults: { login } };
  return Plugin.start({ program, env, secrets: credentials === undefined ? [] : [credentials], logger }, setup, signal);
}

function readKey(path: string): Promise<Buffer> {
  return readFile(path).catch((cause: Error) => {
    throw new EngineError('refused', `cannot read ssh.keyFile: ${cause.message}`, { cause });
  });
}
