import { ENDPOINTS } from '../../../../src/api/endpoints/table.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { type ProjectView, withInputs } from '../../../../src/api/views/project-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import type { Core } from '../../service/core.ts';
import type { Route } from '../requests/route.ts';
import { stateRoute } from './state-route.ts';

/** Adds the size of the inputs to what the endpoints of projects answer from the state, which does not know it. */
export function projectRoutes(core: Pick<Core, 'state' | 'sealer' | 'storage'>): readonly Route[] {
  return ENDPOINTS.filter(({ path }) => path.startsWith('/v1/projects')).map((endpoint): Route => {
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
