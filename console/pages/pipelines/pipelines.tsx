import type { VNode } from 'preact';

export function PipelinesPage(): VNode {
  return <p />;
}
