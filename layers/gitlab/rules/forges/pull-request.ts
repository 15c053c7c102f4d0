import { z } from 'zod';
import type { VariableValues } from '../job/variables.ts';
import { refOfPullRequest } from './repository.ts';

const side = z.object({
  ref: z.string(),
  sha: z.string(),
  /** The repository, or null if the fork was deleted. */
  repo: z.object({ id: z.number().nullish(), full_name: z.string(), html_url: z.string() }).nullish(),
});

/** A pull request as GitHub, Gitea and Forgejo describe it, in their API and in the events of workflows. */
export const pullRequestSchema = z.object({
  id: z.number(),
  number: z.number(),
  state: z.string().nullish(),
  title: z.string(),
  body: z.string().nullish(),
  draft: z.boolean().nullish(),
  merged: z.boolean().nullish(),
  labels: z.array(z.object({ name: z.string() })).nullish(),
  milestone: z.object({ title: z.string() }).nullish(),
  head: side,
  base: side,
});
export type PullRequest = z.infer<typeof pullRequestSchema>;

/** GitLab cuts the description of a merge request after this many characters. */
const DESCRIPTION_LENGTH = 2700;

export function isFromOtherRepository({ head, base }: PullRequest): boolean {
  return head.repo?.full_name !== base.repo?.full_name;
}

/** Returns the variables that GitLab sets for a merge request, except those that need git. */
export function pullRequestVariables(request: PullRequest): VariableValues {
  const { head, base, labels, milestone } = request;
  const description = Array.from(request.body ?? '');
  return {
    CI_PIPELINE_SOURCE: 'merge_request_event',
    CI_COMMIT_REF_NAME: head.ref,
    CI_MERGE_REQUEST_ID: String(request.id),
    CI_MERGE_REQUEST_IID: String(request.number),
    CI_MERGE_REQUEST_TITLE: request.title,
    CI_MERGE_REQUEST_DESCRIPTION: description.slice(0, DESCRIPTION_LENGTH).join(''),
    CI_MERGE_REQUEST_DESCRIPTION_IS_TRUNCATED: String(description.length > DESCRIPTION_LENGTH),
    CI_MERGE_REQUEST_DRAFT: String(request.draft === true),
    CI_MERGE_REQUEST_REF_PATH: refOfPullRequest(request.number),
    CI_MERGE_REQUEST_SOURCE_BRANCH_NAME: head.ref,
    CI_MERGE_REQUEST_TARGET_BRANCH_NAME: base.ref,
    ...(labels?.length && { CI_MERGE_REQUEST_LABELS: labels.map(({ name }) => name).join(',') }),
    ...(milestone && { CI_MERGE_REQUEST_MILESTONE: milestone.title }),
    ...(isFromOtherRepository(request) && {
      CI_MERGE_REQUEST_SOURCE_PROJECT_PATH: head.repo?.full_name ?? '',
      CI_MERGE_REQUEST_SOURCE_PROJECT_URL: head.repo?.html_url ?? '',
      CI_MERGE_REQUEST_SOURCE_BRANCH_PROTECTED: 'false',
    }),
  };
}
