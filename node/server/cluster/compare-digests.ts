import type { Configuration } from '../../../raft/types.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { StateDigest } from '../storage/ports.ts';
import { quorumMargin } from './quorum-margin.ts';

export type TableDigests = StateDigest['tables'];

/** `minority`: a majority of the voters agrees, and these members differ from it. `undecided`: no majority agrees. */
export type Comparison =
  | { readonly kind: 'equal' }
  | { readonly kind: 'minority'; readonly members: readonly NodeId[]; readonly majority: TableDigests }
  | {
      readonly kind: 'undecided';
      readonly tables: readonly string[];
      /** Members with equal states. */
      readonly groups: readonly (readonly NodeId[])[];
    };

/** @param digests of the members that have one; others are not judged */
export function compareDigests(configuration: Configuration, digests: ReadonlyMap<NodeId, TableDigests>): Comparison {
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

/** The names of the tables whose records differ, in order. */
export function differingTables(one: TableDigests, other: TableDigests): readonly string[] {
  const names = new Set([...Object.keys(one), ...Object.keys(other)]);
  return [...names].filter((name) => one[name] !== other[name]).toSorted();
}
