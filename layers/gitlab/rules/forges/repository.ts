import type { Principal } from '../../../../src/access/auth.ts';
import type { Secret } from '../../../../src/access/secret.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';

/** The kinds of forges, by their API. Forgejo has that of Gitea. */
export const FORGES = ['gitea', 'github'] as const;
export type Forge = (typeof FORGES)[number];

/** How the pipelines of a repository run. */
export interface RepositorySettings {
  /** The fields that all jobs have in common. */
  readonly job?: Pick<JobSpec, 'queue' | 'isolation' | 'resources' | 'constraints'>;
  readonly images?: 'use' | 'ignore';
  /** Names of tags, or their beginnings followed by `*`. Forges have no common way to say which tags are protected. */
  readonly protectedTags?: readonly string[];
  /** The pool to which the jobs of forks are confined. */
  readonly forkPool?: string;
  readonly forkNetwork?: 'outgoing' | 'none';
}

/** Where a repository is. */
export interface RepositoryAddress {
  readonly forge: Forge;
  /** The URL of its page, without `.git`. */
  readonly url: string;
  /** The certificates that verify the forge, in PEM. By default, those of the system are used. */
  readonly ca?: string;
  /** The id that the forge gives the repository, which stays if that is renamed or gets another owner. */
  readonly ownId?: string;
}

/** A repository of a forge whose changes start pipelines. */
export interface Repository extends RepositoryAddress {
  /** The id, which is also the end of the webhook's URL. */
  readonly id: string;
  readonly project: string;
  /** The URL that the forge itself gives the repository. Unlike `url`, it does not depend on how the forge is reached. */
  readonly ownUrl?: string;
  /** The `ForgeSecrets` as encrypted JSON, or null after the restore of a backup. */
  readonly sealed: string | null;
  /** The URL at which the forge and its users reach the cluster. */
  readonly clusterUrl: string;
  readonly settings: RepositorySettings;
  /** The principal with whose rights the pipelines run. */
  readonly owner: Principal;
  /** Whether the refs that existed before the connection are recorded, so that a new one means a lost delivery. */
  readonly knowsRefs: boolean;
  /** Set from the restore of a backup until the next comparison of the refs. */
  readonly isRestored?: true;
  /** The `CI_PIPELINE_IID` of the last event that was prepared. */
  readonly lastIid?: number;
  /** Why the cluster cannot read the forge, or cannot post statuses there. */
  readonly problems: Readonly<Record<ForgeActivity, string | null>>;
}

export const FORGE_ACTIVITIES = ['reading', 'reporting'] as const;
export type ForgeActivity = (typeof FORGE_ACTIVITIES)[number];

export interface ForgeSecrets {
  readonly token: string;
  /** The key with which the forge signs deliveries. */
  readonly webhookSecret: string;
}

/** The state of a branch, tag or open pull request. */
export interface RefPosition {
  readonly commit: string;
  /** The source and target branches of a pull request. The source is null if it is in a fork. */
  readonly branches?: { readonly source: string | null; readonly target: string };
  /** Set for a pull request that is a draft. */
  readonly isDraft?: true;
}

/** Where a ref was when the cluster last acted on it. */
export interface RepositoryHead extends RefPosition {
  readonly repository: string;
  readonly project: string;
  readonly ref: string;
  /** The event that has moved the ref here, or null if there was none or it has been removed. */
  readonly event: string | null;
  /** Set if the ref is known to have been protected at this commit, so that later pushes were made under its rules. */
  readonly isProtected?: true;
  /** Set while a protected ref waits for approval because nobody is known to have pushed this commit to it. */
  readonly isDoubted?: true;
  /** Where a doubted ref was before, unless it has appeared. */
  readonly movedFrom?: string;
  /** When and at which commit the first event of a pull request has found it. Absent if it is older than the connection. */
  readonly opened?: { readonly at: Timestamp; readonly commit: string };
  /** Set if the ref was back before the cluster could confirm its deletion. The delivery of its return counts as new. */
  readonly wasDeleted?: true;
}

export type ParsedRef =
  | { readonly kind: 'branch' | 'tag'; readonly name: string }
  | { readonly kind: 'pullRequest'; readonly number: number };

/** Matches the full name of a branch, tag or pull request, without what git forbids in it. */
export const FULL_REF = /^refs\/(?:(?:heads|tags)\/(?!.*\.\.)[^\0- \x7f~^:?*[\\]{1,240}|pull\/[1-9]\d{0,9}\/head)$/;
export const COMMIT_ID = /^[\da-f]{40}(?:[\da-f]{24})?$/;

/** @param ref a text that matches `FULL_REF` */
export function parseRef(ref: string): ParsedRef {
  const [, space, name = ''] = /^refs\/(\w+)\/(.*)$/s.exec(ref) ?? [];
  if (space === 'pull') return { kind: 'pullRequest', number: Number.parseInt(name, 10) };
  return { kind: space === 'tags' ? 'tag' : 'branch', name };
}

export function refOfPullRequest(number: number): string {
  return `refs/pull/${number}/head`;
}

export function headKey({ repository, ref }: Pick<RepositoryHead, 'repository' | 'ref'>): string {
  return `${repository} ${ref}`;
}

/** Returns whether a ref has moved. A pull request with other branches, or that is no draft any more, has other jobs. */
export function hasMoved(known: RefPosition | undefined, current: RefPosition): boolean {
  if (known?.commit !== current.commit) return true;
  const before = known.branches?.source;
  const now = current.branches?.source;
  // A source that has become null was deleted, which closes the request a moment later.
  if (before && now && before !== now) return true;
  return known.branches?.target !== current.branches?.target || (known.isDraft === true && !current.isDraft);
}

/** Returns the name of a repository at its forge: `OWNER/REPOSITORY`. */
export function nameOfRepository({ url }: Pick<RepositoryAddress, 'url'>): string {
  return url.split('/').slice(-2).join('/');
}

/** Returns the URL of a repository's forge. */
export function serverOfRepository({ url }: Pick<RepositoryAddress, 'url'>): string {
  return url.split('/').slice(0, -2).join('/');
}

/** Returns the name under which `Repository.sealed` is encrypted. No real project begins with a space. */
export function forgeSecretsName(repository: string): Pick<Secret, 'project' | 'name'> {
  return { project: ' repository', name: repository };
}
