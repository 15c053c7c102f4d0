import type { z } from 'zod';
import { shareHolder, type Identity } from '../../../../src/access/auth.ts';
import { allows, allowsSomewhere, type Scope } from '../../../../src/access/grants.ts';
import { followEvents } from '../../../../src/api/endpoints/events.ts';
import type { EventFilter } from '../../../../src/api/event-filter.ts';
import { DEFAULT_EVENT_KINDS, type EventKind, type FeedItem } from '../../../../src/api/views/event-view.ts';
import { type EventPosition, formatPosition, parsePosition } from '../../../../src/api/views/to-event-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { Named } from '../../service/access/job-token-access.ts';
import { projectFilter } from '../../service/access/project-access.ts';
import type { Core } from '../../service/core.ts';
import { handle, type Route } from '../requests/route.ts';
import { encodeBatches, lastEventId, serverSentEvents } from './event-stream.ts';

const NEEDED: Readonly<Record<EventKind, Scope>> = {
  job: 'jobs:read',
  group: 'jobs:read',
  testRun: 'jobs:read',
  pipeline: 'jobs:read',
  queue: 'jobs:read',
  runner: 'runners:read',
  pool: 'runners:read',
  machine: 'runners:read',
  member: 'cluster:read',
};

type Query = z.output<NonNullable<typeof followEvents.query>>;

export function eventRoutes(core: Core, followers: SharedLimit): readonly Route[] {
  return [
    handle(followEvents, async ({ query, identity, headers, requestId, signal }) => {
      // Events contain no specs, so a job with access to its project may follow all of that project.
      if (identity.access?.state !== 'granted') await core.jobTokenAccess.check(identity, ownPart(query));
      const after = lastEventId(headers, parsePosition) ?? query.after ?? null;
      const filter = filterOf(query, await core.jobTokenAccess.identityFor(identity, ownPart(query)));
      const ended = signal();
      followers.takeUntil(shareHolder(identity), ended);
      const isForeign = after !== null && (await isAheadOfCluster(core, after));
      const items = isForeign ? followAfterGap(core, after, filter, ended) : core.events.follow(after, filter, ended);
      return serverSentEvents(encodeBatches(items, encode, ended), requestId);
    }),
  ];
}

/** Such a position is from another cluster, or from before a restore. One from a faster member is only ahead of this one. */
async function isAheadOfCluster(core: Core, { index }: EventPosition): Promise<boolean> {
  const isAhead = (): boolean => index > core.appliedIndex();
  return isAhead() && (await core.state.read('linearizable', isAhead));
}

async function* followAfterGap(
  core: Core,
  after: EventPosition,
  filter: EventFilter,
  signal: AbortSignal,
): AsyncGenerator<readonly FeedItem[], void> {
  const now = { index: core.appliedIndex(), ordinal: Infinity };
  yield [{ kind: 'gap', gap: { after: formatPosition(after), resumed: formatPosition(now) } }];
  yield* core.events.follow(now, filter, signal);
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

/** The part of the filter that limits the events to what one job may own. */
function ownPart({ job, parent, group }: Query): Named | null {
  const id = job ?? parent;
  if (id !== undefined) return { kind: 'job', id };
  return group === undefined ? null : { kind: 'jobsOfGroup', id: group };
}

/** Queues, runners, pools and members belong to no project. */
function mayFollow(identity: Identity, kind: EventKind): boolean {
  const isInProject = kind === 'job' || kind === 'group' || kind === 'pipeline' || kind === 'testRun';
  return isInProject ? allowsSomewhere(identity, NEEDED[kind]) : allows(identity.scopes, NEEDED[kind]);
}

/** @throws Rejection `forbidden` when the query names a kind that the token may not read */
function filterOf(
  { kind: kinds, state, label: labels, after: _after, ...given }: Query,
  identity: Identity,
): EventFilter {
  const refused = kinds?.find((kind) => !mayFollow(identity, kind));
  if (refused !== undefined) {
    throw new Rejection('forbidden', `events of the kind ${refused} need the scope ${NEEDED[refused]}`, {
      field: 'kind',
    });
  }
  const byDefault: readonly EventKind[] = given.testRun === undefined ? DEFAULT_EVENT_KINDS : ['testRun'];
  return {
    ...given,
    kinds: new Set(kinds ?? byDefault.filter((kind) => mayFollow(identity, kind))),
    states: state && new Set(state),
    ...projectFilter(identity, 'jobs:read'),
    labels,
  };
}
