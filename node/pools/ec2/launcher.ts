import { LRUCache } from 'lru-cache';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { RateLimiter } from '../../platform/rate-limiter.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import { type Clock, Ec2Error } from './ec2-api.ts';
import type { Ec2Instance, Instances, InstancePlacement } from './instances.ts';
import { type Inventory, LISTED_WITHIN_MS } from './inventory.ts';

const AVOIDED_MS = 3 * 60_000;
const PLACEMENTS_PER_START = 5;
/**
 * By default, EC2 admits five requests for instances at once, and then two a second. The burst is one lower to allow
 * for uneven delays.
 */
const LAUNCH_RATE = { everyMs: 500, burst: 4 } as const;

/** An earlier request for a machine, which may have started an instance. */
type Earlier =
  | { readonly kind: 'sent'; readonly placement: InstancePlacement; readonly serial: number }
  | { readonly kind: 'sentByAnother'; readonly noticedAt: number };

interface LauncherDependencies extends Clock {
  readonly instances: Instances;
  readonly inventory: Inventory;
}

/**
 * Chooses the type and subnet of each instance, and starts at most one instance for a machine.
 *
 * EC2's idempotency key, the client token, stays bound to its request even after a lack of capacity. Each combination
 * of type and subnet (`InstancePlacement`) therefore needs its own token, which does not prevent a duplicate in another
 * placement. So a request with an unknown outcome is retried only unchanged, and not at all if its placement is
 * unknown.
 */
export class InstanceLauncher {
  /** All combinations of instance type and subnet, in the order of preference. */
  readonly placements: readonly InstancePlacement[];
  readonly #dependencies: LauncherDependencies;
  readonly #failedAt = new Map<InstancePlacement, number>();
  readonly #earlier = new LRUCache<string, Earlier>({ max: LIMITS.machines });
  readonly #rate = new RateLimiter(() => this.#dependencies.now(), LAUNCH_RATE);

  constructor(dependencies: LauncherDependencies, options: Ec2Options) {
    this.#dependencies = dependencies;
    const { instanceTypes = [undefined], subnets = [undefined] } = options;
    this.placements = instanceTypes.flatMap((type) => subnets.map((subnet) => ({ type, subnet })));
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<string> {
    const { inventory } = this.#dependencies;
    try {
      const instance = await (request.isRepeated ? this.#repeat(request, signal) : this.#search(request, signal));
      inventory.noteRequest(request.name, instance);
      return instance.id;
    } catch (error) {
      if (request.isRepeated || (error as EngineError).kind === 'unreachable') inventory.noteRequest(request.name);
      throw error;
    }
  }

  /** Waits until EC2 admits another request for an instance. */
  async awaitTurn(signal: AbortSignal): Promise<void> {
    const delayMs = this.#rate.reserve();
    if (delayMs > 0) await this.#dependencies.sleep(delayMs, { signal });
  }

  async #search(request: MachineRequest, signal: AbortSignal): Promise<Ec2Instance> {
    const untried = new Set(this.placements);
    for (let serial = 0; ; serial += 1) {
      // The choice comes after the wait, during which other starts may find a shortage.
      await this.awaitTurn(signal);
      const placement = untried.values().reduce((best, other) => (this.#rank(other) < this.#rank(best) ? other : best));
      untried.delete(placement);
      this.#earlier.set(request.name, { kind: 'sent', placement, serial });
      try {
        return await this.#dependencies.instances.run(request, placement, serial, signal);
      } catch (cause) {
        if (!(cause instanceof Ec2Error) || cause.isThrottled || cause.kind === 'refused') throw cause;
        this.#failedAt.set(placement, this.#dependencies.now());
        if (cause.kind === 'shortage' && untried.size > 0 && serial + 1 < PLACEMENTS_PER_START) continue;
        throw new EngineError(cause.kind, `${describePlacement(placement)}: ${cause.message}`, { cause });
      }
    }
  }

  /**
   * Returns the rank of a placement; the lowest is tried first. Placements that have failed recently come last, the
   * oldest failure first, so that the pool notices when one recovers.
   */
  #rank(placement: InstancePlacement): number {
    if (this.#dependencies.inventory.isDisrupted(placement.subnet)) return Infinity;
    const failedAt = this.#failedAt.get(placement) ?? -Infinity;
    return this.#dependencies.now() - failedAt < AVOIDED_MS ? failedAt : -Infinity;
  }

  async #repeat(request: MachineRequest, signal: AbortSignal): Promise<Ec2Instance> {
    const { instances, now } = this.#dependencies;
    const { name } = request;
    const earlier = this.#earlier.get(name);
    if (earlier === undefined && this.placements.length === 1) return this.#search(request, signal);
    if (earlier?.kind === 'sent') {
      await this.awaitTurn(signal);
      return instances.run(request, earlier.placement, earlier.serial, signal);
    }
    const noticedAt = earlier?.noticedAt ?? now();
    this.#earlier.set(name, { kind: 'sentByAnother', noticedAt });
    const [instance] = await instances.describe({ name }, signal);
    if (instance !== undefined) return instance;
    const message = `an earlier request for ${name} had no answer, and its type or zone is unknown`;
    if (now() - noticedAt < LISTED_WITHIN_MS) throw new EngineError('unreachable', `${message}: waiting for the list`);
    throw new EngineError('refused', `${message}: EC2 lists no instance for it`);
  }
}

export function describePlacement({ type = 'the type of the launch template', subnet }: InstancePlacement): string {
  return subnet === undefined ? type : `${type} in ${subnet}`;
}
