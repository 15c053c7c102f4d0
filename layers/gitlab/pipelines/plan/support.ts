// This module reports the keywords that depend on a GitLab server or on its runners.
import { isObject } from '../../../../src/base/checks.ts';
import type { ConfigProblem } from '../config/problem.ts';
import type { Definition, Definitions } from './definitions.ts';
import { Findings } from './findings.ts';
import { isList, needsOf } from './keywords.ts';

/** The keywords that make a job fail, each with the advice or reason for its message. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  secrets: 'use masked variables instead',
  identity: 'use id_tokens instead',
  run: 'use script instead',
  inputs: 'use variables instead',
  dast_configuration: 'the profiles are stored on a GitLab server',
  'needs:project': 'the artifacts of other projects are stored on a GitLab server',
};

/** The keywords that only cause a warning, each with what happens instead. */
const IGNORED: Readonly<Record<string, string>> = {
  release: 'no release is created',
  pages: 'the site is kept as an artifact, but not published',
  'environment:auto_stop_in': 'the environment is not stopped automatically',
  'environment:kubernetes': 'there is no agent for Kubernetes',
  'only:kubernetes': 'it never matches',
  'except:kubernetes': 'it never matches',
  'image:pull_policy': 'the cluster decides when it looks for a newer image',
  'image:kubernetes': 'jobs do not run on Kubernetes',
  'services:pull_policy': 'the cluster decides when it looks for a newer image',
  'services:kubernetes': 'jobs do not run on Kubernetes',
};

/** Returns whether a formatted warning says that a job would pass without creating its release. */
export function isReleaseWarning(message: string): boolean {
  return message.endsWith(`release needs GitLab: ${IGNORED['release']}`);
}

/** Returns the reason why a job with a script cannot run, or null if it can. */
export function unsupportedScript(definition: Definition): string | null {
  const [first] = usedOf(UNSUPPORTED, definition);
  return first === undefined ? null : unsupported(...first);
}

/** Returns the reason why a trigger job without a child pipeline cannot run. */
export function unsupportedTrigger({ keywords }: Definition): string {
  const keyword = needsOf(keywords.needs).some(({ job }) => job === undefined) ? 'needs:pipeline' : 'trigger:project';
  return unsupported(keyword, 'pipelines of other projects need a GitLab server');
}

/** Returns a warning for each ignored or unsupported keyword of the jobs. */
export function warningsOf({ config }: Definitions, jobs: Iterable<Definition>): ConfigProblem[] {
  const warnings = new Findings(config);
  for (const definition of jobs) {
    const warn = (keyword: string, message: string): void => {
      const [first = '', ...rest] = keyword.split(':');
      warnings.add([...definition.pathOf(first), ...rest], message);
    };
    const { name, kind, keywords } = definition;
    const withPages = { ...definition, keywords: { pages: name === 'pages', ...keywords } };
    for (const [keyword, effect] of usedOf(IGNORED, withPages)) warn(keyword, `${keyword} needs GitLab: ${effect}`);
    for (const [keyword, advice] of usedOf(UNSUPPORTED, definition)) warn(keyword, unsupported(keyword, advice));
    if (kind === 'trigger' && !isSet(keywords, ['trigger', 'include'])) warn('trigger', unsupportedTrigger(definition));
  }
  return warnings.list();
}

function unsupported(keyword: string, advice: string): string {
  return `${keyword} is not supported: ${advice}`;
}

function usedOf(table: Readonly<Record<string, string>>, { keywords }: Definition): readonly [string, string][] {
  return Object.entries(table).filter(([keyword]) => isSet(keywords, keyword.split(':')));
}

function isSet(value: unknown, keys: readonly string[]): boolean {
  if (isList(value)) return value.some((item) => isSet(item, keys));
  const [key, ...rest] = keys;
  if (key === undefined) return isObject(value) ? Object.keys(value).length > 0 : Boolean(value);
  return isObject(value) && isSet(value[key], rest);
}
