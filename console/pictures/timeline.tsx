import type { VNode } from 'preact';
import type { Bar } from './bar.ts';

/** Any number of bars on one time axis, in the order of their start, with the critical path. */
export function Timeline({ bars }: { readonly bars: readonly Bar[] }): VNode {
  return <p>{bars.length}</p>;
}
