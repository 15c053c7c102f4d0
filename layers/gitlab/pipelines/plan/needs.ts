import { findCycle } from '../../../../src/base/find-cycle.ts';
import { isObject } from '../../../../src/base/checks.ts';
import type { KeyPath } from '../config/config.ts';
import {
  type Definition,
  type Definitions,
  type JobInstance,
  interpolateMatrix,
  expandParallel,
} from './definitions.ts';
import type { Findings } from './findings.ts';
import { type JobKeywords, listOf, needsOf, triggerOf } from './keywords.ts';

/** An entry of `needs` that refers to one job of the same pipeline. */
export interface ResolvedNeed {
  readonly name: string;
  readonly artifacts: boolean;
  readonly optional: boolean;
  readonly path: KeyPath;
}

/** The definitions of a configuration, and the collector of the problems that the checks find in them. */
export interface GraphContext extends Definitions {
  readonly findings: Findings;
}

/**
 * Resolves `needs` to single jobs. A parallel job is expanded, and jobs of other pipelines are left out.
 * @param owner the path of the job or rule
 */
export function resolveNeeds(
  context: GraphContext,
  instance: JobInstance,
  needs: JobKeywords['needs'],
  owner: KeyPath,
): readonly ResolvedNeed[] {
  return needsOf(needs).flatMap(({ job, parallel, pipeline, project, artifacts = true, optional = false }, index) => {
    if (job === undefined || pipeline !== undefined || project !== undefined) return [];
    const path = [...owner, 'needs', index];
    const names = context.findings.attempt(path, () =>
      expandParallel(job, parallel).flatMap(({ name }) => instancesOf(context, interpolateMatrix(name, instance))),
    );
    return (names ?? []).map((name) => ({ name, artifacts, optional, path }));
  });
}

/** Returns the names of the jobs that a name refers to. The name of a parallel job stands for all its instances. */
export function instancesOf({ groups }: Definitions, name: string): readonly string[] {
  return groups.get(name) ?? [name];
}

/** Checks the references between all defined jobs. */
export function checkReferences(context: GraphContext): void {
  const graph = new Map<string, readonly ResolvedNeed[]>();
  for (const instance of context.instances.values()) {
    const { definition } = instance;
    const { name, keywords } = definition;
    const needs = resolveNeeds(context, instance, keywords.needs, [name]);
    graph.set(instance.name, needs);
    checkNeeds(context, definition, needs);
    checkDependencies(context, definition, needs);
    for (const [index, rule] of listOf(keywords.rules).entries()) {
      checkNeeds(context, definition, resolveNeeds(context, instance, rule.needs, [name, 'rules', index]));
    }
  }
  checkCycles(context.findings, graph);
}

export function checkCycles(findings: Findings, graph: ReadonlyMap<string, readonly ResolvedNeed[]>): void {
  const cycle = findCycle(new Map(graph.entries().map(([job, needs]) => [job, needs.map(({ name }) => name)])));
  if (cycle === null) return;
  const [first, second] = cycle;
  const detail = first === second ? `self-dependency: ${first}` : cycle.join(' needs ');
  const path = graph.get(first)?.find(({ name }) => name === second)?.path;
  findings.add(path ?? [first], `the pipeline has circular dependencies: ${detail}`);
}

function checkNeeds(context: GraphContext, definition: Definition, needs: readonly ResolvedNeed[]): void {
  const seen = new Set<string>();
  for (const { name, optional, path } of needs) {
    if (seen.has(name)) context.findings.add(path, `${definition.name} has the following needs duplicated: ${name}`);
    seen.add(name);
    if (!optional || context.instances.has(name)) checkTarget(context, definition, 'need', name, path);
  }
}

function checkDependencies(context: GraphContext, definition: Definition, needs: readonly ResolvedNeed[]): void {
  const { name, keywords } = definition;
  const needed = new Set(needs.flatMap((need) => [need.name, context.instances.get(need.name)?.definition.name]));
  for (const [index, dependency] of listOf(keywords.dependencies).entries()) {
    const path = [name, 'dependencies', index];
    checkTarget(context, definition, 'dependency', dependency, path);
    if (keywords.needs?.length && !needed.has(dependency)) {
      context.findings.invalid(path, `the ${dependency} should be part of needs`);
    }
  }
  for (const [index, include] of listOf<unknown>(triggerOf(keywords).include).entries()) {
    if (!isObject(include) || typeof include['job'] !== 'string') continue;
    checkTarget(context, definition, 'dependency', include['job'], [name, 'trigger', 'include', index, 'job']);
  }
}

function checkTarget(
  { jobs, instances, stages, findings }: GraphContext,
  from: Definition,
  kind: 'need' | 'dependency',
  name: string,
  path: KeyPath,
): void {
  const target = jobs.get(name) ?? instances.get(name)?.definition;
  if (target === undefined) {
    findings.add(path, `${from.name} job: undefined ${kind}: ${name}`);
  } else if (stages.includes(from.stage) && stages.indexOf(target.stage) > stages.indexOf(from.stage)) {
    findings.add(path, `${from.name} job: ${kind} ${name} is not defined in current or prior stages`);
  }
}
