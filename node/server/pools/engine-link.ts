import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { z } from 'zod';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { PoolSettings } from '../../../src/pools/pool.ts';
import {
  type Driver,
  EngineError,
  type EngineMachine,
  type Engines,
  hideSecrets,
  type MachineRequest,
} from '../../pools/index.ts';
import type { RevealedSecret } from '../../worker/index.ts';
import { MANAGER_LIMITS, MANAGER_TIMES } from './limits.ts';
import type { OpenDriver } from './open-driver.ts';

/**
 * How many characters of a message are searched for secrets before it is cut to `messageLength`. This is longer than
 * any secret, so a secret that crosses the cut is still masked.
 */
const SEARCHED_LENGTH = 128 * 1024;
/** Matches every kind of Quorate token. */
const TOKEN = /\bq[a-z]\d?_[\w.-]{16,}/g;

const id = z.string().min(1).max(LIMITS.nameLength);
const started = z.object({ id: id.optional() });
const listed = z
  .array(
    z.object({
      id,
      name: id.nullable(),
      state: z.enum(['pending', 'running', 'stopping', 'ended']),
      message: z.string().optional(),
      problem: z.enum(['refused', 'shortage']).optional(),
      addresses: z.array(id).optional(),
    }),
  )
  .max(MANAGER_LIMITS.listed);

export interface EngineLinkDependencies {
  readonly engines: Engines;
  readonly openDriver: OpenDriver;
  readonly secret: (name: string) => RevealedSecret;
  readonly logger: Logger;
  /** The folder that contains the folders of all pools. */
  readonly folder: string;
}

export interface EngineLinkOptions {
  readonly clusterId: string;
  readonly pool: string;
  readonly settings: PoolSettings;
  readonly callMs: number;
}

/**
 * The driver of a pool with one set of settings. Whatever the driver does, each call ends in time, its answer is
 * checked, and it fails only with an `EngineError`. Texts are short and contain no secrets.
 */
export class EngineLink {
  readonly #dependencies: EngineLinkDependencies;
  readonly #options: EngineLinkOptions;
  readonly #closed = new AbortController();
  /** The secrets that the driver has asked for, by name. The value of a missing secret is null. */
  readonly #secrets = new Map<string, string | null>();
  readonly #hidden = new Set<string>();
  readonly #calls = new Set<Promise<unknown>>();
  #opening: Promise<Driver> | null = null;
  #driver: Driver | null = null;

