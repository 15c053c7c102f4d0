import { stringify } from 'yaml';
import type { RepositoryFiles } from '../../../../../layers/gitlab/pipelines/config/config.ts';
import { InvalidConfig } from '../../../../../layers/gitlab/pipelines/config/problem.ts';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import type { PlannedJob, PlanRequest } from '../../../../../layers/gitlab/pipelines/plan/plan.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { CiVariable } from '../../../../../layers/gitlab/rules/job/variables.ts';
import { variableList } from '../../../../support/variable-lists.ts';

export type Texts = Readonly<Record<string, string>>;
/** YAML, or what it parses to. */
type Source = string | object;

export interface Situation {
  readonly event?: Texts;
  readonly files?: Texts;
  /** The paths that differ from the base of the event. Only `old.c` differs from the ref `stable`. */
  readonly changes?: readonly string[];
  readonly project?: readonly CiVariable[];
  readonly pipeline?: readonly CiVariable[];
}

export const BRANCH = { CI_PIPELINE_SOURCE: 'push', CI_COMMIT_BRANCH: 'main', CI_PROJECT_PATH: 'group/demo' };

export function job(keywords: object = {}): object {
  return { script: 'make', ...keywords };
}

export function requestOf(source: Source, situation: Situation = {}): PlanRequest {
  const { event = BRANCH, files, changes = null, project = [], pipeline = [] } = situation;
  const text = typeof source === 'string' ? source : stringify(source, { aliasDuplicateObjects: false });
  const missing = (name: string): Promise<never> =>
    Promise.reject(new Rejection('invalidRequest', `${name} is unknown`));
  const otherProject = async (path: string): Promise<RepositoryFiles> =>
    path === 'group/lib' ? repositoryOf({ 'lib.c': '' }) : missing(path);
  return {
    root: { kind: 'file', path: 'ci.yml' },
    inputs: {},
    repository: repositoryOf({ 'ci.yml': text, ...files }),
    others: { project: otherProject, remote: missing, template: missing, component: missing },
    variables: { predefined: variableList(event), project, pipeline },
    changes: async (ref) => (ref === null ? changes : ref === 'stable' ? ['old.c'] : missing(ref)),
  };
}

export async function jobsOf(source: Source, situation?: Situation): Promise<readonly PlannedJob[]> {
  return (await planPipeline(requestOf(source, situation))).plan?.jobs ?? [];
}

export async function namesOf(source: Source, situation?: Situation): Promise<string[]> {
  return (await jobsOf(source, situation)).map(({ name }) => name);
}

/** Plans a configuration whose only job is `a`. */
export async function planOne(keywords: object, situation?: Situation): Promise<PlannedJob | undefined> {
  return (await jobsOf({ a: job(keywords) }, situation))[0];
}

export async function problemsOf(source: Source): Promise<string[]> {
  try {
    await jobsOf(source);
    return [];
  } catch (error) {
    if (error instanceof InvalidConfig) return error.message.split('\n');
    throw error;
  }
}

function repositoryOf(files: Texts): RepositoryFiles {
  return {
    paths: async () => Object.keys(files).toSorted(),
    read: async (path) => (files[path] === undefined ? null : Buffer.from(files[path])),
  };
}
