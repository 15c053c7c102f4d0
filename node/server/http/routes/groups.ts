import { submitToGroup, waitForGroup } from '../../../../src/api/endpoints/groups.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { GroupId } from '../../../../src/base/ids.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { Core } from '../../service/core.ts';
import { submitOne } from './jobs.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function groupRoutes(core: Core): readonly Route[] {
  return [
    handle(
      submitToGroup,
      async ({ params, body, ...request }) => await submitOne(core, inGroup(body, params.id), request),
    ),
    handle(waitForGroup, async ({ params, query, signal }) => {
      const abort = signal();
      const group = await core.groups.wait(params.id, query.timeout, abort).catch((error: unknown) => {
        abort.throwIfAborted();
        throw error;
      });
      return json(group);
    }),
  ];
}

/** @throws Rejection `invalidRequest` for a spec that names another group */
function inGroup(spec: JobSpec, group: GroupId): JobSpec {
  if (spec.group !== undefined && spec.group !== group) {
    throw new Rejection('invalidRequest', 'group: differs from the group in the path', { field: 'group' });
  }
  return { ...spec, group };
}
