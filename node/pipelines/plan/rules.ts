import type { Config, KeyPath } from '../config/config.ts';
import type { Variables } from '../../../src/gitlab/job/variables.ts';
import { type Clause, CLAUSES, type Conditions } from './conditions.ts';
import { type Findings, placeOf } from './findings.ts';
import { fileConditionOf, type Rule } from './keywords.ts';

export interface RuleContext {
  readonly config: Config;
  readonly conditions: Conditions;
  readonly findings: Findings;
}

/** Whether a job or a pipeline is created. The reason quotes conditions as written, so it has no private value. */
export type Decision = Inclusion | { readonly kind: 'excluded'; readonly reason: string };

export interface Inclusion {
  readonly kind: 'included';
  readonly reason: string;
  /** The rule that matched. It is empty if there are no rules. */
  readonly rule: Rule;
  readonly path: KeyPath;
}

const MAX_EXPLAINED_RULES = 5;

/** The first rule that matches decides. @param path of the list of rules */
export async function decideByRules(
  { config, conditions, findings }: RuleContext,
  rules: readonly Rule[],
  path: KeyPath,
  variables: Variables,
): Promise<Decision> {
  const misses: string[] = [];
  for (const [index, rule] of rules.entries()) {
    const rulePath = [...path, index];
    const place = placeOf(config, rulePath);
    try {
      const unmet = await conditions.unmetClause(rule, variables);
      if (unmet === null) return decisionOf(rule, rulePath, place);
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

export function includedWithoutRule(reason: string): Inclusion {
  return { kind: 'included', reason, rule: {}, path: [] };
}

/** For `include:rules`. @throws Rejection */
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

function decisionOf(rule: Rule, path: KeyPath, place: string): Decision {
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
