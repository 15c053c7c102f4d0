import { Counter, type Registry } from 'prom-client';
import { membersOf } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { compareDigests, type StateComparison, type TableDigests } from '../cluster/state-comparison.ts';
import type { Member } from '../member/member.ts';
import type { StateDifference } from '../p2p/dispatch-messages.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { LEADER_TIMES } from './limits.ts';

export interface StateComparerOptions {
  /** The interval between two comparisons. */
  readonly intervalMs: number;
  /** How often a member is asked again while it computes its digest. */
  readonly pollMs: number;
}

/** One period of leadership. */
interface Tenure {
  readonly ended: AbortController;
  state: 'waiting' | 'comparing';
  dueAt: number;
  /** A difference without a majority, and the key at which that comparison started. */
  undecided: { readonly difference: StateDifference; readonly from: string } | null;
}

/**
 * Periodically compares the states of all members. All of them apply the same log, so that a difference means a
 * bug, a defect of a machine, or a change of its files. Members that differ from the majority must stop.
 */
export class StateComparer {
  readonly #member: Member;
  readonly #comparison: Pick<StateComparison, 'ask' | 'report'>;
  readonly #options: StateComparerOptions;
  readonly #compared: Counter<'result'>;
  #tenure: Tenure | null = null;

  constructor(member: Member, comparison: Pick<StateComparison, 'ask' | 'report'>, options: StateComparerOptions) {
    this.#member = member;
    this.#comparison = comparison;
    this.#options = options;
    this.#compared = createComparisonCounter(member.registry);
  }

  start(): void {
    if (this.#tenure !== null) return;
    this.#tenure = { ended: new AbortController(), state: 'waiting', dueAt: this.#soon(), undecided: null };
  }

  stop(): void {
    this.#tenure?.ended.abort();
    this.#tenure = null;
  }

  /** The difference on which no majority agreed, or null if there is none. */
  get difference(): StateDifference | null {
    return this.#tenure?.undecided?.difference ?? null;
  }

  async review(): Promise<void> {
    const tenure = this.#tenure;
    if (tenure === null || tenure.state === 'comparing') return;
    // Keep postponing until the cluster's level supports comparisons, so that the first comes soon after the upgrade.
    if (!clusterHas(this.#member.replica.state, 'stateComparison')) tenure.dueAt = this.#soon();
    if (this.#member.monotonicNow() < tenure.dueAt) return;
    tenure.state = 'comparing';
    try {
      if (this.#members().length > 1) await this.#compare(tenure);
    } catch (error) {
      if (this.#tenure === tenure)
        this.#member.logger.warn({ err: error }, 'the states of the members were not compared');
    } finally {
      tenure.state = 'waiting';
      tenure.dueAt = this.#member.monotonicNow() + this.#options.intervalMs;
    }
  }

  #soon(): number {
    return this.#member.monotonicNow() + Math.min(this.#options.intervalMs, LEADER_TIMES.firstComparisonMs);
  }

  async #compare(tenure: Tenure): Promise<void> {
    const { replica, logger } = this.#member;
    // The same records are compared again until the members agree on them.
    const from = tenure.undecided?.from ?? replica.digests.next;
    throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'compareState', from }]));
    const { index } = replica.digests;
    if (index === null) return;
    const digests = await this.#collect(index, tenure);
    if (tenure.ended.signal.aborted) return;
    const result = compareDigests(replica.consensus.configuration, digests);
    tenure.undecided = null;
    const isComplete = digests.size === this.#members().length;
    this.#compared.inc({ result: result.kind === 'equal' && !isComplete ? 'incomplete' : result.kind });
    switch (result.kind) {
      case 'equal':
        logger.debug({ index, members: digests.size }, 'the members have equal states');
        break;
      case 'minority':
        logger.error(
          { index, members: result.members },
          'the state of these members differs from that of the majority',
        );
        await Promise.all(result.members.map((member) => this.#comparison.report(member, index, result.majority)));
        break;
      case 'undecided':
        tenure.undecided = { difference: { index, tables: result.tables, groups: result.groups }, from };
        logger.error({ index, ...result }, 'the states of the members differ, and no majority agrees');
        break;
    }
  }

  /** Returns the digests of the members that provide one within a limited time. */
  async #collect(index: number, { ended }: Tenure): Promise<ReadonlyMap<NodeId, TableDigests>> {
    const { monotonicNow } = this.#member;
    const digests = new Map<NodeId, TableDigests>();
    const missing = new Set(this.#members());
    const deadline = monotonicNow() + LEADER_TIMES.digestTimeoutMs;
    for (;;) {
      const pending = [...missing];
      const answers = await Promise.all(pending.map((member) => this.#comparison.ask(member, index)));
      for (const [i, member] of pending.entries()) {
        const answer = answers[i] ?? 'none';
        if (answer === 'computing') continue;
        missing.delete(member);
        if (answer !== 'none') digests.set(member, answer);
      }
      if (missing.size === 0 || monotonicNow() >= deadline || ended.signal.aborted) return digests;
      await sleep(this.#options.pollMs);
    }
  }

  #members(): readonly NodeId[] {
    return [...membersOf(this.#member.replica.consensus.configuration)];
  }
}

export function createComparisonCounter(registry: Registry): Counter<'result'> {
  return new Counter({
    name: 'quorate_state_comparisons_total',
    help: 'Comparisons of the states of the members that this node made as the leader, by result.',
    labelNames: ['result'],
    registers: [registry],
  });
}
