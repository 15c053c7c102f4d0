import type { VNode } from 'preact';

/** What a job, group or pipeline has started. Each level is loaded when it is opened. */
export function JobTree({ id }: { readonly id: string }): VNode {
  return <p>{id}</p>;
}
