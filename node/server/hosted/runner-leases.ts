import type { JobId } from '../../../src/base/ids.ts';
import type { Placement } from '../../../src/jobs/job.ts';
import type { LeaseBatcher } from '../leader/lease-batcher.ts';
import type { Member } from '../member/member.ts';

/** This node's view of the lease of a runner or job from which it receives requests. */
interface Lease {
  readonly silenceMs: number;
  /** When the lease was last renewed, or before the first renewal when this node heard of it. */
  from: number;
  heardAt: number;
  requestedAt: number;
}

/** A lease is renewed several times before it would expire, because renewals may fail. */
const RENEWALS_PER_LEASE = 5;

/** Renews the leases of hosted runners and their jobs at the leader, whenever this node hears from them. */
export class RunnerLeases {
  readonly #member: Member;
  readonly #renewals: Pick<LeaseBatcher, 'renew'>;
  readonly #leases = new Map<string, Lease>();

  constructor(member: Member, renewals: Pick<LeaseBatcher, 'renew'>) {
    this.#member = member;
    this.#renewals = renewals;
  }

  heard({ runner, incarnation }: Placement, jobs: readonly JobId[]): void {
    const silenceMs = this.#member.replica.state.runners.get(runner)?.hosted?.silenceMs;
    if (silenceMs === undefined) return;
    const now = performance.now();
    const due = [runner, ...jobs]
      .map((id) => this.#hear(id, silenceMs, now))
      .filter(({ requestedAt }) => now - requestedAt >= silenceMs / RENEWALS_PER_LEASE);
    if (due.length === 0) return;
    for (const lease of due) lease.requestedAt = now;
    void this.#renew({ runner, incarnation }, jobs, due);
  }

  /**
   * Returns whether this node has failed to renew the lease of a job for so long that the others are about to start it
   * again. This becomes true one renewal interval early, so that the runner can stop the job first.
   */
  isEnding(job: JobId): boolean {
    const lease = this.#leases.get(job);
    return lease !== undefined && performance.now() - lease.from >= lease.silenceMs * (1 - 1 / RENEWALS_PER_LEASE);
  }

  forget(id: string): void {
    this.#leases.delete(id);
  }

  /**
   * Records a request, and returns its lease. After a pause the lease starts again, because the runner was probably at
   * another node, which has renewed it.
   */
  #hear(id: string, silenceMs: number, now: number): Lease {
    const known = this.#leases.get(id);
    const isContinued = known !== undefined && now - known.heardAt <= silenceMs / 2;
    const lease = isContinued ? known : { silenceMs, from: now, heardAt: now, requestedAt: -Infinity };
    lease.heardAt = now;
    this.#leases.set(id, lease);
    return lease;
  }

  async #renew(at: Placement, jobs: readonly JobId[], due: readonly Lease[]): Promise<void> {
    const sentAt = performance.now();
    const answer = await this.#renewals.renew({ ...at, jobs });
    for (const lease of due) {
      if (answer === 'renewed') lease.from = sentAt;
      // The next request tries again.
      else lease.requestedAt = -Infinity;
    }
  }
}
