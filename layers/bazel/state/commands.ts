import {
  type ChecksOf,
  isCount,
  isId,
  isInteger,
  isName,
  isTime,
  listOf,
  partialShape,
  shape,
  where,
} from '../../../src/base/checks.ts';
import { INVOCATION_ID } from '../../../src/base/ids.ts';
import { refuse } from '../../../src/base/refusal.ts';
import {
  EVENT_BLOBS_MAX,
  type EventBlob,
  type Invocation,
  type InvocationFacts,
  type StoredBuildEvents,
  NO_EVENTS,
} from '../rules/invocation.ts';
import { defineLogCommand, DONE, permitWithAccess } from '../../../src/state/layer.ts';
import { type ChangeSet, type ClusterState, limitOf, nameAtLevel } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { BazelTables, compareEvictionOrder } from './tables.ts';

const isEventBlob = shape({ blob: isName, bytes: isCount } satisfies ChecksOf<EventBlob>);
const isFacts = partialShape({
  command: isName,
  user: isName,
  tool: isName,
  startedAt: isTime,
  finishedAt: isTime,
  exitCode: isInteger,
  actions: isCount,
  cacheHits: isCount,
} satisfies ChecksOf<InvocationFacts>);

/** Records the events that a build tool reported after number `after` up to `events.last`, and the facts in them. */
export const noteInvocation = defineLogCommand({
  kind: 'noteInvocation',
  fields: {
    id: where(isId, (id) => INVOCATION_ID.test(id)),
    project: isName,
    after: isCount,
    events: shape({ last: isCount, packs: listOf(EVENT_BLOBS_MAX, isEventBlob) } satisfies ChecksOf<
      Omit<StoredBuildEvents, 'lost'>
    >),
    facts: isFacts,
  },
  scope: 'jobs:write',
  system: 'mayNot',
  permitJob: permitWithAccess,
  projectsOf: (state, command) => [command.project, continuedInvocation(state, command)?.project ?? command.project],
  // A build that has begun may report its further events, which add no record.
  addsHistory: ({ after }) => after === 0,
  /**
   * Adds the events to the invocation. Two nodes may receive the events of one invocation at once, from a client that
   * has reconnected. The node whose events do not continue the known ones is refused, and reads the record again.
   */
  apply(changes, { id, project, after, events, facts }, { id: owner }) {
    const { state, now } = changes;
    const known = continuedInvocation(state, { id, project });
    if (known !== undefined && known.owner !== owner) {
      return refuse('forbidden', 'this invocation was reported by another principal');
    }
    const { last } = known?.events ?? NO_EVENTS;
    if (last !== after)
      return refuse('conflict', `the next events of this invocation must follow event ${last}, not ${after}`);
    if (known === undefined) makeRoom(changes);
    const filtered = clusterHas(state, 'filteredBuildEvents') && { filtered: true as const };
    const first = known ?? { id, project, owner, createdAt: now.at, ...filtered };
    const invocation = { ...first, ...facts, events, changedAt: now.at };
    const { invocations } = state.of(BazelTables);
    changes.put(invocations, invocations.keyOf(state, invocation), invocation);
    return DONE;
  },
});

/** Returns the invocation to which events with this id and project are added, or undefined if they begin a new one. */
export function continuedInvocation(
  state: ClusterState,
  { id, project }: Pick<Invocation, 'id' | 'project'>,
): Invocation | undefined {
  return state.of(BazelTables).invocations.find(nameAtLevel(state, { name: id, project }));
}

/** Removes the least recently updated invocation of the project that has the most, if the table is at its limit. */
function makeRoom(changes: ChangeSet): void {
  const { holdings } = changes.state;
  const { invocations } = changes.state.of(BazelTables);
  if (invocations.size < limitOf(changes.state, 'invocations')) return;
  const { leaving } = invocations.by;
  const holders = clusterHas(changes.state, 'sharedLimits')
    ? holdings.invocations.surplus(invocations.size - 1).holders()
    : leaving.terms().toArray();
  const [oldest] = holders.flatMap((holder) => leaving.of(holder).from().next().value ?? []).sort(compareEvictionOrder);
  if (oldest !== undefined) changes.put(invocations, invocations.keyOf(changes.state, oldest), null);
}