  constructor(dependencies: EngineLinkDependencies, options: EngineLinkOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    setMaxListeners(0, this.#closed.signal);
  }

  /** The traits of the driver, or null until a call has opened it. */
  get traits(): Pick<Driver, 'isOnMember' | 'isAnonymous' | 'listIntervalMs' | 'startWorker'> | null {
    return this.#driver;
  }

  hasChangedSecrets(): boolean {
    return this.#secrets.entries().some(([name, value]) => valueOf(this.#dependencies.secret(name)) !== value);
  }

  async check(request: MachineRequest): Promise<string> {
    return this.#clean(await this.#call(z.string(), (driver, signal) => driver.check(request, signal)));
  }

  async start(request: MachineRequest): Promise<string | undefined> {
    if (this.#driver === null) await this.#call(z.unknown(), async () => undefined);
    return (await this.#call(started, (driver, signal) => driver.start(request, signal), this.#driver?.startCallMs)).id;
  }

  async list(): Promise<readonly EngineMachine[]> {
    const machines = await this.#call(listed, (driver, signal) => driver.list(signal));
    if (this.#driver?.isAnonymous !== true && machines.some(({ name }) => name === null)) {
      throw new EngineError('unreachable', 'the engine has listed a machine without a name');
    }
    const cleaned = new Map<string, string>();
    return machines.map(({ message, addresses, problem, ...machine }) => {
      if (message && !cleaned.has(message)) cleaned.set(message, this.#clean(message));
      const text = cleaned.get(message ?? '');
      return {
        ...machine,
        ...(text && { message: text }),
        ...(addresses && { addresses }),
        ...(problem && { problem }),
      };
    });
  }

  async stop(machine: Pick<EngineMachine, 'id' | 'name'>): Promise<void> {
    await this.#call(z.unknown(), (driver, signal) => driver.stop(machine, signal));
  }

  async startWorker(machine: string, request: MachineRequest): Promise<void> {
    await this.#call(z.unknown(), async (driver, signal) => driver.startWorker?.(machine, request, signal));
  }

  async closeWhenIdle(): Promise<void> {
    await Promise.allSettled(this.#calls);
    await this.close();
  }

  /** Closes the driver. Calls that are under way end with an unknown outcome. */
  async close(): Promise<void> {
    this.#closed.abort();
    // Nothing uses the driver any more, so a failure to open or close it changes nothing.
    const closing = this.#opening?.then((driver) => driver.close?.()).catch(() => undefined);
    if (closing !== undefined) await withTimeout(closing, MANAGER_TIMES.closeMs);
  }

  async #call<Answer>(
    schema: z.ZodType<Answer>,
    work: (driver: Driver, signal: AbortSignal) => Promise<unknown>,
    callMs = this.#options.callMs,
  ): Promise<Answer> {
    const ended = new AbortController();
    const run = async (): Promise<unknown> => {
      this.#closed.signal.throwIfAborted();
      const driver = await this.#open();
      ended.signal.throwIfAborted();
      return work(driver, ended.signal);
    };
    const call = withTimeout(run(), callMs, this.#closed.signal);
    this.#calls.add(call);
    try {
      const answer = await call;
      if (answer === TIMED_OUT) {
        ended.abort();
        throw new Error(`the engine did not answer within ${callMs / 1000} s`);
      }
      const result = schema.safeParse(answer);
      if (result.success) return result.data;
      throw new Error(`the answer of the engine is not valid: ${z.prettifyError(result.error)}`);
    } catch (error) {
      const kind = error instanceof EngineError ? error.kind : 'unreachable';
      // The cause is left out, because it would reach the log unmasked.
      throw new EngineError(kind, this.#clean(errorMessage(error)) || 'the engine gave no reason');
    } finally {
      this.#calls.delete(call);
    }
  }

  #open(): Promise<Driver> {
    this.#opening ??= this.#load().catch((error: unknown) => {
      this.#opening = null;
      throw error instanceof EngineError ? error : new EngineError('refused', errorMessage(error));
    });
    return this.#opening;
  }

  async #load(): Promise<Driver> {
    const { engines, openDriver, logger } = this.#dependencies;
    const { clusterId, pool } = this.#options;
    const { driver, ...settings } = this.#options.settings;
    const engine = Object.hasOwn(engines, driver.engine) ? engines[driver.engine] : undefined;
    if (engine?.kind !== driver.kind) {
      throw new EngineError('refused', `this member has no engine ${driver.engine} of the kind ${driver.kind}`);
    }
    const folder = join(this.#dependencies.folder, pool);
    const secret = async (name: string): Promise<string> => this.#reveal(name);
    const context = { clusterId, pool, settings, options: driver.options, engine: engine.settings, secret, folder };
    this.#driver = await openDriver(driver.kind, { ...context, logger: logger.child({ pool }) });
    return this.#driver;
  }

  #reveal(name: string): string {
    const secret = this.#dependencies.secret(name);
    this.#secrets.set(name, valueOf(secret));
    if (secret.kind !== 'ready') throw new EngineError('refused', secret.reason);
    this.#hidden.add(secret.value);
    return secret.value;
  }

  #clean(text: string): string {
    const masked = hideSecrets(text.slice(0, SEARCHED_LENGTH), [...this.#hidden]).replaceAll(TOKEN, '***');
    return oneLine(masked);
  }
}

function oneLine(text: string): string {
  const line = text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  const { messageLength } = MANAGER_LIMITS;
  return (line.length > messageLength ? `${line.slice(0, messageLength - 1)}…` : line).toWellFormed();
}

function valueOf(secret: RevealedSecret): string | null {
  return secret.kind === 'ready' ? secret.value : null;
}
