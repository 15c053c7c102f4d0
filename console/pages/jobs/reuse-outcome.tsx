import type { VNode } from 'preact';
import type { ReuseView } from '../../../src/api/views/views.ts';
import { describeReuse } from '../../../src/api/wording/describe-reuse.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pathTo } from '../../routing/location.ts';

/** Says whether a job has reused a result, and if not, why it runs. The id of the other job becomes a link. */
export function ReuseOutcome({ reuse }: { readonly reuse: ReuseView }): VNode {
  const text = describeReuse(reuse);
  const { job } = reuse;
  if (job === undefined) return <>{text}</>;
  const at = text.indexOf(job);
  return (
    <span>
      {text.slice(0, at)}
      <a href={pathTo(['jobs', job])}>{shortId(job)}</a>
      {text.slice(at + job.length)}
    </span>
  );
}
