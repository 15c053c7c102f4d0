import type { Secret } from '../../../../src/access/secret.ts';
import type { Timestamp } from '../../../../src/base/time.ts';

/** Where a project reports failures. */
export interface NotifyTarget {
  readonly project: string;
  /** The `NotifySecrets` as encrypted JSON, or null after the restore of a backup. */
  readonly sealed: string | null;
  /** The host of the URL, which is no secret. */
  readonly host: string;
  /** The URL at which users reach the cluster. */
  readonly clusterUrl: string;
  /** Why the last request has failed, or null if it has not. */
  readonly problem: string | null;
}

export interface NotifySecrets {
  readonly url: string;
  /** The key that signs the requests. */
  readonly secret: string;
}

/** The end of a pipeline or of a scheduled job. */
export interface RunResult {
  readonly project: string;
  /** A text that is equal for the runs of which one can make up for another, such as those of a branch. */
  readonly subject: string;
  readonly hasFailed: boolean;
  /** Set if a user has played or retried a job of the pipeline, so that its failure may be that of a manual job. */
  readonly wasPlayed?: true;
  /** How many jobs of such a pipeline have passed. */
  readonly passedJobs?: number;
  /** When the run was created. */
  readonly createdAt: Timestamp;
  /** What a message calls the run. */
  readonly name: string;
  /** The page of the console with the run, without `/ui/`. */
  readonly page: string;
}

export interface Notification extends Pick<RunResult, 'name' | 'page'> {
  /** The log index at which the run has ended. Together with the subject, it identifies the notification. */
  readonly index: number;
  readonly kind: 'failed' | 'recovered';
}

/** The record of a subject that has failed. It is removed once its recovery has been reported. */
export interface Alert extends Pick<
  RunResult,
  'project' | 'subject' | 'hasFailed' | 'wasPlayed' | 'passedJobs' | 'createdAt'
> {
  readonly unsent: readonly Notification[];
  readonly changedAt: Timestamp;
}

export function alertKey({ project, subject }: Pick<Alert, 'project' | 'subject'>): string {
  return `${project} ${subject}`;
}

/** Returns the name under which `NotifyTarget.sealed` is encrypted. No real project begins with a space. */
export function notifySecretsName(project: string): Pick<Secret, 'project' | 'name'> {
  return { project: ' notify', name: project };
}

/** Returns the text of a message, in which no name can mention a user or become a link or a format of the chat. */
export function notificationText({ name, page, kind }: Notification, { clusterUrl }: NotifyTarget): string {
  const plain = name
    .replaceAll(/[\s\p{Cc}`]+/gu, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('@', '@\u200b');
  return `${kind === 'failed' ? 'Failed' : 'Recovered'}: \`${plain}\` ${clusterUrl}/ui/${page}`;
}
