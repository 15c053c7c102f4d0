import { LRUCache } from 'lru-cache';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import type { Plugin } from './plugin.ts';
import { type Access, type Instance, InstanceGroup } from './protocol/gen/instance_group_pb.js';

/** How long the effect of a change may be missing from the plugin's list. */
const LISTED_WITHIN_MS = 60_000;

/** The state code, in the plugins' protocol, of an instance that is being deleted. */
export const DELETING = 2;
/** The state code of a deleted instance. */
export const DELETED = 3;

const { update, increase, decrease, connectInfo } = InstanceGroup.method;

/** A running plugin, with the id and largest size of its group, and the credentials that it was started with. */
export interface PluginSession {
  readonly plugin: Plugin;
  readonly id: string;
  readonly maxSize: number;
  readonly credentials: string | undefined;
}

export interface GroupCallOptions {
  readonly credentials: string | undefined;
  /** Cancels a call that waits for its turn. A call that the plugin has already received continues. */
  readonly signal: AbortSignal;
}

export interface GroupDependencies {
  readonly startPlugin: (credentials: string | undefined, signal: AbortSignal) => Promise<PluginSession>;
  readonly now: () => number;
}

/**
 * The outcome of the request for a machine. `failed` means that the plugin answered with an error, which may hide a
 * success.
 */
type Outcome =
  | { readonly kind: 'notSent' | 'accepted' }
  | { readonly kind: 'failed' | 'unknown'; readonly at: number; readonly message: string };

/**
 * An instance group, managed through one process of its plugin. Plugins cache the group's size without a lock, and
 * refresh it when they list instances. So lists and changes are serialised, and each increase follows a list.
 */
export class FleetingGroup {
  readonly #dependencies: GroupDependencies;
  readonly #turns = new Semaphore(1);
  readonly #closed = new AbortController();
  readonly #outcomes = new LRUCache<string, Outcome>({ max: LIMITS.machines });
  /** When the plugin accepted the removal of an instance that it still lists. */
  readonly #removedAt = new Map<string, number>();
  #session: PluginSession | null = null;
  #instances: readonly Instance[] = [];
  #nextList = Promise.withResolvers<readonly Instance[]>();
  #isGrowing = false;
  /** The machines of the next increase, by name. */
  #batch: { readonly signals: Map<string, AbortSignal>; readonly done: Promise<string> } | null = null;

  constructor(dependencies: GroupDependencies) {
    this.#dependencies = dependencies;
  }

  isRemoved(id: string): boolean {
    return this.#removedAt.has(id);
  }

  /**
   * Returns the plugin's session and the size of the group. This call never restarts a running plugin: if the plugin's
   * credentials differ from the caller's, `size` is missing.
   */
  async inspect(caller: GroupCallOptions): Promise<PluginSession & { readonly size?: number }> {
    const session = this.#running ?? (await this.#turns.run(async () => this.#running ?? this.#connect(caller)));
    return session.credentials === caller.credentials ? { ...session, size: sizeOf(await this.list(caller)) } : session;
  }

