import type { VNode } from 'preact';

export function GroupsPage(): VNode {
  return <p />;
}
