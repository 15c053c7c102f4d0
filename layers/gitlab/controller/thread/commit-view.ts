import { NO_REMOTE } from '../../../../node/client/git.ts';
import type { CommitView } from '../../api/pipeline-view.ts';
import { NO_COMMIT } from '../../pipelines/project/changes.ts';
import type { GivenVariables } from '../../rules/job/variables.ts';

/** Returns the commit that a pipeline runs for, or null if it runs for a folder without commits. */
export function toCommitView({ predefined }: GivenVariables): CommitView | null {
  const valueOf = (key: string): string => {
    const variable = predefined.findLast((one) => one.key === key);
    return variable === undefined || variable.private ? '' : variable.value;
  };
  const sha = valueOf('CI_COMMIT_SHA');
  if (sha === '' || sha === NO_COMMIT) return null;
  return { sha, author: valueOf('CI_COMMIT_AUTHOR') || null, url: commitUrl(valueOf('CI_PROJECT_URL'), sha) };
}

/** Returns the URL of a commit's page. GitHub, Gitea and Forgejo use this path, and GitLab redirects it. */
function commitUrl(projectUrl: string, sha: string): string | null {
  const project = URL.parse(projectUrl);
  if (project === null || !/^https?:$/.test(project.protocol) || project.origin === NO_REMOTE.web) return null;
  // The URL is rebuilt from its origin, so that it contains no credentials.
  return `${project.origin}${project.pathname.replace(/\/$/, '')}/commit/${encodeURIComponent(sha)}`;
}
