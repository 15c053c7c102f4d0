import { setImmediate as nextTurn } from 'node:timers/promises';
import { allowsIn, type Sees } from '../../../../src/access/grants.ts';
import { firstPage } from '../../../../src/api/endpoints/first-page.ts';
import { groupListing, listGroups } from '../../../../src/api/endpoints/groups.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { toGroupView } from '../../../../src/api/views/group-view.ts';
import { type ListedRecord, newestRecords } from '../../../../src/state/member.ts';
import type { ClusterState, RecordListing } from '../../../../src/state/index.ts';
import type { StateAccess } from '../../replica/state-access.ts';
import { handle, json, type HttpRoute, type RouteInput } from '../requests/route.ts';

/** The number of records that are examined before other work has its turn, because this thread also runs consensus. */
export const RECORDS_PER_TURN = 2000;

interface PageQuery {
  readonly limit: number;
  readonly consistency: Consistency;
}

type StateReader = Pick<StateAccess, 'read'>;

/** Returns the route that lists groups. Like the lists of the layers, that list is in memory and grows with history. */
export function historyListRoutes({ state }: { readonly state: StateReader }): readonly HttpRoute[] {
  return [
    handle(listGroups, async (request) => {
      const groups = await findRecords(state, request, groupListing);
      return json(firstPage(groups.values(), request.query.limit, toGroupView, ({ id }) => id));
    }),
  ];
}

/**
 * Returns the records of a page, and the next record if there is one. Released clients assume that a short page of
 * these lists is the last one, so a long search cannot end early with a cursor. It pauses instead, and continues in
 * whatever the state is by then.
 */
export async function findRecords<Value extends ListedRecord, Query extends PageQuery>(
  state: StateReader,
  request: Pick<RouteInput<unknown, Query, unknown>, 'query' | 'identity' | 'signal'>,
  listingOf: (state: ClusterState, query: NoInfer<Query>, sees: Sees) => RecordListing<Value>,
): Promise<readonly Value[]> {
  const { query, identity } = request;
  const sees: Sees = (project) => allowsIn(identity, 'jobs:read', project);
  const found = new Map<string, Value>();
  /** Returns the record after which the search must continue, or null if it is complete. */
  const searchAfter = (after: Value | null, consistency: Consistency): Promise<Value | null> =>
    state.read(consistency, (now) => {
      let examined = 0;
      for (const { record, isMatch } of newestRecords(listingOf(now, query, sees), after)) {
        // A build that reports its start during a pause moves in the order and may be seen twice, so deduplicate.
        if (isMatch && !found.has(keyOf(record))) found.set(keyOf(record), record);
        if (found.size > query.limit) break;
        examined += 1;
        if (examined === RECORDS_PER_TURN) return record;
      }
      return null;
    });
  let last = await searchAfter(null, query.consistency);
  while (last !== null) {
    await nextTurn();
    request.signal().throwIfAborted();
    // The state only advances, so the first read has established the consistency for all others.
    last = await searchAfter(last, 'stale');
  }
  return [...found.values()];
}

/**
 * Returns a unique key for a record. It includes the project, because builds of different projects can have the same
 * id.
 */
function keyOf({ project, id }: ListedRecord): string {
  return `${id} ${project}`;
}
