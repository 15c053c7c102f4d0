import type { VNode } from 'preact';

/** @param filter the query of `GET /v1/jobs` */
export function JobsTimeline({ filter }: { readonly filter: Readonly<Record<string, unknown>> }): VNode {
  return <p>{Object.keys(filter).length}</p>;
}
