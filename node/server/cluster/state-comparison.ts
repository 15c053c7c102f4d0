import type { Configuration, Index } from '../../../raft/index.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { VERSION } from '../../platform/version.ts';
import type { Member } from '../member/member.ts';
import { dispatch, type ReportedDigest } from '../p2p/dispatch-messages.ts';
import type { WrongState } from '../recovery/wrong-state.ts';
import type { StateDigest } from '../storage/ports.ts';
import { quorumMargin } from './quorum-margin.ts';

const REQUEST_MS = 2_000;

export type TableDigests = StateDigest['tables'];

/**
 * The result of comparing the members' states. `minority`: a majority of the voters agrees, and `members` differ from
 * it. `undecided`: no majority agrees.
 */
export type DigestComparison =
  | { readonly kind: 'equal' }
  | { readonly kind: 'minority'; readonly members: readonly NodeId[]; readonly majority: TableDigests }
  | {
      readonly kind: 'undecided';
      readonly tables: readonly string[];
      /** The members, grouped by equal states. */
      readonly groups: readonly (readonly NodeId[])[];
    };

/** Both sides of a state comparison: the digests of this member, and the leader's requests for those of others. */
export class StateComparison {
  readonly #member: Member;
  readonly #onWrong: (wrong: WrongState) => void;

  /** @param onWrong called when the state of this node differs from that of the majority */
  constructor(member: Member, onWrong: (wrong: WrongState) => void) {
    this.#member = member;
    this.#onWrong = onWrong;
  }

  digestHere(index: Index): ReportedDigest {
    const { applier, digests } = this.#member.replica;
    const digest = applier.applied < index ? 'computing' : digests.at(index);
    return { version: VERSION, digest: typeof digest === 'string' ? digest : digest.tables };
  }

  /**
   * Handles the leader's report that the majority has these digests at `index`, and calls `onWrong` if this node's
   * differ.
   */
  reportHere(index: Index, majority: TableDigests): void {
    const { digest } = this.digestHere(index);
    if (typeof digest === 'string') return;
    const tables = differingTables(digest, majority);
    if (tables.length > 0) this.#onWrong({ index, tables });
  }

  /**
   * Asks a member or this node for the digest of its state at `index`. Returns `none` also if the digest cannot be
   * compared: the member is unreachable, or has another version, which may store a record in another way.
   */
  async ask(member: NodeId, index: Index): Promise<TableDigests | 'computing' | 'none'> {
    const { self, network, logger } = this.#member;
    if (member === self) return this.digestHere(index).digest;
    if (!network.connected().includes(member)) return 'none';
    try {
      const { version, digest } = await dispatch(network, member, { kind: 'getStateDigest', index }, REQUEST_MS);
      return version === VERSION ? digest : 'none';
    } catch (error) {
      logger.debug({ member, err: error }, 'a member did not return the digest of its state');
      return 'none';
    }
  }

  /** Reports to a member or to this node that its state differs from that of the majority. */
  async report(member: NodeId, index: Index, majority: TableDigests): Promise<void> {
    const { self, network, logger } = this.#member;
    if (member === self) return this.reportHere(index, majority);
    try {
      await dispatch(network, member, { kind: 'reportWrongState', index, majority }, REQUEST_MS);
    } catch (error) {
      logger.warn(
        { member, err: error },
        'could not notify a member that its state differs; it will be compared again',
      );
    }
  }
}

/**
 * Groups the members by their digests, and finds those that differ from the majority.
 * @param digests the digests of the members that have one; other members are not judged
 */
export function compareDigests(
  configuration: Configuration,
  digests: ReadonlyMap<NodeId, TableDigests>,
): DigestComparison {
  const groups: { readonly tables: TableDigests; readonly members: NodeId[] }[] = [];
  for (const [member, tables] of digests) {
    const same = groups.find((group) => differingTables(group.tables, tables).length === 0);
    if (same === undefined) groups.push({ tables, members: [member] });
    else same.members.push(member);
  }
  const [first, ...others] = groups;
  if (first === undefined || others.length === 0) return { kind: 'equal' };
  const majority = groups.find(({ members }) => quorumMargin(configuration, (voter) => members.includes(voter)) >= 0);
  if (majority !== undefined) {
    const members = groups.filter((group) => group !== majority).flatMap((group) => group.members);
    return { kind: 'minority', members, majority: majority.tables };
  }
  const tables = new Set(others.flatMap((other) => differingTables(first.tables, other.tables)));
  return { kind: 'undecided', tables: [...tables].toSorted(), groups: groups.map(({ members }) => members) };
}

/** Returns the sorted names of the tables whose records differ. */
function differingTables(one: TableDigests, other: TableDigests): readonly string[] {
  const names = new Set([...Object.keys(one), ...Object.keys(other)]);
  return [...names].filter((name) => one[name] !== other[name]).toSorted();
}
