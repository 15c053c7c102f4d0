// This module evaluates `only` and `except`, whose defaults also apply to jobs that have no conditions.
import { parsePattern } from '../variables/expression.ts';
import type { Variables } from '../../rules/job/variables.ts';
import type { Definition } from './definitions.ts';
import { formatFileAndLine } from './findings.ts';
import { type GlobalKeywords, isList, type Policy } from './keywords.ts';
import { type InclusionDecision, includedWithoutRule, type RuleContext } from './rules.ts';

/** The properties of an event that `only:refs` and `except:refs` can select. */
export interface TriggerEvent {
  readonly kind: 'branch' | 'tag' | 'merge request';
  readonly ref: string;
  readonly source: string;
  readonly project: string;
}

export interface PolicyContext extends RuleContext {
  readonly globals: GlobalKeywords;
  readonly event: TriggerEvent;
}

const DEFAULT_REFS = ['branches', 'tags'];
const KEYS = ['refs', 'variables', 'changes', 'kubernetes'] as const;

export function eventOf(variables: Variables): TriggerEvent {
  const value = (key: string): string => variables.get(key)?.value ?? '';
  const source = value('CI_PIPELINE_SOURCE').replace(/_event$/, '');
  // The source of a child pipeline does not show whether it belongs to a merge request.
  const isMergeRequest = source === 'merge_request' || value('CI_MERGE_REQUEST_IID') || value('CI_MERGE_REQUEST_ID');
  const tag = value('CI_COMMIT_TAG');
  const refKind = tag ? 'tag' : 'branch';
  return {
    kind: isMergeRequest ? 'merge request' : refKind,
    ref: tag || value('CI_COMMIT_BRANCH') || value('CI_COMMIT_REF_NAME'),
    source,
    project: value('CI_PROJECT_PATH'),
  };
}

export function policyOf(keyword: readonly string[] | Policy = {}): Policy {
  return isList(keyword) ? { refs: keyword } : keyword;
}

/** Decides whether a job without rules is created. It is if all keys of `only` match and no key of `except` does. */
export async function decideByPolicy(
  context: PolicyContext,
  { name, keywords }: Definition,
  variables: Variables,
): Promise<InclusionDecision> {
  if (!keywords.only && !context.globals.workflow?.rules && context.event.kind === 'merge request') {
    return { kind: 'excluded', reason: 'without rules or workflow:rules, a job runs only for branches and tags' };
  }
  const reasons: string[] = [];
  for (const keyword of ['only', 'except'] as const) {
    if (keywords[keyword] === undefined) continue;
    const required = keyword === 'only';
    const policy = { ...(required && { refs: DEFAULT_REFS }), ...policyOf(keywords[keyword]) };
    const keys = KEYS.filter((key) => key in policy);
    const subject = `${keyword} at ${formatFileAndLine(context.config, [name, keyword])}`;
    for (const key of keys) {
      if ((await matchesKey(context, policy, key, variables)) === required) continue;
      return {
        kind: 'excluded',
        reason: `${subject} ${required ? 'does not match' : 'matches'} (${quote(policy, [key])})`,
      };
    }
    reasons.push(`${subject} ${required ? 'matches' : 'does not match'} (${quote(policy, keys)})`);
  }
  return includedWithoutRule(reasons.join(', and ') || 'it has no rules');
}

async function matchesKey(
  { conditions, event }: PolicyContext,
  { refs = [], variables: expressions = [], changes = [] }: Policy,
  key: keyof Policy,
  variables: Variables,
): Promise<boolean> {
  switch (key) {
    case 'refs':
      return refs.some((ref) => matchesRef(event, ref));
    case 'variables':
      return expressions.some((expression) => conditions.holds(expression, variables));
    case 'changes':
      return conditions.changed({ paths: changes });
    case 'kubernetes':
      return false;
  }
}

function matchesRef({ kind, ref, source, project }: TriggerEvent, written: string): boolean {
  const [pattern = '', path = project] = written.split('@');
  if (path !== project) return false;
  if (pattern === source || pattern === plural(source)) return true;
  if (kind === 'merge request') return false;
  return pattern === plural(kind) || (parsePattern(pattern)?.matcher(ref).find() ?? pattern === ref);
}

function plural(noun: string): string {
  return noun.endsWith('h') ? `${noun}es` : `${noun}s`;
}

function quote(policy: Policy, keys: readonly (keyof Policy)[]): string {
  return keys.map((key) => `${key}: ${[policy[key]].flat().join(', ')}`).join('; ');
}
