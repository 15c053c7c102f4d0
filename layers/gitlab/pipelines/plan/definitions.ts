import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import type { Config, KeyPath } from '../config/config.ts';
import type { Findings } from './findings.ts';
import {
  GLOBAL_DEFAULTS,
  type GlobalKeywords,
  inherits,
  type JobKeywords,
  listOf,
  type Matrix,
  needsOf,
} from './keywords.ts';

/** A job as it is written, with the defaults that it inherits. */
export interface Definition {
  readonly name: string;
  readonly kind: 'script' | 'trigger';
  readonly stage: string;
  readonly keywords: JobKeywords;
  /** Returns the path at which a keyword of the job is written: in the job, in `default` or at the top level. */
  pathOf(keyword: string): KeyPath;
}

/** One job that a definition yields. A definition with `parallel` yields several. */
export interface JobInstance extends Variant {
  readonly definition: Definition;
}

/** Everything that a configuration defines, for any event. */
export interface Definitions {
  readonly config: Config;
  readonly globals: GlobalKeywords;
  readonly stages: readonly string[];
  readonly jobs: ReadonlyMap<string, Definition>;
  /** The jobs by name, with `parallel` expanded. */
  readonly instances: ReadonlyMap<string, JobInstance>;
  /** The names of the instances of each definition. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
}

/** What distinguishes one job of a definition from the others that `parallel` creates. */
interface Variant {
  readonly name: string;
  /** The job's index, from 1, among the instances of `parallel`, and their number. Null without `parallel`. */
  readonly node: { readonly index: number; readonly total: number } | null;
  readonly matrix: readonly CiVariable[];
}

const DEFAULT_STAGES = ['build', 'test', 'deploy'];

const MAX_MATRIX_JOBS = 200;

/**
 * Applies the defaults to the jobs of a configuration, and expands `parallel`.
 * @throws InvalidConfig if there are too many jobs
 */
export function readDefinitions(config: Config, findings: Findings): Definitions {
  const globals = config.globals as GlobalKeywords;
  const listed = (globals.stages ?? DEFAULT_STAGES).filter((stage) => !isEdgeStage(stage));
  const jobs = new Map(config.jobs.entries().map(([name, job]) => [name, define(name, job, globals)]));
  const instances = new Map<string, JobInstance>();
  const groups = new Map<string, readonly string[]>();
  for (const [name, definition] of jobs) {
    const variants =
      findings.attempt([name, 'parallel'], () => expandParallel(name, definition.keywords.parallel)) ?? [];
    // If several instances have the same name, GitLab keeps the last one.
    for (const variant of variants) instances.set(variant.name, { ...variant, definition });
    groups.set(name, [...new Set(variants.map((variant) => variant.name))]);
    if (instances.size > LIMITS.pipelineJobs) {
      findings.add([name], `the pipeline has more than ${LIMITS.pipelineJobs} jobs (pipelineJobs)`);
      findings.throwIfAny();
    }
  }
  return { config, globals, stages: ['.pre', ...new Set(listed), '.post'], jobs, instances, groups };
}

/** Returns whether a stage is one of the two built-in stages, which come before and after all others. */
export function isEdgeStage(stage: string): boolean {
  return stage === '.pre' || stage === '.post';
}

function define(name: string, own: JobKeywords, globals: GlobalKeywords): Definition {
  const mirrorsPipeline = needsOf(own.needs).some(({ job }) => job === undefined);
  const kind = own.trigger !== undefined || mirrorsPipeline ? 'trigger' : 'script';
  const defaults = globals.default ?? {};
  const deprecated = GLOBAL_DEFAULTS.filter((key) => key in globals).map((key) => [key, globals[key]] as const);
  const inherited = [...deprecated, ...Object.entries(defaults)].filter(
    ([key]) => inherits(own.inherit?.default, key) && (kind === 'script' || key === 'interruptible'),
  );
  const keywords = { ...Object.fromEntries(inherited), ...own };
  const pathOf = (keyword: string): KeyPath => {
    if (keyword in own || !(keyword in keywords)) return [name, keyword];
    return keyword in defaults ? ['default', keyword] : [keyword];
  };
  return { name, kind, stage: own.stage ?? 'test', keywords, pathOf };
}

/**
 * Returns the jobs that `parallel` makes of a definition, or a single job without it.
 * @throws Rejection for an invalid matrix
 */
export function expandParallel(name: string, parallel: JobKeywords['parallel']): readonly Variant[] {
  if (parallel === undefined) return [{ name, node: null, matrix: [] }];
  if (typeof parallel === 'number') {
    return Array.from({ length: parallel }, (_, index) => ({
      name: `${name} ${index + 1}/${parallel}`,
      node: { index: index + 1, total: parallel },
      matrix: [],
    }));
  }
  return expandMatrix(parallel.matrix).map((matrix, index, all) => ({
    name: `${name}: [${matrix.map(({ value }) => value).join(', ')}]`,
    node: { index: index + 1, total: all.length },
    matrix,
  }));
}

/**
 * Replaces each `$[[ matrix.NAME ]]` by its value.
 * @throws Rejection for a name that the matrix does not have
 */
export function interpolateMatrix(text: string, { matrix }: Variant): string {
  return text.replaceAll(/\$\[\[\s*matrix\.([\w-]+)\s*\]\]/g, (_, name: string) => {
    const variable = matrix.find(({ key }) => key === name);
    if (variable === undefined) {
      throw new Rejection('invalidRequest', `'${name}' does not exist in matrix configuration`);
    }
    return variable.value;
  });
}

function expandMatrix(matrix: Matrix): readonly (readonly CiVariable[])[] {
  const entries = matrix.map((entry) => Object.entries(entry).map(([key, values]) => matrixAxis(key, listOf(values))));
  const sizes = entries.map((axes) => axes.reduce((size, axis) => size * axis.length, 1));
  if (sizes.reduce((sum, size) => sum + size, 0) > MAX_MATRIX_JOBS) {
    throw new Rejection('tooLarge', `matrix generates too many jobs (maximum is ${MAX_MATRIX_JOBS})`);
  }
  return entries.flatMap((axes) =>
    axes.reduce<CiVariable[][]>(
      (rows, axis) => rows.flatMap((row) => axis.map((variable) => [...row, variable])),
      [[]],
    ),
  );
}

function matrixAxis(key: string, values: readonly string[]): readonly CiVariable[] {
  if (values.length === 0) {
    throw new Rejection('invalidRequest', `matrix variable ${key} has no values`);
  }
  return values.map((value) => ({ key, value }));
}
