import { type JobLimits, DEFAULT_ALLOWED_ISOLATIONS } from '../../../src/access/grants.ts';
import { secretKey } from '../../../src/access/secret.ts';
import {
  type Check,
  isCount,
  isKeyPart,
  isName,
  isNewJobId,
  isPositive,
  listOf,
  oneOf,
  optional,
  orNull,
  positiveUpTo,
  shape,
  textUpTo,
} from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../../src/base/refusal.ts';
import { type GitlabConnection, type GitlabJob, gitlabJobKey } from '../rules/connection.ts';
import { isPrivileged } from '../../../src/jobs/isolation.ts';
import { DEFAULT_NAME, DEFAULT_PRIORITY } from '../../../src/jobs/plan.ts';
import { featuresOfSpec } from '../../../src/jobs/spec-level.ts';
import {
  cancelWithChildren,
  type CommandOf,
  defineLogCommand,
  DONE,
  isSpec,
  contentKeptBySpec,
  type LimitedJob,
  permit,
  PRIVILEGED_BY_SERVER,
  refuseLoginAsOwner,
  submit,
  submitAs,
  toPrincipal,
} from '../../../src/state/layer.ts';
import { type ChangeSet, identify, limitJob } from '../../../src/state/index.ts';
import { GitlabTables } from './tables.ts';

const isTemplate: Check<GitlabConnection['template']> = isSpec;
const isSealedToken = textUpTo(2 * LIMITS.gitlabTokenLength);

/** Makes the cluster a runner of a GitLab server, or replaces the settings of the connection with this name. */
export const setGitlabConnection = defineLogCommand({
  kind: 'setGitlabConnection',
  fields: {
    name: isKeyPart,
    url: isName,
    ca: optional(textUpTo(LIMITS.identityKeysLength)),
    sealed: isSealedToken,
    maxJobs: positiveUpTo(LIMITS.gitlabJobs),
    template: isTemplate,
    defaultImage: optional(textUpTo(LIMITS.imageNameLength)),
    privileged: optional(oneOf(true)),
    /** Keeps the stored token if the connection exists with this URL, because that token may be newer than `sealed`. */
    keepsToken: optional(oneOf(true)),
  },
  feature: 'gitlabConnections',
  featuresOfFields: ({ template, defaultImage, privileged, keepsToken }) => [
    template.access !== undefined && 'spec.access',
    privileged !== undefined && 'spec.services.privileged',
    defaultImage !== undefined && 'gitlabDefaultImage',
    keepsToken !== undefined && 'gitlabTokenRenewal',
  ],
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setGitlabConnection', kind: 'gitlabConnection', objects: [name] }),
  apply(changes, command, caller) {
    const { name, url, ca, maxJobs, template, defaultImage, privileged, keepsToken } = command;
    const { state } = changes;
    const { gitlab } = state.of(GitlabTables);
    const refusal = refuseLoginAsOwner(state, caller);
    if (refusal !== null) return refusal;
    const known = gitlab.connections.get(name);
    if (known === undefined && gitlab.connections.size >= LIMITS.gitlabConnections) {
      const message = `the cluster has ${LIMITS.gitlabConnections} connections to GitLab (gitlabConnections)`;
      return refuse('tooManyRequests', message);
    }
    const hasJobs = gitlab.jobsOf(name).length > 0;
    if (known !== undefined && known.url !== url && hasJobs) {
      return refuse('wrongState', `jobs of ${known.url} are running: choose another name, or disconnect it first`);
    }
    const { sealed } = keepsToken && known?.url === url ? known : command;
    const settings = { name, url, ...(ca !== undefined && { ca }), sealed, maxJobs, template };
    changes.put(gitlab, name, {
      ...settings,
      ...(defaultImage !== undefined && { defaultImage }),
      ...(privileged && { privileged }),
      owner: toPrincipal(caller),
      problem: null,
    });
    return known === undefined ? DONE : { ok: true, existed: true };
  },
});

