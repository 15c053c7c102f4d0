import { type JobLimits, SEPARATED } from '../../access/grants.ts';
import { secretKey } from '../../access/secret.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { type GitlabConnection, type GitlabJob, gitlabJobKey } from '../../gitlab/connection.ts';
import { DEFAULT_NAME, DEFAULT_PRIORITY } from '../../jobs/plan.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { identify, permit } from '../access/permissions.ts';
import { limitJob } from '../admission/limited-jobs.ts';
import { isCount, isKeyPart, listOf, shape, textOf } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { isSpec } from '../checks/field-checks.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { submit, submitAs } from './submit.ts';

/** From the leader: the cluster's job for one of GitLab, with secrets that only this job needs. */
export interface SubmitGitlabJobCommand extends Pick<GitlabJob, 'connection' | 'id' | 'sealed'> {
  readonly kind: 'submitGitlabJob';
  readonly spec: JobSpec;
  readonly secrets: readonly { readonly name: string; readonly sealed: string }[];
}

export const submitGitlabJob: CommandDefinition<SubmitGitlabJobCommand> = {
  kind: 'submitGitlabJob',
  feature: 'gitlabConnections',
  featuresOfFields: ({ spec }) => featuresOfSpec(spec),
  isValid: fieldsOf<SubmitGitlabJobCommand>({
    connection: isKeyPart,
    id: isCount,
    sealed: textOf(2 * LIMITS.gitlabJobBytes),
    spec: isSpec,
    secrets: listOf(LIMITS.jobSecrets, shape({ name: isKeyPart, sealed: textOf(2 * LIMITS.gitlabJobBytes) })),
  }),
  scope: null,
  system: 'may',
  apply: submitFor,
};

/** Submits it as the principal that connected the server, if that one still may. */
function submitFor(changes: ChangeSet, command: SubmitGitlabJobCommand): CommandResult {
  const { state, now } = changes;
  const key = gitlabJobKey(command);
  const known = state.gitlab.jobs.get(key);
  const connection = state.gitlab.connections.get(command.connection);
  if (known === undefined || connection === undefined) return refuse('notFound', 'the cluster has no such job');
  const { job } = known;
  if (known.project !== null) return { ok: true, existed: true, job };
  const caller = identify(state, connection.owner, now.at);
  if ('code' in caller) return caller;
  const submission = { kind: 'submit', id: job, spec: command.spec, placement: null, idempotency: null } as const;
  const forbidden = permit(state, caller, submit, submission, 'founded');
  if (forbidden !== null) return forbidden;
  const limited = limitJob(caller, command.spec);
  if ('code' in limited) return limited;
  if (state.jobs.has(job)) return refuse('conflict', 'the id is already in use');
  const { spec, limits = limitsOf(connection) } = limited;
  const { project = DEFAULT_NAME } = spec;
  const taken = command.secrets.find(({ name }) => state.secrets.has(secretKey({ project, name })));
  if (taken !== undefined) return refuse('conflict', `the project ${project} already has a secret ${taken.name}`);
  for (const { name, sealed } of command.secrets) {
    changes.put(state.secrets, secretKey({ project, name }), {
      project,
      name,
      sealed,
      createdAt: now.at,
      changedAt: now.at,
    });
  }
  const secrets = command.secrets.map(({ name }) => name);
  const result = submitAs(changes, { ...submission, spec }, caller, { limits });
  if (result.ok) changes.put(state.gitlab, key, { ...known, project, secrets, sealed: command.sealed });
  else for (const name of secrets) changes.put(state.secrets, secretKey({ project, name }), null);
  return result;
}

/**
 * What the jobs of a server may submit: authors of pipelines must not have the rights of the admin who connected it.
 * Limits of any kind also keep a job in its project.
 */
function limitsOf({ template }: GitlabConnection): JobLimits {
  const { queue = DEFAULT_NAME, priority = DEFAULT_PRIORITY, isolation } = template;
  return { queues: [queue], priority, isolation: isolation === 'process' ? [...SEPARATED, 'process'] : SEPARATED };
}
