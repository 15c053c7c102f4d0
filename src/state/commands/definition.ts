import type { AuditChain, AuditKind } from '../../access/audit/entry.ts';
import { type Check, type Fields, shape, type Variant } from '../../base/checks.ts';
import type { Feature, UsedFeatures } from '../../base/features.ts';
import type { Refusal } from '../../base/refusal.ts';
import type { NamedContent, NameReference } from '../../content/content-name.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { Caller, JobCaller, ProposalRule } from '../access/permissions.ts';
import type { ChangeSet, CommandResult } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';

/** How a command appears in the audit log. */
export interface AuditedCommand {
  /** The name of the endpoint in the API. */
  readonly action: string;
  readonly kind: AuditKind;
  /** The ids or names of the affected objects. A token is listed with both. */
  readonly objects: readonly string[];
  /** The number of affected objects. By default each element of `objects` counts as one. */
  readonly count?: number;
  /** With `createOnly`, the command changes nothing if the object exists. By default it replaces the object. */
  readonly effect?: 'createOnly';
  /**
   * The chain for the entry. By default it follows from the command's scope, and is `activity` if that scope concerns
   * only jobs and blobs.
   */
  readonly chain?: AuditChain;
  /** The principal to record if the cluster proposes the command for a caller without a token of the API. */
  readonly principal?: string;
}

/** The content that a command protects from eviction. */
export type KeptByCommand =
  /** The inputs of a job. */
  | { readonly kind: 'spec'; readonly spec: JobSpec }
  /** The inputs of jobs that are still to be submitted. */
  | { readonly kind: 'trees'; readonly project: string; readonly digests: readonly string[] }
  | {
      readonly kind: 'names';
      readonly set: readonly (NameReference & NamedContent)[];
      readonly deleted: readonly NameReference[];
    };

/** Returns the inputs that a command with this job spec protects from eviction, or null if the spec has none. */
export function contentKeptBySpec(spec: JobSpec | undefined): KeptByCommand | null {
  return spec?.inputs?.rootDigest === undefined ? null : { kind: 'spec', spec };
}

/**
 * The definition of one kind of command. `apply` first checks whether the command is valid, then
 * whether its proposer may propose this kind, then whether a job may do it with its own token, and then applies it.
 */
export interface CommandDefinition<Command> extends ProposalRule<Command> {
  /** The feature that the cluster must have before the command may be proposed. Commands of version 0.1 have none. */
  readonly feature?: Feature;
  /** Returns the features that the command needs for fields that were added later than the command itself. */
  readonly featuresOfFields?: (command: Command) => UsedFeatures;
  /** Whether a value of this kind from the log has the fields of the command. */
  readonly isValid: Check<Command>;
  /**
   * Returns why a running job may not propose the command with its own token, or null if it may. Without this function,
   * no job may.
   */
  readonly permitJob?: (state: ClusterState, caller: JobCaller, command: Command) => Refusal | null;
  /**
   * Returns what the audit log records when a client proposes the command. The entry's project is the first of
   * `projectsOf`. Nothing is recorded if this is absent or returns null, as for commands that concern only the work of
   * the cluster.
   */
  readonly audit?: (command: Command, state: ClusterState) => AuditedCommand | null;
  /**
   * Returns the content that the command protects from eviction, if any. The proposing node measures it, and refuses a
   * project that would exceed its share.
   */
  readonly keeps?: (command: Command, state: ClusterState) => KeptByCommand | null;
  /**
   * Returns whether the command adds to a table with `isHistory`. The proposing node refuses such a command while a
   * member's memory is full.
   */
  readonly addsHistory?: (command: Command) => boolean;
  /** Changes the state, or refuses and changes nothing. It must be deterministic and total. */
  readonly apply: (changes: ChangeSet, command: Command, caller: Caller) => CommandResult;
  /**
   * Returns the result that the first of two equal proposals had, or null if the state no longer has it. Commands that
   * create something need this function. Without it, the result is just `ok`.
   */
  readonly repeat?: (state: ClusterState, command: Command, by: Caller) => CommandResult | null;
}

/**
 * The type of the commands of a definition. If `apply` calls a function that uses this type, `apply` must declare its
 * return type, or the inference is circular.
 */
export type CommandOf<Definition> = Definition extends { readonly isValid: Check<infer Command> } ? Command : never;

/** Declares a command. Its type and its validation both follow from `fields`. */
export function defineLogCommand<const Kind extends string, All extends Fields>({
  fields,
  ...rules
}: { readonly kind: Kind; readonly fields: All } & NoInfer<
  Omit<CommandDefinition<Variant<Kind, All>>, 'kind' | 'isValid'>
>): CommandDefinition<Variant<Kind, All>> {
  // The kind needs no check, because the definition is found by it.
  return { ...rules, isValid: shape(fields) as Check<Variant<Kind, All>> };
}
