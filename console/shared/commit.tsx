import type { VNode } from 'preact';
import { WebLink } from '../ui/web-link.tsx';

const SHORT_SHA_LENGTH = 8;

interface CommitProps {
  readonly sha: string;
  readonly url?: string | null | undefined;
  /** Whether the files differ from those of the commit, or the commit was not pushed. */
  readonly hasLocalChanges?: boolean | undefined;
}

export function Commit({ sha, url = null, hasLocalChanges = false }: CommitProps): VNode {
  return (
    <>
      <WebLink url={url}>
        <code title={sha}>{sha.slice(0, SHORT_SHA_LENGTH)}</code>
      </WebLink>
      {hasLocalChanges && (
        <>
          {' '}
          <span class="tag">local changes</span>
        </>
      )}
    </>
  );
}

/** Shows the name of an author who is given as `NAME <EMAIL>`. */
export function Author({ author }: { readonly author: string }): VNode {
  const [name = ''] = author.split(' <');
  return <span title={author}>{name || author}</span>;
}
