import type { VNode } from 'preact';
import { WebLink } from '../ui/web-link.tsx';

const SHORT_SHA_LENGTH = 8;

export function Commit({ sha, url = null }: { readonly sha: string; readonly url?: string | null | undefined }): VNode {
  return (
    <WebLink url={url}>
      <code title={sha}>{sha.slice(0, SHORT_SHA_LENGTH)}</code>
    </WebLink>
  );
}

/** Shows the name of an author who is given as `NAME <EMAIL>`. */
export function Author({ author }: { readonly author: string }): VNode {
  const [name = ''] = author.split(' <');
  return <span title={author}>{name || author}</span>;
}
