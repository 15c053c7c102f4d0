import type { VNode } from 'preact';

export function PipelinePage(): VNode {
  return <p />;
}
