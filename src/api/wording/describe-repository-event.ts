import { unreachable } from '../../base/errors.ts';
import { shortId } from '../../base/object-names.ts';
import type { PipelineView, RepositoryEventView } from '../views/generated-layer-types.ts';

export const SHORT_COMMIT_LENGTH = 8;

/** Returns a text such as `branch main` or `pull request 7` for the full name of a ref. */
export function describeRef(ref: string): string {
  return ref
    .replace(/^refs\/heads\//, 'branch ')
    .replace(/^refs\/tags\//, 'tag ')
    .replace(/^refs\/pull\/(\d+)\/head$/, 'pull request $1');
}

/** Returns a text such as `branch main at 1a2b3c4d`. It is empty for a delivery that names no ref. */
export function describeEventSubject({ ref, commit }: RepositoryEventView): string {
  if (ref === null) return '';
  return commit === null ? describeRef(ref) : `${describeRef(ref)} at ${commit.slice(0, SHORT_COMMIT_LENGTH)}`;
}

export function describeEventState({ state, reason, pipeline }: RepositoryEventView): string {
  switch (state) {
    case 'received':
      return 'waits for the forge';
    case 'needsApproval':
      return 'waits for approval';
    case 'preparing':
      return 'preparing the pipeline';
    case 'started':
      return `pipeline ${shortId(pipeline ?? '')}`;
    case 'noJobs':
      return `no job ran: ${reason}`;
    case 'ignored':
    case 'superseded':
    case 'failed':
      return `${state}: ${reason}`;
    default:
      return unreachable(state);
  }
}

/** Returns the warning for a user who plays a deployment although this newer pipeline exists. */
export function describeOutdated({ ref, commit }: PipelineView): string {
  return `the commit of this deployment is outdated: ${ref} has moved on to ${commit?.slice(0, SHORT_COMMIT_LENGTH)}`;
}