  /** Lists the instances. During an increase, which can take minutes, it returns the list from before the increase. */
  async list(caller: GroupCallOptions): Promise<readonly Instance[]> {
    if (this.#isGrowing) return this.#instances;
    return Promise.race([
      this.#nextList.promise,
      this.#turns.run(async () => this.#update(await this.#connect(caller))),
    ]);
  }

  /**
   * Adds an instance for a machine. An increase has no idempotency key, so one that got no answer is never sent again.
   */
  async grow({ name, isRepeated }: MachineRequest, caller: GroupCallOptions): Promise<void> {
    const now = this.#dependencies.now();
    const unknown = { kind: 'unknown', at: now, message: `an earlier request for ${name} had no answer` } as const;
    const earlier: Outcome = this.#outcomes.get(name) ?? (isRepeated ? unknown : { kind: 'notSent' });
    this.#outcomes.set(name, earlier);
    if (earlier.kind === 'accepted') return;
    const isInDoubt = earlier.kind === 'failed' || earlier.kind === 'unknown';
    if (isInDoubt && now - earlier.at < LISTED_WITHIN_MS) throw new EngineError('unreachable', earlier.message);
    if (earlier.kind === 'unknown') throw new EngineError('shortage', `${earlier.message}, and no instance has come`);

    if (this.#batch === null) {
      const signals = new Map<string, AbortSignal>();
      this.#batch = { signals, done: this.#turns.run(() => this.#increase(signals, caller.credentials)) };
    }
    this.#batch.signals.set(name, caller.signal);
    const shortage = await this.#batch.done;
    if (this.#outcomes.get(name)?.kind !== 'accepted') throw new EngineError('shortage', shortage);
  }

  async remove(id: string, caller: GroupCallOptions): Promise<void> {
    const { now } = this.#dependencies;
    if (now() - (this.#removedAt.get(id) ?? -Infinity) < LISTED_WITHIN_MS) return;
    const isDeleted = this.#instances.some((instance) => instance.id === id && instance.state === DELETED);
    if (!isDeleted) await this.#turns.run(async () => this.#decrease(await this.#connect(caller), id));
    this.#removedAt.set(id, now());
  }

  /**
   * Returns how to log in to an instance, and a private folder that is removed with the plugin. A running plugin is
   * asked without waiting for a turn.
   */
  async accessTo(id: string, caller: GroupCallOptions): Promise<{ readonly access: Access; readonly folder: string }> {
    const { plugin } = this.#running ?? (await this.#turns.run(() => this.#connect(caller)));
    return { access: await plugin.call(connectInfo, { id }, caller.signal), folder: plugin.process.folder };
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#turns.run(async () => this.#session?.plugin.kill());
  }

  get #running(): PluginSession | null {
    return this.#session?.plugin.isUsable === true ? this.#session : null;
  }

  /** Starts the plugin at the first call, after it has ended, and when its credentials have changed. */
  async #connect({ credentials, signal }: GroupCallOptions): Promise<PluginSession> {
    if (this.#closed.signal.aborted) throw new EngineError('refused', 'this member no longer manages the pool');
    signal.throwIfAborted();
    if (this.#running !== null && this.#running.credentials === credentials) return this.#running;
    await this.#session?.plugin.kill();
    this.#session = await this.#dependencies.startPlugin(credentials, this.#closed.signal);
    return this.#session;
  }

  async #update({ plugin }: PluginSession): Promise<readonly Instance[]> {
    const answers = await plugin.stream(update, {}, this.#closed.signal);
    const latest = new Map(answers.map((instance) => [instance.id, instance]));
    if (latest.has('')) throw new EngineError('unreachable', 'the plugin has listed an instance without an id');
    for (const id of this.#removedAt.keys()) if (!latest.has(id)) this.#removedAt.delete(id);
    this.#instances = [...latest.values()];
    this.#nextList.resolve(this.#instances);
    this.#nextList = Promise.withResolvers();
    return this.#instances;
  }

  /**
   * Grows the group by the machines of one batch, and returns the reason to report for those that were not accepted.
   */
  async #increase(signals: ReadonlyMap<string, AbortSignal>, credentials: string | undefined): Promise<string> {
    const { signal } = this.#closed;
    let session: PluginSession;
    try {
      session = await this.#connect({ credentials, signal });
      await this.#update(session);
    } finally {
      this.#batch = null;
    }
    const { plugin, id, maxSize } = session;
    // The request is capped, because a full group would give an error that looks like an unknown outcome.
    const room = maxSize > 0 ? Math.max(0, maxSize - sizeOf(this.#instances)) : Infinity;
    const names = [...signals].flatMap(([name, { aborted }]) => (aborted ? [] : [name])).slice(0, room);
    const full = `the group ${id} has its largest size, ${maxSize}`;
    if (names.length === 0) return full;
    const markInDoubt = (kind: 'failed' | 'unknown', message: string): void => {
      for (const name of names) this.#outcomes.set(name, { kind, at: this.#dependencies.now(), message });
    };
    markInDoubt('unknown', 'Increase of the plugin has not answered');
    this.#isGrowing = true;
    try {
      const { count } = await plugin.call(increase, { count: names.length }, signal);
      for (const [at, name] of names.entries()) this.#outcomes.set(name, { kind: at < count ? 'accepted' : 'notSent' });
      return count < names.length ? `the group ${id} did not grow` : full;
    } catch (error) {
      markInDoubt(plugin.isUsable ? 'failed' : 'unknown', (error as EngineError).message);
      throw error;
    } finally {
      this.#isGrowing = false;
    }
  }

  async #decrease(session: PluginSession, id: string): Promise<void> {
    const { plugin } = session;
    let failure: unknown = new EngineError('refused', `the plugin did not accept the removal of ${id}`);
    try {
      if ((await plugin.call(decrease, { ids: [id] }, this.#closed.signal)).ids.includes(id)) return;
    } catch (error) {
      if (!plugin.isUsable) throw error;
      failure = error;
    }
    const { state = DELETED } = (await this.#update(session)).find((instance) => instance.id === id) ?? {};
    if (state !== DELETING && state !== DELETED) throw failure;
  }
}

function sizeOf(instances: readonly Instance[]): number {
  return instances.filter(({ state }) => state !== DELETED).length;
}
