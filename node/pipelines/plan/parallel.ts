import { Rejection } from '../../../src/base/errors.ts';
import type { Variable } from '../../../src/gitlab/job/variables.ts';
import { type JobKeywords, listOf, type Matrix } from './keywords.ts';

/** One of the jobs that a definition stands for. */
export interface Variant {
  readonly name: string;
  /** Null: the definition has no `parallel`. The index counts from 1. */
  readonly node: { readonly index: number; readonly total: number } | null;
  readonly matrix: readonly Variable[];
}

const MAX_MATRIX_JOBS = 200;

/** @throws Rejection for an invalid matrix */
export function variantsOf(name: string, parallel: JobKeywords['parallel']): readonly Variant[] {
  if (parallel === undefined) return [{ name, node: null, matrix: [] }];
  if (typeof parallel === 'number') {
    return Array.from({ length: parallel }, (_, index) => ({
      name: `${name} ${index + 1}/${parallel}`,
      node: { index: index + 1, total: parallel },
      matrix: [],
    }));
  }
  return combinationsOf(parallel.matrix).map((matrix, index, all) => ({
    name: `${name}: [${matrix.map(({ value }) => value).join(', ')}]`,
    node: { index: index + 1, total: all.length },
    matrix,
  }));
}

/** Replaces `$[[ matrix.NAME ]]`. @throws Rejection for a name that the matrix does not have */
export function interpolateMatrix(text: string, { matrix }: Variant): string {
  return text.replaceAll(/\$\[\[\s*matrix\.([\w-]+)\s*\]\]/g, (_, name: string) => {
    const variable = matrix.find(({ key }) => key === name);
    if (variable === undefined) {
      throw new Rejection('invalidRequest', `'${name}' does not exist in matrix configuration`);
    }
    return variable.value;
  });
}

function combinationsOf(matrix: Matrix): readonly (readonly Variable[])[] {
  const entries = matrix.map((entry) => Object.entries(entry).map(([key, values]) => axisOf(key, listOf(values))));
  const sizes = entries.map((axes) => axes.reduce((size, axis) => size * axis.length, 1));
  if (sizes.reduce((sum, size) => sum + size, 0) > MAX_MATRIX_JOBS) {
    throw new Rejection('tooLarge', `matrix generates too many jobs (maximum is ${MAX_MATRIX_JOBS})`);
  }
  return entries.flatMap((axes) =>
    axes.reduce<Variable[][]>((rows, axis) => rows.flatMap((row) => axis.map((one) => [...row, one])), [[]]),
  );
}

function axisOf(key: string, values: readonly string[]): readonly Variable[] {
  if (values.length === 0) {
    throw new Rejection('invalidRequest', `matrix variable ${key} has no values`);
  }
  return values.map((value) => ({ key, value }));
}
