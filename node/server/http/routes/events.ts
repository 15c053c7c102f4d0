import type { z } from 'zod';
import { shareHolder, type Identity } from '../../../../src/access/auth.ts';
import { allows, allowsSomewhere, type Scope } from '../../../../src/access/grants.ts';
import { followEvents } from '../../../../src/api/endpoints/events.ts';
import type { EventFilter } from '../../../../src/api/event-filter.ts';
import type { LayerEventRules } from '../../../../src/api/layer.ts';
import {
  DEFAULT_EVENT_KINDS,
  type EventKind,
  type FeedItem,
  type LayerEventKind,
} from '../../../../src/api/views/event-view.ts';
import { type EventPosition, formatPosition, parsePosition } from '../../../../src/api/views/to-event-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { RequestObject } from '../../service/access/job-token-access.ts';
import { projectFilter } from '../../service/access/project-access.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, type HttpRoute } from '../requests/route.ts';
import { encodeBatches, lastEventId, serverSentEvents } from './event-stream.ts';

/** The events of jobs, groups and layers belong to projects, and need this scope in them. */
const IN_PROJECT: Scope = 'jobs:read';

/** The other kinds belong to no project, and need their scope in the whole cluster. */
const IN_CLUSTER: Readonly<Partial<Record<EventKind, Scope>>> = {
  queue: 'jobs:read',
  runner: 'runners:read',
  pool: 'runners:read',
  machine: 'runners:read',
  member: 'cluster:read',
} satisfies Record<Exclude<EventKind, 'job' | 'group' | LayerEventKind>, Scope>;

type Query = z.output<NonNullable<typeof followEvents.query>>;
type Follow = (after: EventPosition | null) => AsyncGenerator<readonly FeedItem[], void>;

export function eventRoutes(core: CoreServices, followers: SharedLimit, layers: LayerEventRules): readonly HttpRoute[] {
  return [
    handle(followEvents, async ({ query, identity, headers, requestId, signal }) => {
      // Events contain no specs, so a job with access to its project may follow all of that project.
      const seesProject = identity.access?.state === 'granted' && !identity.isWithinReusableJob;
      if (!seesProject) await core.jobTokenAccess.check(identity, ownPart(query));
      const after = lastEventId(headers, parsePosition) ?? query.after ?? null;
      const filter = filterOf(query, await core.jobTokenAccess.identityFor(identity, ownPart(query)));
      const ended = signal();
      followers.acquireUntil(shareHolder(identity), ended);
      const isForeign = after !== null && (await isAheadOfCluster(core, after));
      const follow: Follow = (from) => core.events.follow(from, filter, ended, layers);
      const items = isForeign ? followAfterGap(core, after, follow) : follow(after);
      return serverSentEvents(encodeBatches(items, encode, ended), requestId);
    }),
  ];
}

/**
 * Returns whether a position is ahead of the whole cluster, and so is from another cluster or from before a restore. A
 * position from a faster member is only ahead of this member.
 */
async function isAheadOfCluster(core: CoreServices, { index }: EventPosition): Promise<boolean> {
  const isAhead = (): boolean => index > core.appliedIndex();
  return isAhead() && (await core.state.read('linearizable', isAhead));
}

async function* followAfterGap(
  core: CoreServices,
  after: EventPosition,
  follow: Follow,
): AsyncGenerator<readonly FeedItem[], void> {
  const now = { index: core.appliedIndex(), ordinal: Infinity };
  yield [{ kind: 'gap', gap: { after: formatPosition(after), resumed: formatPosition(now) } }];
  yield* follow(now);
}

function encode(item: FeedItem): string {
  switch (item.kind) {
    case 'event':
      return `id: ${item.event.id}\nevent: event\ndata: ${JSON.stringify(item.event)}\n\n`;
    case 'gap':
      return `id: ${item.gap.resumed}\nevent: gap\ndata: ${JSON.stringify(item.gap)}\n\n`;
    case 'alive':
      return `id: ${item.id}\nevent: alive\ndata: {}\n\n`;
  }
}

/** Returns the part of the filter that limits the events to what one job may own. */
function ownPart({ job, parent, group }: Query): RequestObject | null {
  const id = job ?? parent;
  if (id !== undefined) return { kind: 'job', id };
  return group === undefined ? null : { kind: 'jobsOfGroup', id: group };
}

function mayFollow(identity: Identity, kind: EventKind): boolean {
  const scope = IN_CLUSTER[kind];
  return scope === undefined ? allowsSomewhere(identity, IN_PROJECT) : allows(identity.scopes, scope);
}

/** @throws Rejection `forbidden` when the query names a kind that the token may not read */
function filterOf(
  { kind: kinds, state, label: labels, after: _after, ...given }: Query,
  identity: Identity,
): EventFilter {
  const refused = kinds?.find((kind) => !mayFollow(identity, kind));
  if (refused !== undefined) {
    const scope = IN_CLUSTER[refused] ?? IN_PROJECT;
    throw new Rejection('forbidden', `events of the kind ${refused} need the scope ${scope}`, { field: 'kind' });
  }
  const byDefault: readonly EventKind[] = given.testRun === undefined ? DEFAULT_EVENT_KINDS : ['testRun'];
  return {
    ...given,
    kinds: new Set(kinds ?? byDefault.filter((kind) => mayFollow(identity, kind))),
    states: state && new Set(state),
    ...projectFilter(identity, IN_PROJECT),
    labels,
  };
}
