import type { ClusterView, QueueView, RunnerView, StatsView } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { nullOn } from '../../../client/retry-request.ts';
import { RateWindow } from '../../terminal/progress-meter.ts';

/** Rates in jobs per second. They are null until there are two snapshots. */
export interface Rates {
  readonly submitted: number | null;
  readonly started: number | null;
  readonly ended: number | null;
}

/** What `top` shows, as of one moment. */
export interface TopSnapshot {
  /** When the snapshot was taken, in RFC 3339 and by this machine's clock. */
  readonly at: string;
  readonly stats: StatsView;
  readonly rates: Rates;
  /** The view of the cluster, or null if the token may not read it. */
  readonly cluster: ClusterView | null;
  readonly runners: readonly RunnerView[] | null;
  readonly queues: readonly QueueView[];
}

/** The window over which rates are averaged. */
const RATES_MS = 5_000;
/** How long to wait for the members before falling back to the node's own view. */
const MEMBERS_MS = 2_000;
const TIMEOUT_MS = 10_000;

/** Takes snapshots through one client. It uses stale reads wherever they suffice. */
export class SnapshotSource {
  readonly #client: QuorateClient;
  readonly #submitted = new RateWindow(RATES_MS);
  readonly #started = new RateWindow(RATES_MS);
  readonly #ended = new RateWindow(RATES_MS);

  constructor(client: QuorateClient) {
    this.#client = client;
  }

  /**
   * Reads the current state of the cluster.
   * @throws the client's errors, or the signal's reason
   */
  async take(stop: AbortSignal): Promise<TopSnapshot> {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(TIMEOUT_MS)]);
    const stale = { consistency: 'stale', signal } as const;
    const { cluster, runners, queues } = this.#client;
    const [stats, page, members, machines] = await Promise.all([
      cluster.stats(stale),
      queues.list({ limit: LIMITS.listMax }, stale),
      this.#cluster(signal).catch(nullOn('forbidden')),
      runners.list(stale).catch(nullOn('forbidden')),
    ]);
    return {
      at: new Date().toISOString(),
      stats,
      rates: this.#rates(stats.totals, performance.now()),
      cluster: members,
      runners: machines,
      queues: page.items,
    };
  }

  #rates({ submitted, started, ended }: StatsView['totals'], atMs: number): Rates {
    const endings = Object.values(ended).reduce((sum, count) => sum + count, 0);
    return {
      submitted: this.#submitted.add(submitted, atMs),
      started: this.#started.add(started, atMs),
      ended: this.#ended.add(endings, atMs),
    };
  }

  /**
   * Returns the view of the cluster. If a leader responds in time, the view includes what the members report about
   * themselves. Otherwise it is the contacted node's own view.
   */
  async #cluster(signal: AbortSignal): Promise<ClusterView> {
    const own = await this.#client.cluster.get({ consistency: 'stale', signal });
    if (own.leader === null) return own;
    const soon = AbortSignal.any([signal, AbortSignal.timeout(MEMBERS_MS)]);
    return this.#client.cluster.get({ signal: soon }).catch(() => own);
  }
}
