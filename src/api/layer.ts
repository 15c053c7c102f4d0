import type { LayerEvents, ValuesOf } from '../state/index.ts';
import type { NamedEndpoint } from './endpoints/named-endpoints.ts';
import { CORE_ENDPOINTS } from './endpoints/table.ts';
import type { EventFilter } from './event-filter.ts';
import type { LayerEventKind } from './views/event-view.ts';

/** The part of a layer that belongs to the documented HTTP API. */
export interface ApiLayer {
  /** The layer must provide a handler for each endpoint that has neither a `command` nor an `answer`. */
  readonly endpoints: readonly NamedEndpoint[];
  readonly events?: LayerEventRules;
}

export type LayerEventRules = { readonly [Kind in LayerEventKind]?: EventRules<Kind> };

/** How `GET /v1/events` serves one kind of the changes that the tables of a layer report. */
export interface EventRules<Kind extends LayerEventKind> {
  /** Returns the changed object, or null if it was deleted. The event carries it in the field named after the kind. */
  view(change: ChangeOf<Kind>): object | null;
  /**
   * Returns whether the change passes the filter. The reader is only known to have `jobs:read` in some project, so this
   * must check the project of the object with `filter.sees`.
   */
  matches(change: ChangeOf<Kind>, filter: EventFilter): boolean;
}

type ChangeOf<Kind> = Extract<ValuesOf<LayerEvents>, { readonly kind: Kind }>;

/** The API that a member serves: that of the core, and then those of its layers. */
export type WholeApi = Required<ApiLayer>;

export function wholeApi(layers: readonly ApiLayer[]): WholeApi {
  return {
    endpoints: [...CORE_ENDPOINTS, ...layers.flatMap(({ endpoints }) => endpoints)],
    events: Object.assign({}, ...layers.map(({ events }) => events)),
  };
}
