import { allows, allowsIn } from '../../../../src/access/grants.ts';
import type { Endpoint, StateMoment } from '../../../../src/api/endpoints/endpoint.ts';
import { CORE_ENDPOINTS } from '../../../../src/api/endpoints/table.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { type ProjectView, withInputs } from '../../../../src/api/views/project-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import { levelHas } from '../../../../src/base/features.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { newId } from '../../../platform/new-id.ts';
import type { CoreServices } from '../../service/core.ts';
import { idempotencyOf } from '../requests/idempotency-key.ts';
import { type RouteAnswer, json, type HttpRoute } from '../requests/route.ts';

/** Serves an endpoint whose definition says which command it proposes, or what it answers from the state. */
export function stateRoute(core: Pick<CoreServices, 'state' | 'sealer'>, endpoint: Endpoint): HttpRoute {
  return {
    ...endpoint,
    async handle({ identity, headers, params, query, body }) {
      const { scope } = endpoint;
      const sees = (project: string): boolean =>
        scope === 'public' || scope === 'anyToken' || allowsIn(identity, scope, project);
      const caller = { sees, isAdmin: allows(identity.scopes, 'admin'), rights: identity, now: Date.now() };
      const input = { params, query, body };
      if (endpoint.command === undefined) {
        const { consistency = 'linearizable' } = (query ?? {}) as { readonly consistency?: Consistency };
        return json(
          await core.state.read(consistency, (state, moment) =>
            endpoint.answer?.(state, input, { ...moment, ...caller }),
          ),
        );
      }
      const level = await core.state.read('stale', levelOf);
      const command = endpoint.command(input, {
        clusterHas: (feature) => levelHas(level, feature),
        newId,
        idempotencyOf: (request) => idempotencyOf(headers, request),
        seal: (secret, value) => core.sealer.seal(secret, value),
      });
      return await core.state.propose(identity, command, (state, moment) =>
        commandAnswer(endpoint, input, state, { ...moment, ...caller }),
      );
    },
  };
}

/** Adds the size of the inputs to what the endpoints of projects answer from the state, which does not know it. */
export function projectRoutes(core: Pick<CoreServices, 'state' | 'sealer' | 'storage'>): readonly HttpRoute[] {
  const endpoints = CORE_ENDPOINTS.filter(
    ({ path, answer }) => path.startsWith('/v1/projects') && answer !== undefined,
  );
  return endpoints.map((endpoint): HttpRoute => {
    const route = stateRoute(core, endpoint);
    return {
      ...route,
      async handle(input) {
        const answer = await route.handle(input);
        if (answer.kind !== 'json') return answer;
        const body = answer.body as ProjectView | Page<ProjectView>;
        const views = 'items' in body ? body.items : [body];
        const { consistency = 'linearizable' } = (input.query ?? {}) as { readonly consistency?: Consistency };
        const inputs = await core.storage.inputsOf(
          views.map(({ name }) => name),
          consistency,
        );
        const items = views.map((view, at) => withInputs(view, inputs[at] ?? 0));
        return { ...answer, body: 'items' in body ? { ...body, items } : items[0] };
      },
    };
  });
}

function commandAnswer(
  endpoint: Endpoint,
  input: Parameters<NonNullable<Endpoint['answer']>>[1],
  state: ClusterState,
  moment: StateMoment,
): RouteAnswer {
  if (endpoint.answer === undefined) return { kind: 'empty', status: 204 };
  const body = endpoint.answer(state, input, moment);
  const isNew = 201 in endpoint.responses && moment.result.existed !== true;
  const headers = endpoint.location === undefined ? {} : { headers: { location: endpoint.location(body) } };
  return { kind: 'json', status: isNew ? 201 : 200, body, ...headers };
}
