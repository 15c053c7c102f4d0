import { LRUCache } from 'lru-cache';
import type { Ec2Options } from '../../../src/pools/drivers/ec2.ts';
import { EngineError, type MachineRequest } from '../driver.ts';
import { Ec2Error } from './errors.ts';
import type { Instances, Placement } from './instances.ts';

const SHORTAGE_MS = 3 * 60_000;
/** EC2 allows a burst of five requests for instances. */
const PLACEMENTS_PER_START = 5;
/** How long an instance that another member may have started is awaited in the list. */
const LISTED_WITHIN_MS = 60_000;
const OPEN_REQUESTS = 10_000;

/** What is known about the earlier requests for a machine. */
type History =
  | { readonly kind: 'nothingStarted' }
  | { readonly kind: 'sent'; readonly placement: Placement }
  | { readonly kind: 'sentByAnother'; readonly noticedAt: number };

/**
 * Chooses the type and subnet of each instance, and starts at most one for a machine. EC2 compares client tokens only
 * within the zone of the subnet. So a request whose outcome is unknown is repeated only in its subnet, and not at all
 * if that subnet is unknown.
 */
export class Launcher {
  /** In the order of preference. */
  readonly placements: readonly Placement[];
  readonly #instances: Instances;
  readonly #now: () => number;
  readonly #shortAt = new Map<Placement, number>();
  readonly #histories = new LRUCache<string, History>({ max: OPEN_REQUESTS });

  constructor({ instances, now }: { instances: Instances; now: () => number }, options: Ec2Options) {
    this.#instances = instances;
    this.#now = now;
    const { instanceTypes = [undefined], subnets = [undefined] } = options;
    this.placements = instanceTypes.flatMap((type) => subnets.map((subnet) => ({ type, subnet })));
  }

  async start(request: MachineRequest, signal: AbortSignal): Promise<string | undefined> {
    const history = this.#histories.get(request.name) ?? this.#firstHistory(request);
    this.#histories.set(request.name, history);
    if (history.kind === 'sentByAnother') return this.#awaitListed(request.name, history.noticedAt, signal);

    let shortage: EngineError | undefined;
    for (const placement of this.#choose(history).slice(0, PLACEMENTS_PER_START)) {
      this.#histories.set(request.name, { kind: 'sent', placement });
      try {
        const id = await this.#instances.run(request, placement, signal);
        this.#shortAt.delete(placement);
        return id;
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        const hadNoEffect = error.kind !== 'unreachable' || (error instanceof Ec2Error && error.isThrottled);
        if (hadNoEffect) this.#histories.set(request.name, history);
        if (error.kind !== 'shortage') throw error;
        this.#shortAt.set(placement, this.#now());
        shortage = new EngineError('shortage', `${describePlacement(placement)}: ${error.message}`, { cause: error });
      }
    }
    throw shortage ?? new EngineError('refused', 'the pool has no instance type');
  }

  #firstHistory({ isRepeated }: MachineRequest): History {
    const hasSeveralZones = new Set(this.placements.map(({ subnet }) => subnet)).size > 1;
    return isRepeated && hasSeveralZones
      ? { kind: 'sentByAnother', noticedAt: this.#now() }
      : { kind: 'nothingStarted' };
  }

  /** Placements with a recent shortage come last, the oldest first, so that the pool notices when one recovers. */
  #choose(history: History): readonly Placement[] {
    const forgottenAt = this.#now() - SHORTAGE_MS;
    const rank = (placement: Placement): number => Math.max(this.#shortAt.get(placement) ?? -Infinity, forgottenAt);
    const ranked = this.placements.toSorted((a, b) => rank(a) - rank(b));
    if (history.kind !== 'sent') return ranked;
    const sent = history.placement;
    return [sent, ...ranked.filter((other) => other !== sent && other.subnet === sent.subnet)];
  }

  async #awaitListed(name: string, noticedAt: number, signal: AbortSignal): Promise<string> {
    const [instance] = await this.#instances.describe(name, signal);
    if (instance !== undefined) return instance.id;
    const message = `an earlier request for ${name} had no answer, and its zone is unknown`;
    if (this.#now() - noticedAt < LISTED_WITHIN_MS)
      throw new EngineError('unreachable', `${message}: waiting for the list`);
    throw new EngineError('refused', `${message}: EC2 lists no instance for it`);
  }
}

export function describePlacement({ type = 'the type of the launch template', subnet }: Placement): string {
  return subnet === undefined ? type : `${type} in ${subnet}`;
}
