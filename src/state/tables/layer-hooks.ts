import type { Principal } from '../../access/auth.ts';
import type { Secret } from '../../access/secret.ts';
import type { GroupId, JobId, TokenId } from '../../base/ids.ts';
import type { LimitName } from '../../base/limits.ts';
import type { Refusal } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { LostContent } from '../../content/cas/lost-content.ts';
import type { ContentRoot } from '../../content/cas/walk-content.ts';
import type { ContentName } from '../../content/content-name.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ChangeHooks, ChangeSet } from './change-set.ts';
import type { ClusterState } from './state.ts';
import type { RecordOf, StateTable, StateTables } from './tables.ts';

/**
 * The questions that the core asks every layer about the replicated state. Most hooks run within `apply`, so they must
 * be deterministic, and what they do may change only with a level.
 */
export interface LayerHooks extends ChangeHooks {
  // Records.

  readonly content?: Partial<ContentRules<StateTables>>;
  /** See `SealedRules`. */
  readonly sealed?: Readonly<Record<string, (record: never) => SealedName>>;
  /** The functions that handle a record whose `expiresAt` has come, by table. By default the record is removed. */
  readonly expire?: { readonly [Name in StateTable]?: (changes: ChangeSet, key: string) => void };
  /** The functions that return how much is used of each limit that fills up over time. */
  readonly limitUses?: { readonly [Name in LimitName]?: (state: ClusterState) => number };
  /** Returns whether a name that would otherwise give way must stay, as when unfinished work needs it. */
  pinsName?(state: ClusterState, name: ContentName): boolean;
  /**
   * Checks the layer's part of the state.
   * @throws AssertionError
   */
  checkInvariants?(state: ClusterState): void;

  // Jobs and groups.

  /** Returns the record of the layer to which a group belongs, or undefined if it has none. */
  ownerOfGroup?(state: ClusterState, group: GroupId): GroupOwner | undefined;
  /** Returns whether a new job runs a script of a CI system, and so must not pass on all secrets of its project. */
  isCiJob?(spec: JobSpec): boolean;
  /** Returns whether a job has begun something that has no result yet. Its own result is then not reused. */
  hasOpenWork?(state: ClusterState, job: JobId): boolean;
  /** Returns whether a project keeps its protected variables, caches and results from jobs without a `RefTrust`. */
  requiresVerifiedRefs?(state: ClusterState, project: string): boolean;
  /**
   * Prepares the retry of a job. Returns a refusal, or the changes that follow if the retry succeeds.
   * @param owner the principal with whose rights further work would continue
   */
  prepareRetry?(state: ClusterState, job: JobPlan, owner: Principal | Refusal): PreparedChange | Refusal | null;
  /** Refuses to delete a final job whose record the layer still needs. A member asks before it proposes that. */
  refuseDeletion?(state: ClusterState, job: JobPlan): Refusal | null;

  // Tokens.

  /** Returns the records that work with the rights of these tokens without a request. */
  usesOfTokens?(state: ClusterState, tokens: ReadonlySet<TokenId>): readonly TokenUse[];
  /** Lets those records continue with another token that has the same name and rights. */
  moveToken?(changes: ChangeSet, from: TokenId, to: TokenId): void;

  // The restore of a backup.

  /**
   * With `stop`, stops the layer from acting in other systems, because the original cluster may still run or the
   * secrets are gone.
   */
  detach?(changes: ChangeSet, mode: 'continue' | 'stop'): RestoreReport;
  /** Changes the records whose content was not in the backup. */
  dropLost?(changes: ChangeSet, lost: LostContent): Promise<RestoreReport>;
}

export function hooksOf({ layers }: Pick<ClusterState, 'layers'>): readonly LayerHooks[] {
  return layers;
}

/**
 * For each table, a function that returns the content that a record refers to, or null if its records refer to none.
 */
export type ContentRules<Records> = {
  readonly [Name in keyof Records]: ((record: Records[Name]) => readonly ContentRoot[]) | null;
};

/** The name to which the encryption of a text is bound. It is null for a signing key, which is bound to its id. */
export type SealedName = Pick<Secret, 'project' | 'name'> | null;

/**
 * For each table whose records have an encrypted field, a function that returns the record's `SealedName`. The field
 * must be named `sealed`. The command `reseal` stores the keys of this object in the log, so they must not change.
 */
export type SealedRules<OwnTables> = {
  readonly [Field in keyof OwnTables as 'sealed' extends keyof RecordOf<OwnTables[Field]> ? Field : never]: (
    record: RecordOf<OwnTables[Field]>,
  ) => SealedName;
};

/** What the core needs to know about the record of a layer to which a group belongs. */
export interface GroupOwner {
  /** When the layer removes the group. */
  readonly expiresAt: Timestamp;
  /** The secrets that the jobs of the group may use besides those of its creator. */
  readonly secrets: readonly string[];
}

/** A change that a layer has checked, and that is carried out only if the whole command succeeds. */
export interface PreparedChange {
  carryOut(changes: ChangeSet): void;
}

/** A record of a layer that works with the rights of a token without a request. */
export interface TokenUse {
  /** The field of `TokenUses` in the API that lists this use. */
  readonly field: 'gitlabConnections' | 'pipelines' | 'repositories';
  readonly name: string;
  /** Whether the use has no end, so that the token of a login must not own it. */
  readonly isLasting: boolean;
}

/** What `quorate restore` says about one step of a layer. */
export interface RestoreReport {
  /** The fields for `--json`. */
  readonly fields: Readonly<Record<string, unknown>>;
  readonly lines: readonly string[];
}

export function ownerOfGroup(state: ClusterState, group: GroupId): GroupOwner | undefined {
  return hooksOf(state)
    .map((layer) => layer.ownerOfGroup?.(state, group))
    .find((owner) => owner !== undefined);
}

export function hasOpenWork(state: ClusterState, job: JobId): boolean {
  return hooksOf(state).some((layer) => layer.hasOpenWork?.(state, job) === true);
}

export function refuseDeletion(state: ClusterState, job: JobPlan): Refusal | null {
  return hooksOf(state).flatMap((layer) => layer.refuseDeletion?.(state, job) ?? [])[0] ?? null;
}

export function requiresVerifiedRefs(state: ClusterState, project: string): boolean {
  return hooksOf(state).some((layer) => layer.requiresVerifiedRefs?.(state, project) === true);
}
