import type { ComponentChildren, VNode } from 'preact';
import type { Query } from '../api/use-query.ts';

/** What went wrong, and what to do next. */
export function Problem({ error }: { readonly error: unknown }): VNode {
  return (
    <div class="notice bad" role="alert">
      <p>{error instanceof Error ? error.message : String(error)}</p>
    </div>
  );
}

interface LoadedProps<Value> {
  readonly query: Query<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** Shows the value of a query once it is there. */
export function Loaded<Value>({ query: { value, error }, children }: LoadedProps<Value>): VNode {
  return (
    <>
      {error !== null && <Problem error={error} />}
      {value !== undefined && children(value)}
      {value === undefined && error === null && (
        <p class="loading" aria-busy="true">
          Loading…
        </p>
      )}
    </>
  );
}
