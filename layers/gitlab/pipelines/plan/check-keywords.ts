// These checks find what GitLab rejects for every event, although its schema accepts it.
import type { KeyPath } from '../config/config.ts';
import { parseExpression, parsePattern } from '../variables/expression.ts';
import type { Definition } from './definitions.ts';
import { durationMs } from './duration.ts';
import { checkEnvironment } from './environment.ts';
import type { Findings } from './findings.ts';
import { fileConditionOf, GLOBAL_DEFAULTS, listOf, type Rule } from './keywords.ts';
import type { GraphContext } from './needs.ts';
import { policyOf } from './policy.ts';
import { publishedFolder } from './script-job.ts';

const MAX_NAME_LENGTH = 255;
const MAX_RULE_PATHS = 50;
const MAX_CACHES = 4;
const MAX_TAGS = 50;
const MAX_DELAY = '1 week';
const MAX_TIMEOUT = '1 month';
const TRIGGER_WHEN = ['on_success', 'on_failure', 'always', 'manual'];
const ALLOWED_WHEN = { trigger: TRIGGER_WHEN, script: [...TRIGGER_WHEN, 'delayed'] };
const TRIGGER_KEYWORDS = new Set([
  'allow_failure',
  'description',
  'environment',
  'except',
  'extends',
  'inherit',
  'interruptible',
  'manual_confirmation',
  'needs',
  'only',
  'parallel',
  'resource_group',
  'rules',
  'stage',
  'trigger',
  'variables',
  'when',
]);

export function checkKeywords(context: GraphContext): void {
  const { findings } = context;
  checkGlobals(context);
  for (const definition of context.jobs.values()) {
    checkJob(context, definition);
    checkConditions(findings, definition);
    checkEnvironment(context, definition);
    if (definition.kind === 'trigger') checkTriggerJob(findings, definition);
    else checkScriptJob(findings, definition);
  }
}

function checkGlobals({ globals, jobs, findings }: GraphContext): void {
  if (jobs.size === 0) findings.add([], 'jobs config should contain at least one visible job');
  for (const key of GLOBAL_DEFAULTS) {
    if (key in globals && key in (globals.default ?? {})) {
      findings.invalid([key], 'is defined both at the top level and in `default`');
    }
  }
  for (const [key, variable] of Object.entries(globals.variables ?? {})) {
    if (typeof variable !== 'object' || variable.options?.includes(String(variable.value)) !== false) continue;
    findings.invalid(['variables', key], 'value must be present in options');
  }
  listOf(globals.workflow?.rules).forEach((rule, index) => checkRule(findings, rule, ['workflow', 'rules', index]));
}

function checkJob({ stages, groups, findings }: GraphContext, { name, kind, stage, keywords }: Definition): void {
  if (groups.get(name)?.some(({ length }) => length > MAX_NAME_LENGTH)) {
    findings.invalid([name], `name is too long (maximum is ${MAX_NAME_LENGTH} characters)`);
  }
  if (!stages.includes(stage)) {
    findings.add(
      [name, 'stage'],
      `${name} job: chosen stage ${stage} does not exist; available stages are ${stages.join(', ')}`,
    );
  }
  if (keywords.when !== undefined && !ALLOWED_WHEN[kind].includes(keywords.when)) {
    findings.invalid([name, 'when'], `should be one of: ${ALLOWED_WHEN[kind].join(', ')}`);
  }
  if (keywords.rules === undefined) checkDelay(findings, keywords, [name]);
}

function checkConditions(findings: Findings, { name, keywords }: Definition): void {
  listOf(keywords.rules).forEach((rule, index) => checkRule(findings, rule, [name, 'rules', index]));
  for (const key of ['only', 'except', 'start_in']) {
    if (keywords.rules && key in keywords) findings.invalid([name, key], 'may not be used with `rules`');
  }
  for (const key of ['only', 'except'] as const) {
    const { refs = [], variables = [] } = policyOf(keywords[key]);
    variables.forEach((text, index) => findings.attempt([name, key, 'variables', index], () => parseExpression(text)));
    for (const [pattern = ''] of refs.map((ref) => ref.split('@'))) {
      if (!pattern.startsWith('/') || parsePattern(pattern) !== null) continue;
      findings.invalid([name, key], `should have strings or regular expressions in RE2 syntax: ${pattern}`);
    }
  }
}

function checkRule(findings: Findings, rule: Rule, path: KeyPath): void {
  const condition = rule.if;
  if (condition !== undefined) findings.attempt([...path, 'if'], () => parseExpression(condition));
  for (const key of ['changes', 'exists'] as const) {
    const { paths = [] } = fileConditionOf(rule[key] ?? []);
    if (paths.length > MAX_RULE_PATHS) {
      findings.invalid([...path, key], `has too many entries (maximum ${MAX_RULE_PATHS})`);
    }
  }
  checkDelay(findings, rule, path);
}

function checkDelay(
  findings: Findings,
  { when, start_in: delay }: Pick<Rule, 'when' | 'start_in'>,
  owner: KeyPath,
): void {
  const path = [...owner, 'start_in'];
  if (when === 'delayed') checkDuration(findings, delay ?? '', MAX_DELAY, path);
  else if (delay !== undefined) findings.invalid(path, 'must be blank without `when: delayed`');
}

function checkDuration(findings: Findings, text: string, limit: string, path: KeyPath): void {
  const ms = findings.attempt(path, () => durationMs(text));
  if (ms !== null && ms > durationMs(limit)) findings.invalid(path, `should not exceed the limit of ${limit}`);
}

function checkTriggerJob(findings: Findings, { name, keywords }: Definition): void {
  for (const key of new Set(Object.keys(keywords)).difference(TRIGGER_KEYWORDS)) {
    findings.add([name, key], `jobs:${name} config contains unknown keys: ${key} (not allowed in a trigger job)`);
  }
  if (typeof keywords.allow_failure === 'object') {
    findings.invalid([name, 'allow_failure'], 'should be a boolean value');
  }
}

function checkScriptJob(findings: Findings, definition: Definition): void {
  const { name, keywords, pathOf } = definition;
  const { script, run, timeout, coverage, tags = [], publish } = keywords;
  if (!script?.length && !run) {
    findings.invalid([name], 'config should implement the script:, run:, or trigger: keyword');
  }
  if (script && run) findings.invalid([name, 'run'], 'may not be used with `script`');
  if (timeout !== undefined) checkDuration(findings, timeout, MAX_TIMEOUT, pathOf('timeout'));
  if (coverage && !parsePattern(coverage.trim())) {
    findings.invalid([name, 'coverage'], 'must be a regular expression in RE2 syntax');
  }
  if (tags.length > MAX_TAGS) findings.invalid(pathOf('tags'), `has too many entries (maximum ${MAX_TAGS})`);
  if (publish && !publishedFolder(definition)) {
    findings.invalid([name, 'publish'], 'can only be used within a `pages` job');
  }
  const expiry = keywords.artifacts?.expire_in ?? 'never';
  if (!/^never$/i.test(expiry)) findings.attempt([...pathOf('artifacts'), 'expire_in'], () => durationMs(expiry));
  checkCaches(findings, definition);
}

function checkCaches(findings: Findings, { keywords, pathOf }: Definition): void {
  const caches = listOf(keywords.cache);
  if (caches.length > MAX_CACHES) findings.invalid(pathOf('cache'), `no more than ${MAX_CACHES} caches can be created`);
  if (caches.some(({ key }) => typeof key === 'object' && !key.files === !key.files_commits)) {
    findings.invalid([...pathOf('cache'), 'key'], 'must have either files or files_commits');
  }
}
