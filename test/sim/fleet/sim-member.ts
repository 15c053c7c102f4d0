import type { Logger } from 'pino';
import { LeaseBatcher } from '../../../node/server/leader/lease-batcher.ts';
import { Leases } from '../../../node/server/leader/leases.ts';
import { LEADER_LIMITS, LEADER_TIMES } from '../../../node/server/leader/limits.ts';
import { affectsPlacement } from '../../../node/server/leader/placer.ts';
import type { Replica } from '../../../node/server/replica/replica.ts';
import type { Timer } from '../../../node/server/replica/runtime.ts';
import { AssignmentFeed, type Receiver } from '../../../node/server/workers/assignment-feed.ts';
import { ReportBatcher } from '../../../node/server/workers/report-batcher.ts';
import { WorkerReports } from '../../../node/server/workers/worker-reports.ts';
import type { RoleChange } from '../../../raft/effects.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { assert } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { scheduleRound } from '../../../src/scheduling/place.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { testMember } from '../../support/test-member.ts';
import type { NodeProcess } from '../node-process.ts';
import type { NetworkEnd } from '../support/sim-network.ts';
import { FLEET_TIMES } from './fleet-times.ts';
import { DISPATCH } from '../../../node/server/p2p/dispatch-messages.ts';

export interface MemberParts {
  readonly replica: Replica;
  readonly process: NodeProcess;
  readonly end: NetworkEnd;
  readonly logger: Logger;
}

/** Connects the real parts that serve workers to one start of a simulated node, as the gateway and the duties do. */
export class SimMember {
  readonly parts: MemberParts;
  readonly feed: AssignmentFeed;
  readonly reports: WorkerReports;
  readonly renewals: LeaseBatcher;
  readonly #leases: Leases;
  readonly #receivers = new Map<NodeId, Receiver>();
  #reviews: Timer | null = null;
  #isPlacing = false;
  #isRetired = false;

  /** @param losing called when this member, as the leader, is about to propose the loss of workers */
  constructor(parts: MemberParts, losing: () => void) {
    const { replica, process, end, logger } = parts;
    const deciding: ConstructorParameters<typeof Leases>[0] = {
      get state() {
        return replica.state;
      },
      propose(...proposal) {
        losing();
        return replica.propose(...proposal);
      },
    };
    const leases = new Leases(deciding, logger, FLEET_TIMES, process);
    this.parts = parts;
    this.#leases = leases;
    this.renewals = new LeaseBatcher(testMember({ self: end.self, replica, network: end, logger }), leases, process);
    const sealer = { open: (): never => assert(false, 'simulated jobs have no secrets') as never };
    this.feed = new AssignmentFeed({ replica, jobTokens: { format: () => '' }, sealer }, process);
    const batcher = new ReportBatcher(replica, process);
    const reporting = { replica, batcher, now: () => process.date(), refused: () => undefined };
    this.reports = new WorkerReports(reporting, FLEET_TIMES, process);
    end.handle('dispatch', async (from, body) => {
      const request = DISPATCH.decode(body);
      assert(request.kind === 'renewLeases', 'simulated members only renew leases');
      return DISPATCH.encodeAnswer(request.kind, leases.renewAll(from, request.renewals));
    });
  }

  /** @returns whether the worker still has a credential */
  async hello(worker: NodeId, receiver: Receiver): Promise<boolean> {
    const { replica } = this.parts;
    this.feed.unfollow(worker);
    this.#receivers.set(worker, receiver);
    await replica.barrier();
    if (!replica.state.workerCredentials.has(worker)) return false;
    if (this.#receivers.get(worker) === receiver) this.feed.follow(worker, receiver);
    return true;
  }

  changed(events: readonly ChangeEvent[]): void {
    this.feed.changed(events);
    this.#leases.changed(events);
    if (this.#reviews !== null && events.some(affectsPlacement)) this.parts.process.soon(() => void this.#place());
  }

  async roleChanged({ role, term }: RoleChange): Promise<void> {
    const { replica, process } = this.parts;
    this.#stopLeading();
    if (role !== 'leader') return;
    await replica.barrier().catch(() => undefined);
    if (!replica.isLeader || replica.consensus.term !== term || this.#reviews !== null || this.#isRetired) return;
    this.#leases.start();
    let reviewedAt = process.now();
    this.#reviews = process.every(LEADER_TIMES.reviewMs, () => {
      if (process.now() - reviewedAt > 4 * LEADER_TIMES.reviewMs) this.#leases.restartAfterSuspension();
      reviewedAt = process.now();
      void this.#leases.review();
      void this.#place();
      // Jobs that were lost together wait for their time.
      if (replica.state.jobs.size > 0) void this.#propose([{ kind: 'clock' }]);
    });
  }

  /** Stops the member from making decisions, so that the logs stop growing. */
  retire(): void {
    this.#isRetired = true;
    this.#stopLeading();
  }

  #stopLeading(): void {
    this.#reviews?.stop();
    this.#reviews = null;
    this.#leases.stop();
  }

  async #place(): Promise<void> {
    const { replica, process } = this.parts;
    if (this.#isPlacing) return;
    this.#isPlacing = true;
    const options = { limit: LEADER_LIMITS.placementsPerRound, random: () => process.random() };
    const { commands } = scheduleRound(replica.state, options);
    if (commands.length > 0) await this.#propose(commands);
    this.#isPlacing = false;
  }

  async #propose(commands: readonly Command[]): Promise<void> {
    await this.parts.replica.propose(SYSTEM, commands).catch(() => undefined);
  }
}
