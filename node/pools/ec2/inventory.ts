import type { EngineMachine } from '../driver.ts';
import { Ec2Error } from './ec2-api.ts';
import type { Instance, Instances } from './instances.ts';

/** How long a new instance may be missing from EC2's list. */
export const LISTED_WITHIN_MS = 60_000;

/**
 * The instances of a pool. While a zone is disrupted, EC2 answers only lists that name instances of other zones. The
 * known instances are then asked for by subnet, provided that the pool can have no others.
 */
export class Inventory {
  readonly #instances: Instances;
  readonly #now: () => number;
  /** By id. Null until EC2 has listed all instances. */
  #known: Map<string, Instance> | null = null;
  /** By machine: the requests that the last complete list may lack. Without an instance, the outcome is unknown. */
  readonly #requests = new Map<string, { readonly at: number; readonly instance: Instance | undefined }>();
  /** EC2 keeps terminated instances in its list. Those that were stopped here are left out, so their records can go. */
  #stopped = new Set<string>();
  #disrupted = new Set<string | undefined>();

  constructor({ instances, now }: { instances: Instances; now: () => number }) {
    this.#instances = instances;
    this.#now = now;
  }

  isDisrupted(subnet: string | undefined): boolean {
    return this.#disrupted.has(subnet);
  }

  noteRequest(name: string, instance?: Instance): void {
    this.#requests.set(name, { at: this.#now(), instance });
  }

  noteStop(id: string): void {
    this.#stopped.add(id);
  }

  async list(signal: AbortSignal): Promise<readonly EngineMachine[]> {
    const all = await this.#listAll(signal).catch((error: unknown) => {
      const isComplete = this.#requests.values().every(({ instance }) => instance !== undefined);
      if (!isServerError(error) || this.#known === null || !isComplete) throw error;
      return this.#listKnown(this.#known, signal);
    });
    this.#known = new Map(all.map((instance) => [instance.id, instance]));
    this.#stopped = this.#stopped.intersection(this.#known);
    return all.flatMap(({ isTerminated, subnet: _, ...machine }) =>
      isTerminated && this.#stopped.has(machine.id) ? [] : [machine],
    );
  }

  async #listAll(signal: AbortSignal): Promise<readonly Instance[]> {
    const settledAt = this.#now() - LISTED_WITHIN_MS;
    const all = await this.#instances.describe({}, signal);
    const names = new Set(all.map(({ name }) => name));
    for (const [name, { at }] of this.#requests) if (names.has(name) || at <= settledAt) this.#requests.delete(name);
    this.#disrupted.clear();
    return all;
  }

  /** An instance for which EC2 does not answer keeps its last state. */
  async #listKnown(known: Map<string, Instance>, signal: AbortSignal): Promise<readonly Instance[]> {
    for (const { instance } of this.#requests.values()) {
      if (instance !== undefined && !known.has(instance.id)) known.set(instance.id, instance);
    }
    const disrupted = new Set<string | undefined>();
    const existing = known.values().filter(({ isTerminated }) => !isTerminated);
    for (const [subnet, instances] of Map.groupBy(existing, (instance) => instance.subnet)) {
      try {
        const ids = instances.map(({ id }) => id);
        for (const instance of await this.#instances.describe({ ids }, signal)) known.set(instance.id, instance);
      } catch (error) {
        // An id may also be too new for EC2 to know it.
        if (!(error instanceof Ec2Error)) throw error;
        if (!isServerError(error)) continue;
        disrupted.add(subnet);
        const message = `EC2 does not answer for its zone: ${error.message}`;
        for (const instance of instances) known.set(instance.id, { message, ...instance });
      }
    }
    this.#disrupted = disrupted;
    return [...known.values()];
  }
}

function isServerError(error: unknown): boolean {
  return error instanceof Ec2Error && error.kind === 'unreachable';
}
