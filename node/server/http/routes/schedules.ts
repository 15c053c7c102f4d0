import {
  createSchedule,
  DEFAULT_SETTINGS,
  getSchedule,
  listSchedules,
  setSchedule,
  toSettings,
  triggerSchedule,
} from '../../../../src/api/endpoints/schedules.ts';
import type { Core } from '../../service/core.ts';
import { idempotencyOf } from '../requests/idempotency-key.ts';
import { projectFilter } from './project-filter.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function scheduleRoutes(core: Core): readonly Route[] {
  return [
    handle(createSchedule, async ({ body: { name, cron, spec, ...rest }, identity }) => {
      const settings = { ...DEFAULT_SETTINGS, ...toSettings(rest), cron, spec };
      const { schedule, existed } = await core.schedules.create(identity, name, settings);
      const location = `/v1/schedules/${encodeURIComponent(name)}`;
      return { kind: 'json', status: existed ? 200 : 201, body: schedule, headers: { location } };
    }),
    handle(listSchedules, async ({ query: { limit, cursor = null, consistency }, identity }) => {
      return json(await core.schedules.list({ limit, cursor, ...projectFilter(identity, 'jobs:read') }, consistency));
    }),
    handle(getSchedule, async ({ params, query }) => json(await core.schedules.get(params.name, query.consistency))),
    handle(setSchedule, async ({ params, body, identity }) =>
      json(await core.schedules.set(identity, params.name, toSettings(body))),
    ),
    handle(triggerSchedule, async ({ params, identity, headers }) => {
      const idempotency = idempotencyOf(headers, { trigger: params.name });
      return json(await core.schedules.trigger(identity, params.name, idempotency));
    }),
  ];
}
