import type { EngineMachine } from '../driver.ts';
import { Ec2Error } from './ec2-api.ts';
import type { Ec2Instance, Instances } from './instances.ts';

/** How long a new instance may be missing from EC2's list. */
export const LISTED_WITHIN_MS = 60_000;

/**
 * Lists the instances of a pool. During an outage of a zone, EC2 answers only requests that name instances of other
 * zones. The inventory then asks for the known instances subnet by subnet, provided that no start with an unknown
 * outcome may have added an instance.
 */
export class Inventory {
  readonly #instances: Instances;
  readonly #now: () => number;
  /** The instances of the last list, by id. Null until EC2 has listed all instances once. */
  #known: Map<string, Ec2Instance> | null = null;
  /**
   * The requests that the last complete list may not reflect, by machine name. An entry without an instance has an
   * unknown outcome.
   */
  readonly #requests = new Map<string, { readonly at: number; readonly instance: Ec2Instance | undefined }>();
  /**
   * The ids of the instances that this driver has stopped. EC2 keeps listing terminated instances, so `list` omits
   * these to let their records be deleted.
   */
  #stopped = new Set<string>();
  #disrupted = new Set<string | undefined>();

  constructor({ instances, now }: { instances: Instances; now: () => number }) {
    this.#instances = instances;
    this.#now = now;
  }

  isDisrupted(subnet: string | undefined): boolean {
    return this.#disrupted.has(subnet);
  }

  noteRequest(name: string, instance?: Ec2Instance): void {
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

  async #listAll(signal: AbortSignal): Promise<readonly Ec2Instance[]> {
    const settledAt = this.#now() - LISTED_WITHIN_MS;
    const all = await this.#instances.describe({}, signal);
    const names = new Set(all.map(({ name }) => name));
    for (const [name, { at }] of this.#requests) if (names.has(name) || at <= settledAt) this.#requests.delete(name);
    this.#disrupted.clear();
    return all;
  }

  /** Refreshes the known instances subnet by subnet. An instance for which EC2 does not answer keeps its last state. */
  async #listKnown(known: Map<string, Ec2Instance>, signal: AbortSignal): Promise<readonly Ec2Instance[]> {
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
        // EC2's client errors are ignored, because an id may be too new for EC2 to know it.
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
