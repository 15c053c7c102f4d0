import type { Identity } from '../../../../src/access/auth.ts';
import { isVisibleTo, type Scope } from '../../../../src/access/grants.ts';
import {
  createSchedule,
  DEFAULT_SCHEDULE_SETTINGS,
  deleteSchedule,
  getSchedule,
  listSchedules,
  setSchedule,
  toSettings,
  triggerSchedule,
} from '../../../../src/api/endpoints/schedules.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { defaultProject } from '../../../../src/projects/project-names.ts';
import { nameOfSchedule, type Schedule } from '../../../../src/schedules/schedule.ts';
import { findNamed } from '../../../../src/state/index.ts';
import type { FullName } from '../../../../src/state/member.ts';
import { projectFilter } from '../../service/access/project-access.ts';
import type { CoreServices } from '../../service/core.ts';
import { idempotencyOf } from '../requests/idempotency-key.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';

interface NamingRequest {
  readonly params: { readonly name: string };
  readonly query: { readonly project?: string | undefined; readonly consistency?: Consistency };
  readonly identity: Identity;
}

export function scheduleRoutes(core: CoreServices): readonly HttpRoute[] {
  /** @throws Rejection `unknownSchedule`, and as `findNamed` */
  async function find(
    { params: { name }, query: { project, consistency = 'linearizable' }, identity }: NamingRequest,
    scope: Scope,
  ): Promise<FullName> {
    const found = await core.state.read(consistency, ({ schedules }) =>
      findNamed(schedules, { name, project }, identity, scope, (several) => ownScheduleIfOldest(several, identity)),
    );
    if (found === null) throw new Rejection('unknownSchedule', `there is no schedule ${name}`);
    return nameOfSchedule(found);
  }

  /** Returns the URL of a schedule, which names the project only if the name alone may be ambiguous for the caller. */
  async function locationOf({ name, project }: FullName, identity: Identity): Promise<string> {
    const named = await core.state.read('stale', ({ schedules }) => schedules.named(name).map(nameOfSchedule));
    const isShared = named.some((other) => other.project !== project && isVisibleTo(identity, other.project));
    return `/v1/schedules/${encodeURIComponent(name)}${isShared ? `?project=${encodeURIComponent(project)}` : ''}`;
  }

  return [
    handle(createSchedule, async ({ body: { name, cron, spec, ...rest }, identity }) => {
      const settings = { ...DEFAULT_SCHEDULE_SETTINGS, ...toSettings(rest), cron, spec };
      const { schedule, existed } = await core.schedules.create(identity, name, settings);
      const location = await locationOf(schedule, identity);
      return { kind: 'json', status: existed ? 200 : 201, body: schedule, headers: { location } };
    }),
    handle(listSchedules, async ({ query: { limit, cursor = null, project, consistency }, identity }) => {
      const query = { limit, cursor, project, ...projectFilter(identity, 'jobs:read') };
      return json(await core.schedules.list(query, consistency));
    }),
    handle(getSchedule, async (request) => json(core.schedules.get(await find(request, 'jobs:read')))),
    handle(setSchedule, async (request) => {
      const { body, query, identity } = request;
      const name = await find(request, 'jobs:write');
      // If the new spec names no project, the schedule stays in its project, provided that the query or the token names
      // one. Otherwise the schedule moves to `default`.
      const stays = query.project !== undefined || defaultProject(identity) !== DEFAULT_NAME;
      const spec = stays && body.spec && { spec: { project: name.project, ...body.spec } };
      return json(await core.schedules.set(identity, name, toSettings({ ...body, ...spec }), query.ifIndex));
    }),
    handle(deleteSchedule, async (request) => {
      await core.schedules.delete(request.identity, await find(request, 'jobs:write'));
      return { kind: 'empty', status: 204 };
    }),
    handle(triggerSchedule, async (request) => {
      const { params, query, identity, headers } = request;
      const idempotency = idempotencyOf(headers, { trigger: params.name, project: query.project });
      return json(await core.schedules.trigger(identity, await find(request, 'jobs:write'), idempotency));
    }),
  ];
}

/**
 * Chooses among schedules of the same name: returns the oldest, if it is the only one that belongs to the caller. So
 * creating a schedule with a name that is already in use never redirects an existing call to the new schedule.
 */
function ownScheduleIfOldest(schedules: readonly Schedule[], identity: Identity): Schedule | undefined {
  const isOwn = (schedule: Schedule): boolean =>
    schedule.owner.id === identity.principal.id || nameOfSchedule(schedule).project === defaultProject(identity);
  const own = schedules.find(isOwn);
  const isFirst = (first: Schedule): boolean =>
    schedules.every((other) => other === first || (!isOwn(other) && other.createdAt > first.createdAt));
  return own !== undefined && isFirst(own) ? own : undefined;
}