/** Stops the requests for jobs to a server. The connection is removed once GitLab knows how its last job ended. */
export const deleteGitlabConnection = defineLogCommand({
  kind: 'deleteGitlabConnection',
  fields: { name: isKeyPart },
  feature: 'gitlabConnections',
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteGitlabConnection', kind: 'gitlabConnection', objects: [name] }),
  apply(changes, { name }) {
    const { gitlab } = changes.state.of(GitlabTables);
    const known = gitlab.connections.get(name);
    if (known === undefined) return refuse('notFound', `there is no connection ${name} to GitLab`, 'name');
    const hasJobs = gitlab.jobsOf(name).length > 0;
    changes.put(gitlab, name, hasJobs ? { ...known, closing: true } : null);
    return DONE;
  },
});

/**
 * Records why a GitLab server gives the cluster no jobs, or with null that it does so again. The leader proposes this.
 */
export const noteGitlabProblem = defineLogCommand({
  kind: 'noteGitlabProblem',
  fields: { name: isKeyPart, problem: orNull(textUpTo(LIMITS.nameLength)) },
  feature: 'gitlabConnections',
  scope: null,
  system: 'may',
  apply(changes, { name, problem }) {
    const { gitlab } = changes.state.of(GitlabTables);
    const known = gitlab.connections.get(name);
    if (known === undefined) return refuse('notFound', `there is no connection ${name} to GitLab`);
    if (known.problem !== problem) changes.put(gitlab, name, { ...known, problem });
    return DONE;
  },
});

/** Replaces the encrypted token of a connection, after a node has renewed it or has learnt when it expires. */
export const replaceGitlabToken = defineLogCommand({
  kind: 'replaceGitlabToken',
  fields: { name: isKeyPart, previous: isSealedToken, sealed: isSealedToken },
  feature: 'gitlabTokenRenewal',
  scope: null,
  system: 'may',
  apply(changes, { name, previous, sealed }) {
    const { gitlab } = changes.state.of(GitlabTables);
    const known = gitlab.connections.get(name);
    if (known === undefined) return refuse('notFound', `there is no connection ${name} to GitLab`);
    if (known.sealed !== previous) return refuse('conflict', `the token of the connection ${name} has changed`);
    changes.put(gitlab, name, { ...known, sealed });
    return DONE;
  },
});

/**
 * Stores a job that the leader has got from a GitLab server. The job is submitted later, once its inputs are stored.
 */
export const receiveGitlabJob = defineLogCommand({
  kind: 'receiveGitlabJob',
  fields: { connection: isKeyPart, id: isCount, job: isNewJobId, sealed: textUpTo(2 * LIMITS.gitlabJobBytes) },
  feature: 'gitlabConnections',
  scope: null,
  system: 'may',
  apply(changes, { connection, id, job, sealed }) {
    const { gitlab } = changes.state.of(GitlabTables);
    if (!gitlab.connections.has(connection))
      return refuse('notFound', `there is no connection ${connection} to GitLab`);
    const key = gitlabJobKey({ connection, id });
    if (gitlab.jobs.has(key)) return { ok: true, existed: true };
    const receivedAt = changes.now.at;
    changes.put(gitlab, key, { connection, id, job, project: null, secrets: [], sealed, receivedAt });
    return DONE;
  },
});
export type ReceiveGitlabJobCommand = CommandOf<typeof receiveGitlabJob>;

/**
 * Submits the cluster's job for a job of GitLab, with the secrets that only this job needs. The leader proposes this.
 */
export const submitGitlabJob = defineLogCommand({
  kind: 'submitGitlabJob',
  fields: {
    connection: isKeyPart,
    id: isCount,
    sealed: textUpTo(2 * LIMITS.gitlabJobBytes),
    spec: isSpec,
    secrets: listOf(LIMITS.jobSecrets, shape({ name: isKeyPart, sealed: textUpTo(2 * LIMITS.gitlabJobBytes) })),
  },
  feature: 'gitlabConnections',
  featuresOfFields: ({ spec }) => featuresOfSpec(spec),
  keeps: ({ spec }) => contentKeptBySpec(spec),
  scope: null,
  system: 'may',
  /** Submits the job as the principal that connected the server, if that principal still may. */
  apply(changes, command) {
    const { state, now } = changes;
    const key = gitlabJobKey(command);
    const { gitlab } = state.of(GitlabTables);
    const known = gitlab.jobs.get(key);
    const connection = gitlab.connections.get(command.connection);
    if (known === undefined || connection === undefined) return refuse('notFound', 'the cluster has no such job');
    const { job } = known;
    if (known.project !== null) return { ok: true, existed: true, job };
    const caller = identify(state, connection.owner, now.at);
    if (isRefusal(caller)) return caller;
    const submission = { kind: 'submit', id: job, spec: command.spec, placement: null, idempotency: null } as const;
    const forbidden = permit(state, caller, submit, submission, 'founded');
    if (forbidden !== null) return forbidden;
    // The right to be privileged belongs to the connection. Its owner is an administrator, whose jobs have no other
    // limits.
    const ifPrivileged: LimitedJob | Refusal = connection.privileged ? { spec: command.spec } : PRIVILEGED_BY_SERVER;
    const limited = isPrivileged(command.spec) ? ifPrivileged : limitJob(caller, command.spec);
    if (isRefusal(limited)) return limited;
    if (state.jobs.has(job)) return refuse('conflict', 'the id is already in use');
    const { spec, limits = connectionLimits(connection) } = limited;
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
    if (result.ok) changes.put(gitlab, key, { ...known, project, secrets, sealed: command.sealed });
    else for (const name of secrets) changes.put(state.secrets, secretKey({ project, name }), null);
    return result;
  },
});

