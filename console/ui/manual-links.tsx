import type { VNode } from 'preact';
import { manualPath } from '../routing/manual-path.ts';

/** How messages name a page of the manual. The groups are its path and the anchor. */
const MENTION = /\bdocs\/([\w/-]+)\.md(?:#([\w-]+))?/g;

/** Shows a message of the cluster, in which each page of the manual is a link. */
export function WithManualLinks({ text }: { readonly text: string }): VNode {
  const parts: (string | VNode)[] = [];
  let end = 0;
  for (const { 0: mention, 1: page, 2: anchor, index } of text.matchAll(MENTION)) {
    parts.push(text.slice(end, index), <a href={manualPath(page, anchor)}>{mention}</a>);
    end = index + mention.length;
  }
  return (
    <>
      {parts}
      {text.slice(end)}
    </>
  );
}
