import type { CommitView } from '../../../src/api/views/generated-layer-types.ts';
import type { JobView } from '../../../src/api/views/job-view.ts';

/** Where a job comes from. For a pipeline or a GitLab server, the spec is generated from what the author wrote. */
export type JobOrigin =
  | { readonly kind: 'submitted' }
  | { readonly kind: 'pipeline'; readonly pipeline: string }
  | { readonly kind: 'server'; readonly id: string; readonly url: string | null; readonly commit: CommitView | null };

/**
 * The labels of a GitLab server's job that the page shows as facts of their own, and therefore not among the labels.
 */
export const SERVER_LABELS: ReadonlySet<string> = new Set(['gitlab.project', 'gitlab.commit', 'gitlab.author']);

export function originOf({ group, parent, spec: { labels = {} } }: JobView): JobOrigin {
  // A pipeline's job has no parent. The label alone is not enough, because a job can add children with any labels.
  if (group !== null && parent === null && 'pipeline.job' in labels) return { kind: 'pipeline', pipeline: group };
  const { 'gitlab.job': id, 'gitlab.project': project, 'gitlab.commit': sha, 'gitlab.author': author = null } = labels;
  if (id === undefined) return { kind: 'submitted' };
  const pageOf = (area: string, name: string): string | null =>
    project === undefined ? null : `${project}/-/${area}/${encodeURIComponent(name)}`;
  const commit = sha === undefined ? null : { sha, author, url: pageOf('commit', sha) };
  return { kind: 'server', id, url: pageOf('jobs', id), commit };
}
