import { secretKey } from '../../access/secret.ts';
import { refuse } from '../../base/refusal.ts';
import { type GitlabJob, gitlabJobKey } from '../../gitlab/connection.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { isCount, isKeyPart, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { cancelWithChildren } from '../jobs/follow-ups.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * From the leader. `cancel`: the job was cancelled at GitLab. `forget`: GitLab knows how it ended, or accepts
 * no further reports.
 */
export interface EndGitlabJobCommand {
  readonly kind: 'endGitlabJob';
  readonly connection: string;
  readonly id: number;
  readonly mode: 'cancel' | 'forget';
}

export const endGitlabJob: CommandDefinition<EndGitlabJobCommand> = {
  kind: 'endGitlabJob',
  feature: 'gitlabConnections',
  isValid: fieldsOf<EndGitlabJobCommand>({ connection: isKeyPart, id: isCount, mode: oneOf('cancel', 'forget') }),
  scope: null,
  system: 'may',
  apply(changes, { connection, id, mode }) {
    const { state } = changes;
    const known = state.gitlab.jobs.get(gitlabJobKey({ connection, id }));
    if (known === undefined) return refuse('notFound', `the cluster has no job ${id} of ${connection}`);
    if (state.jobs.has(known.job)) cancelWithChildren(changes, known.job, `the GitLab server ${connection}`);
    if (mode === 'forget') forgetGitlabJob(changes, known);
    return DONE;
  },
};

/** Also removes its secrets, and its connection if that waited only for this job. */
export function forgetGitlabJob(changes: ChangeSet, job: GitlabJob): void {
  const { gitlab, secrets } = changes.state;
  const { connection } = job;
  changes.put(gitlab, gitlabJobKey(job), null);
  for (const name of job.secrets) {
    const secret = secretKey({ project: job.project ?? DEFAULT_NAME, name });
    if (secrets.has(secret)) changes.put(secrets, secret, null);
  }
  const isLast = gitlab.jobsOf(connection).length === 0;
  if (isLast && gitlab.connections.get(connection)?.closing === true) changes.put(gitlab, connection, null);
}
