import type { VNode } from 'preact';
import type { JobView } from '../../src/api/views/job-view.ts';

/** A shell in a running job. Needs the scope `jobs:exec`. */
export function Terminal({ job }: { readonly job: JobView }): VNode {
  return <p>{job.id}</p>;
}