/**
 * Returns the limits on what the jobs of a server may submit, because authors of pipelines must not have the rights of
 * the admin who connected it. Limits of any kind also keep a job in its project.
 */
function connectionLimits({ template }: GitlabConnection): JobLimits {
  const { queue = DEFAULT_NAME, priority = DEFAULT_PRIORITY, isolation } = template;
  return {
    queues: [queue],
    priority,
    isolation: isolation === 'process' ? [...DEFAULT_ALLOWED_ISOLATIONS, 'process'] : DEFAULT_ALLOWED_ISOLATIONS,
  };
}

/**
 * Records where the log of an attempt begins in GitLab's log. The leader proposes this before it sends that log, so
 * that the next leader can continue it.
 */
export const noteGitlabLog = defineLogCommand({
  kind: 'noteGitlabLog',
  fields: { connection: isKeyPart, id: isCount, attempt: isPositive, start: isCount },
  feature: 'gitlabConnections',
  scope: null,
  system: 'may',
  apply(changes, { connection, id, attempt, start }) {
    const { gitlab } = changes.state.of(GitlabTables);
    const key = gitlabJobKey({ connection, id });
    const known = gitlab.jobs.get(key);
    if (known === undefined) return refuse('notFound', `the cluster has no job ${id} of ${connection}`);
    changes.put(gitlab, key, { ...known, log: { attempt, start } });
    return DONE;
  },
});

/**
 * Cancels the cluster's job for a job of GitLab, if it is unfinished. The leader proposes `cancel` when the job was
 * cancelled at GitLab. It proposes `forget`, which also removes the record, when GitLab knows how the job ended or
 * accepts no further reports.
 */
export const endGitlabJob = defineLogCommand({
  kind: 'endGitlabJob',
  fields: { connection: isKeyPart, id: isCount, mode: oneOf('cancel', 'forget') },
  feature: 'gitlabConnections',
  scope: null,
  system: 'may',
  apply(changes, { connection, id, mode }) {
    const { state } = changes;
    const known = state.of(GitlabTables).gitlab.jobs.get(gitlabJobKey({ connection, id }));
    if (known === undefined) return refuse('notFound', `the cluster has no job ${id} of ${connection}`);
    if (state.jobs.has(known.job)) cancelWithChildren(changes, known.job, `the GitLab server ${connection}`);
    if (mode === 'forget') forgetGitlabJob(changes, known);
    return DONE;
  },
});

/**
 * Removes the record of a job and its secrets, and also its connection if that was closing and waited only for this
 * job.
 */
export function forgetGitlabJob(changes: ChangeSet, job: GitlabJob): void {
  const { secrets } = changes.state;
  const { gitlab } = changes.state.of(GitlabTables);
  const { connection } = job;
  changes.put(gitlab, gitlabJobKey(job), null);
  for (const name of job.secrets) {
    const secret = secretKey({ project: job.project ?? DEFAULT_NAME, name });
    if (secrets.has(secret)) changes.put(secrets, secret, null);
  }
  const isLast = gitlab.jobsOf(connection).length === 0;
  if (isLast && gitlab.connections.get(connection)?.closing === true) changes.put(gitlab, connection, null);
}
