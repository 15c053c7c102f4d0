import { Rejection } from '../../../../src/base/errors.ts';
import type { ValuePart, Variables } from '../../rules/job/variables.ts';
import type { Config, KeyPath, RepositoryFiles } from '../config/config.ts';
import { type Expression, parseExpression, UnknownValue } from '../variables/expression.ts';
import { type Findings, formatFileAndLine } from './findings.ts';
import { type FileCondition, fileConditionOf, type Rule } from './keywords.ts';
import { matchesGlobs, matchesRegexp } from './path-patterns.ts';
import type { PlanRequest } from './plan.ts';

export interface RuleContext {
  readonly config: Config;
  readonly conditions: Conditions;
  readonly findings: Findings;
}

/** Whether a job or a pipeline is created. The reason quotes conditions as written, so it has no private value. */
export type InclusionDecision = Inclusion | { readonly kind: 'excluded'; readonly reason: string };

export interface Inclusion {
  readonly kind: 'included';
  readonly reason: string;
  /** The rule that matched, or an empty one if there are no rules. */
  readonly rule: Rule;
  readonly path: KeyPath;
}

type Clause = (typeof CLAUSES)[number];

type Sources = Pick<PlanRequest, 'repository' | 'others' | 'changes' | 'onUnknownValue'>;

const MAX_EXPLAINED_RULES = 5;

const CLAUSES = ['if', 'changes', 'exists'] as const;

/**
 * Decides by the first rule that matches whether a job or pipeline is created.
 * @param path the path of the list of rules
 */
export async function decideByRules(
  { config, conditions, findings }: RuleContext,
  rules: readonly Rule[],
  path: KeyPath,
  variables: Variables,
): Promise<InclusionDecision> {
  const misses: string[] = [];
  for (const [index, rule] of rules.entries()) {
    const rulePath = [...path, index];
    const place = formatFileAndLine(config, rulePath);
    try {
      const unmet = await conditions.unmetClause(rule, variables);
      if (unmet === null) return decideByMatch(rule, rulePath, place);
      misses.push(`${place} (${quoteClause(rule, unmet)})`);
    } catch (error) {
      findings.caught(rulePath, error);
      break;
    }
  }
  const omitted = misses.splice(MAX_EXPLAINED_RULES).length;
  if (omitted > 0) misses.push(`and ${omitted} more`);
  return { kind: 'excluded', reason: `no rule matches: ${misses.join(', ') || 'the list is empty'}` };
}

/** Returns the decision to create a job or pipeline that has no `rules`. */
export function includedWithoutRule(reason: string): Inclusion {
  return { kind: 'included', reason, rule: {}, path: [] };
}

/**
 * Returns whether `include:rules` allow an include.
 * @throws Rejection
 */
export async function allowsInclude(
  conditions: Conditions,
  rules: readonly Rule[],
  variables: Variables,
): Promise<boolean> {
  for (const rule of rules) {
    if ((await conditions.unmetClause(rule, variables)) === null) return rule.when !== 'never';
  }
  return false;
}

function decideByMatch(rule: Rule, path: KeyPath, place: string): InclusionDecision {
  const clauses = CLAUSES.filter((clause) => clause in rule).map((clause) => quoteClause(rule, clause));
  const reason = `the rule at ${place} matches (${clauses.join('; ') || 'no condition'})`;
  if (rule.when === 'never') return { kind: 'excluded', reason: `${reason} and has when: never` };
  return { kind: 'included', reason, rule, path };
}

function quoteClause(rule: Rule, clause: Clause): string {
  if (clause === 'if') return `if: ${rule.if?.trim().replaceAll(/\s+/g, ' ')}`;
  const { paths = [], regexp, compare_to: base } = fileConditionOf(rule[clause] ?? []);
  return `${clause}: ${regexp ?? paths.join(', ')}${base === undefined ? '' : `, compared to ${base}`}`;
}

/** Evaluates the conditions of rules for one event. Many jobs share their rules, so the results are cached. */
export class Conditions {
  readonly #sources: Sources;
  readonly #expressions = new Map<string, Expression>();
  readonly #changes = new Map<string | null, Promise<readonly string[] | null>>();
  readonly #results = new Map<string, Promise<boolean>>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /**
   * Returns the first clause that is false, or null if the rule matches.
   * @throws Rejection
   */
  async unmetClause(rule: Rule, variables: Variables): Promise<Clause | null> {
    if (rule.if !== undefined && !this.holds(rule.if, variables)) return 'if';
    if (rule.changes && !(await this.#hasChanged(fileConditionOf(rule.changes), variables))) return 'changes';
    if (rule.exists && !(await this.#exists(this.#expand(fileConditionOf(rule.exists), variables)))) return 'exists';
    return null;
  }

  async #hasChanged(condition: FileCondition, variables: Variables): Promise<boolean> {
    // If every pattern matches, the values of its variables are not needed.
    const matchesAll = condition.compare_to === undefined && (await this.#changesSince(null)) === null;
    return matchesAll || (await this.changed(this.#expand(condition, variables)));
  }

  /**
   * Only the paths may use private variables, because messages quote the other fields.
   * @throws Rejection
   */
  #expand({ paths = [], ...texts }: FileCondition, variables: Variables): FileCondition {
    const valueOf = (part: ValuePart): string => {
      if (typeof part === 'string') return part;
      if (!part.stored) return part.value;
      this.#sources.onUnknownValue?.(part);
      throw new UnknownValue(part);
    };
    for (const [key, text] of Object.entries(texts)) {
      const hidden = variables.knownParts(text).find((part) => typeof part !== 'string');
      if (hidden !== undefined)
        throw new Rejection('invalidRequest', `${key} cannot use ${hidden.key}, which is private or a file`);
    }
    return {
      ...Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, variables.expandKnown(text)])),
      paths: paths.map((path) => variables.knownParts(path).map(valueOf).join('')),
    };
  }

  #changesSince(compareTo: string | null): Promise<readonly string[] | null> {
    return this.#changes.getOrInsertComputed(compareTo, this.#sources.changes);
  }

  holds(expression: string, variables: Variables): boolean {
    try {
      return this.#expressions.getOrInsertComputed(expression, parseExpression)(variables);
    } catch (error) {
      if (error instanceof UnknownValue) this.#sources.onUnknownValue?.(error.variable);
      throw error;
    }
  }

  changed(condition: FileCondition): Promise<boolean> {
    return this.#results.getOrInsertComputed(`changes ${JSON.stringify(condition)}`, async () => {
      const paths = await this.#changesSince(condition.compare_to ?? null);
      return paths === null || matches(paths, condition);
    });
  }

  #exists(condition: FileCondition): Promise<boolean> {
    return this.#results.getOrInsertComputed(`exists ${JSON.stringify(condition)}`, async () => {
      const paths = await (await this.#repositoryOf(condition)).paths();
      const isFolder = (glob: string): boolean => glob.endsWith('/') && paths.some((path) => path.startsWith(glob));
      return condition.paths?.some(isFolder) || matches(paths, condition);
    });
  }

  async #repositoryOf({ project, ref }: FileCondition): Promise<RepositoryFiles> {
    return project === undefined ? this.#sources.repository : this.#sources.others.project(project, ref ?? null);
  }
}

function matches(paths: readonly string[], { paths: globs = [], regexp }: FileCondition): boolean {
  return regexp === undefined ? matchesGlobs(paths, globs) : matchesRegexp(paths, regexp);
}
