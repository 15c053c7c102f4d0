import { Rejection } from '../../../../src/base/errors.ts';

/** A position in a file. Lines and columns count from 1. */
export interface Position {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** An error or warning about a position in the configuration. */
export interface ConfigProblem extends Position {
  readonly message: string;
}

/** The error for a configuration from which GitLab would create no pipeline. */
export class InvalidConfig extends Error {
  override readonly name = 'InvalidConfig';
  readonly problems: readonly ConfigProblem[];

  constructor(problems: readonly ConfigProblem[]) {
    super(problems.map(formatProblem).join('\n'));
    this.problems = problems;
  }
}

/**
 * The error for a configuration that exceeds a limit. It ends the search for further problems, which would do the very
 * work that the limit prevents.
 */
export class LimitExceeded extends InvalidConfig {
  constructor(at: Position, message: string) {
    super([{ ...at, message }]);
  }
}

/** Formats a problem as compilers do, so that editors can jump to its position. */
export function formatProblem({ file, line, column, message }: ConfigProblem): string {
  return `${file}:${line}:${column}: ${message}`;
}

/** Returns the problems of an `InvalidConfig`, and rethrows any other error. */
export function configProblems(error: unknown): readonly ConfigProblem[] {
  if (error instanceof InvalidConfig) return error.problems;
  throw error;
}

export function distinctProblems(problems: readonly ConfigProblem[]): ConfigProblem[] {
  return [...new Map(problems.map((problem) => [formatProblem(problem), problem])).values()];
}

/** Throws an `InvalidConfig` with a single problem. */
export function fail(at: Position, message: string): never {
  throw new InvalidConfig([{ ...at, message }]);
}

/** Throws an `InvalidConfig` with the distinct problems, if there are any. */
export function failOn(problems: readonly ConfigProblem[]): void {
  if (problems.length === 0) return;
  throw new InvalidConfig(distinctProblems(problems));
}

/**
 * Maps the items like `Array.map`, but continues after an `InvalidConfig`, so that all problems are reported together.
 */
export function mapAll<Item, Result>(items: Iterable<Item>, convert: (item: Item) => Result): Result[] {
  const failures = new Set<InvalidConfig>();
  const results: Result[] = [];
  for (const item of items) {
    try {
      results.push(convert(item));
    } catch (error) {
      if (!(error instanceof InvalidConfig) || error instanceof LimitExceeded) throw error;
      failures.add(error);
    }
  }
  failOn([...failures].flatMap(({ problems }) => problems));
  return results;
}

/** Awaits the promises like `Promise.all`, but reports the problems of all that fail. */
export async function awaitAll<Result>(promises: readonly Promise<Result>[]): Promise<Result[]> {
  return mapAll(await Promise.allSettled(promises), (result) => {
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  });
}

/** Throws a `Rejection` for an error whose position is not known here. `locateRejection` adds the position. */
export function reject(message: string): never {
  throw new Rejection('invalidRequest', message);
}

/** Runs `work`, and reports a `Rejection` from it as a problem at the given position. */
export async function locateRejection<Result>(at: Position, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof Rejection) fail(at, error.message);
    throw error;
  }
}
