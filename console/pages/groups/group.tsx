import type { VNode } from 'preact';

export function GroupPage(): VNode {
  return <p />;
}
