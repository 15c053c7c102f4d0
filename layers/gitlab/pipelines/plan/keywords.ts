// These types describe the keywords that planning reads, in the shapes that GitLab's schema guarantees.
import type { Json } from '../config/config.ts';
import type { KeptFiles } from '../../rules/job/ci-job.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import type { PipelinePlan, PlannedJob } from './plan.ts';

type OneOrMany<T> = T | readonly T[];
type ByName<T> = Readonly<Record<string, T>>;
type When = PlannedJob['when'] | 'never';

export interface GlobalKeywords extends Pick<JobKeywords, (typeof GLOBAL_DEFAULTS)[number] | 'variables'> {
  readonly stages?: readonly string[];
  readonly default?: JobKeywords;
  readonly workflow?: { readonly name?: string; readonly rules?: readonly Rule[]; readonly auto_cancel?: AutoCancel };
}

export interface JobKeywords {
  readonly stage?: string;
  readonly inherit?: { readonly default?: Inheritance; readonly variables?: Inheritance };
  readonly variables?: VariablesKeyword;
  readonly rules?: readonly Rule[];
  readonly only?: readonly string[] | Policy;
  readonly except?: readonly string[] | Policy;
  readonly when?: When;
  readonly start_in?: string;
  readonly manual_confirmation?: string;
  readonly allow_failure?: boolean | { readonly exit_codes: OneOrMany<number> };
  readonly parallel?: number | { readonly matrix: Matrix };
  readonly needs?: readonly (string | NeedKeyword)[];
  readonly dependencies?: readonly string[];
  readonly environment?: string | EnvironmentKeyword;
  readonly resource_group?: string;
  readonly interruptible?: boolean;
  readonly trigger?: string | TriggerKeyword;
  readonly hooks?: { readonly pre_get_sources_script?: OneOrMany<string> };
  readonly before_script?: OneOrMany<string>;
  readonly script?: OneOrMany<string>;
  readonly after_script?: OneOrMany<string>;
  readonly run?: Json;
  readonly image?: string | ImageKeyword;
  readonly services?: readonly (string | ImageKeyword)[];
  readonly tags?: readonly string[];
  readonly timeout?: string;
  readonly retry?: number | 'never' | RetryKeyword;
  readonly artifacts?: ArtifactsKeyword;
  readonly cache?: OneOrMany<CacheKeyword>;
  readonly id_tokens?: ByName<{ readonly aud: OneOrMany<string> }>;
  readonly coverage?: string;
  readonly pages?: boolean | { readonly publish?: string };
  readonly publish?: string;
}

export interface Rule {
  readonly if?: string;
  readonly changes?: readonly string[] | FileCondition;
  readonly exists?: readonly string[] | FileCondition;
  readonly when?: When;
  readonly start_in?: string;
  readonly allow_failure?: JobKeywords['allow_failure'];
  readonly needs?: JobKeywords['needs'];
  readonly variables?: VariablesKeyword;
  readonly interruptible?: boolean;
  readonly auto_cancel?: AutoCancel;
}

export interface FileCondition {
  readonly paths?: readonly string[];
  readonly regexp?: string;
  readonly compare_to?: string;
  readonly project?: string;
  readonly ref?: string;
}

/** The long form of the keywords `only` and `except`. */
export interface Policy {
  readonly refs?: readonly string[];
  readonly variables?: readonly string[];
  readonly changes?: readonly string[];
  readonly kubernetes?: 'active';
}

export type Matrix = readonly ByName<OneOrMany<string>>[];

export interface NeedKeyword {
  readonly job?: string;
  readonly artifacts?: boolean;
  readonly optional?: boolean;
  readonly parallel?: { readonly matrix: Matrix };
  readonly pipeline?: string;
  readonly project?: string;
}

export interface EnvironmentKeyword {
  readonly name: string;
  readonly url?: string;
  readonly action?: string;
  readonly on_stop?: string;
  readonly deployment_tier?: string;
}

export interface ImageKeyword {
  readonly name: string;
  readonly entrypoint?: readonly string[];
  readonly docker?: { readonly user?: string; readonly platform?: string };
  readonly alias?: string;
  readonly command?: readonly string[];
  readonly variables?: VariablesKeyword;
}

export interface CacheKeyword extends Partial<KeptFiles> {
  readonly key?:
    | string
    | number
    | { readonly files?: readonly string[]; readonly files_commits?: readonly string[]; readonly prefix?: string };
  readonly fallback_keys?: readonly string[];
  readonly policy?: string;
  readonly unprotect?: boolean;
}

interface ArtifactsKeyword extends Partial<KeptFiles> {
  readonly expire_in?: string;
  readonly reports?: ByName<OneOrMany<string> | { readonly path?: string }>;
}

interface RetryKeyword {
  readonly max?: number;
  readonly when?: OneOrMany<string>;
  readonly exit_codes?: OneOrMany<number>;
}

interface TriggerKeyword {
  readonly include?: Json;
  readonly project?: string;
  readonly strategy?: 'depend' | 'mirror';
  readonly forward?: { readonly yaml_variables?: boolean; readonly pipeline_variables?: boolean };
}

interface AutoCancel {
  readonly on_new_commit?: PipelinePlan['onNewCommit'];
  readonly on_job_failure?: PipelinePlan['onJobFailure'];
}

type Inheritance = boolean | readonly string[];
type VariablesKeyword = ByName<
  string | { readonly value?: string; readonly expand?: boolean; readonly options?: readonly string[] }
>;

/** The defaults that may also be written at the top level, which is deprecated. */
export const GLOBAL_DEFAULTS = ['image', 'services', 'cache', 'before_script', 'after_script'] as const;

export function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

export function listOf<T>(value: OneOrMany<T> | undefined): readonly T[] {
  if (value === undefined) return [];
  return isList(value) ? value : [value];
}

/** Returns whether a job's `inherit:default` or `inherit:variables` lets it inherit this keyword or variable. */
export function inherits(inheritance: Inheritance | undefined, key: string): boolean {
  return isList(inheritance) ? inheritance.includes(key) : inheritance !== false;
}

export function variablesOfKeyword(keyword: VariablesKeyword = {}): readonly CiVariable[] {
  return Object.entries(keyword).map(([key, written]) => {
    const { value = '', expand = true } = typeof written === 'object' ? written : { value: written };
    return expand ? { key, value } : { key, value, raw: true };
  });
}

export function fileConditionOf(keyword: readonly string[] | FileCondition): FileCondition {
  return isList(keyword) ? { paths: keyword } : keyword;
}

export function needsOf(keyword: JobKeywords['needs']): readonly NeedKeyword[] {
  return listOf(keyword).map((need) => (typeof need === 'string' ? { job: need } : need));
}

export function environmentOf({ environment }: JobKeywords): EnvironmentKeyword | undefined {
  return typeof environment === 'string' ? { name: environment } : environment;
}

export function triggerOf({ trigger = {} }: JobKeywords): TriggerKeyword {
  return typeof trigger === 'string' ? { project: trigger } : trigger;
}
