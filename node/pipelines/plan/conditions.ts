import type { Repository } from '../config/repository.ts';
import { type Expression, parseExpression, UnknownValue } from '../variables/expression.ts';
import type { Variables } from '../../../src/gitlab/job/variables.ts';
import { type FileCondition, fileConditionOf, type Rule } from './keywords.ts';
import { matchesGlobs, matchesRegexp } from './path-patterns.ts';
import type { PlanRequest } from './plan.ts';

export const CLAUSES = ['if', 'changes', 'exists'] as const;
export type Clause = (typeof CLAUSES)[number];

type Sources = Pick<PlanRequest, 'repository' | 'others' | 'changes' | 'onUnknownValue'>;

/** Evaluates the conditions of rules for one event. Many jobs share their rules, so the results are cached. */
export class Conditions {
  readonly #sources: Sources;
  readonly #expressions = new Map<string, Expression>();
  readonly #changes = new Map<string | null, Promise<readonly string[] | null>>();
  readonly #results = new Map<string, Promise<boolean>>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** The first clause that is false. Null: the rule matches. @throws Rejection */
  async unmetClause(rule: Rule, variables: Variables): Promise<Clause | null> {
    if (rule.if !== undefined && !this.holds(rule.if, variables)) return 'if';
    if (rule.changes && !(await this.changed(expand(fileConditionOf(rule.changes), variables)))) return 'changes';
    if (rule.exists && !(await this.#exists(expand(fileConditionOf(rule.exists), variables)))) return 'exists';
    return null;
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
      const paths = await this.#changes.getOrInsertComputed(condition.compare_to ?? null, this.#sources.changes);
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

  async #repositoryOf({ project, ref }: FileCondition): Promise<Repository> {
    return project === undefined ? this.#sources.repository : this.#sources.others.project(project, ref ?? null);
  }
}

function matches(paths: readonly string[], { paths: globs = [], regexp }: FileCondition): boolean {
  return regexp === undefined ? matchesGlobs(paths, globs) : matchesRegexp(paths, regexp);
}

function expand({ paths = [], ...texts }: FileCondition, variables: Variables): FileCondition {
  return {
    ...Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, variables.expandKnown(text)])),
    paths: paths.map((path) => variables.expandKnown(path)),
  };
}
