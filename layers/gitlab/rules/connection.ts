import type { Principal } from '../../../src/access/auth.ts';
import type { Secret } from '../../../src/access/secret.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';

/** A GitLab server for which the cluster is a runner. */
export interface GitlabConnection {
  readonly name: string;
  readonly url: string;
  /** The certificates that verify the server, in PEM. By default, those of the system are used. */
  readonly ca?: string;
  /** The token of the runner, encrypted. `connector/runner-token.ts` has its format. */
  readonly sealed: string;
  /** The maximum number of the server's jobs in the cluster at the same time. */
  readonly maxJobs: number;
  /** The fields that all jobs of the server have in common, such as the project. */
  readonly template: Omit<JobSpec, 'command'>;
  /** The image of the jobs that name none. */
  readonly defaultImage?: string;
  /** Whether the jobs of the server may have privileged services. */
  readonly privileged?: true;
  /** The principal as which the jobs are submitted. */
  readonly owner: Principal;
  /** The reason why the cluster currently receives no jobs from the server, if any. */
  readonly problem: string | null;
  /** Whether the server was disconnected. The connection then ends with its last job. */
  readonly closing?: true;
}

/** The byte offset in GitLab's log at which the log of an attempt begins. */
export interface LogStart {
  readonly attempt: number;
  readonly start: number;
}

/** A job of a GitLab server whose end has not been reported there. */
export interface GitlabJob {
  readonly connection: string;
  /** The id of the job in GitLab. */
  readonly id: number;
  /** The id of the job in the cluster. */
  readonly job: JobId;
  /** The project that the job was submitted to, or null if it is not submitted yet. */
  readonly project: string | null;
  /** The names of the secrets that were created for the job. They exist until GitLab knows its end. */
  readonly secrets: readonly string[];
  /** The encrypted facts that are needed to continue with the job, such as its token. */
  readonly sealed: string;
  /**
   * The attempt whose log GitLab is getting, and the byte of GitLab's log at which it begins, after the logs of earlier
   * attempts. If this is absent, the first attempt begins at the start.
   */
  readonly log?: LogStart;
  readonly receivedAt: Timestamp;
}

type SecretName = Pick<Secret, 'project' | 'name'>;

export function gitlabJobKey({ connection, id }: Pick<GitlabJob, 'connection' | 'id'>): string {
  return `${connection} ${id}`;
}

/**
 * Returns the name under which a runner token is encrypted. It cannot collide with a user's secret, because the name of
 * a real project never begins with a space.
 */
export function runnerTokenName(connection: string): SecretName {
  return { project: ' gitlab-runner', name: connection };
}

/** Returns the name under which `GitlabJob.sealed` is encrypted. Like `runnerTokenName`, it uses no real project. */
export function jobFactsName(job: JobId): SecretName {
  return { project: ' gitlab-job', name: job };
}
