import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { InputWaits } from '../../worker/index.ts';
import type { Member } from '../member/member.ts';
import { dispatch, type MemberPosition, type MemberReport } from '../p2p/dispatch-messages.ts';

const REPORT_MS = 2_000;
const POSITION_MS = 1_000;
const ATTEMPT_MS = 1_000;
/** The timeout of a request to hand over blobs. It is longer than a member needs to report how many blobs remain. */
const HAND_OVER_MS = 30_000;

/** Queries the leader and other members for information that is not in the replicated state. */
export class MemberInquiry {
  readonly #member: Member;
  /** Returns the report of this node while it is the leader, and otherwise null. */
  readonly #reportHere: () => MemberReport | null;
  readonly #waits: Pick<InputWaits, 'reasonOf'>;

  constructor(member: Member, reportHere: () => MemberReport | null, waits: Pick<InputWaits, 'reasonOf'>) {
    this.#member = member;
    this.#reportHere = reportHere;
    this.#waits = waits;
  }

  /**
   * Returns the leader's report on the members.
   * @throws Fault `noLeader`, `notLeader`, `peerUnreachable`, `timedOut`
   */
  async report(): Promise<MemberReport> {
    const { self, replica, network } = this.#member;
    const { leader } = replica;
    if (leader === null) throw new Fault('noLeader', 'no leader is known at this node');
    const report =
      leader === self ? this.#reportHere() : await dispatch(network, leader, { kind: 'reportMembers' }, REPORT_MS);
    if (report === null) throw new Fault('notLeader', 'the leader was just elected; try again');
    return report;
  }

  /**
   * Asks a member to copy its blobs to other members for a limited time.
   * @returns the number of blobs that are left; 0 if the member is of an older version, null if it is unreachable
   */
  async handOver(id: NodeId): Promise<number | null> {
    const { network } = this.#member;
    if (!network.connected().includes(id)) return null;
    try {
      return (await dispatch(network, id, { kind: 'handOverBlobs' }, HAND_OVER_MS)).left;
    } catch (error) {
      if (error instanceof Rejection && error.code === 'invalidRequest') return 0;
      throw error;
    }
  }

  /** Returns why an attempt cannot start, or null if there is no reason or its member does not report one. */
  async attemptWait(runner: NodeId, attempt: AttemptKey): Promise<string | null> {
    const { self, network } = this.#member;
    if (runner === self) return this.#waits.reasonOf(attempt);
    if (!network.connected().includes(runner)) return null;
    // Errors count as no reason, because members of earlier versions answer `invalidRequest`.
    const answer = await dispatch(network, runner, { kind: 'getAttemptWait', ...attempt }, ATTEMPT_MS).catch(
      () => null,
    );
    return answer?.reason ?? null;
  }

  /** Returns the log positions of the members. Members that do not answer soon are left out. */
  async positions(of: readonly NodeId[]): Promise<ReadonlyMap<NodeId, MemberPosition>> {
    const { network } = this.#member;
    const connected = new Set(network.connected());
    const asked = of.filter((id) => connected.has(id));
    const positions = new Map<NodeId, MemberPosition>();
    const ask = async (id: NodeId): Promise<void> => {
      const { date, ...position } = await dispatch(network, id, { kind: 'tellPosition' }, POSITION_MS);
      positions.set(id, { ...position, clock: date === undefined ? null : date - performance.now() });
    };
    await Promise.allSettled(asked.map(ask));
    return positions;
  }
}
