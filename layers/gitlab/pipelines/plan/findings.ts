import { Rejection } from '../../../../src/base/errors.ts';
import type { Config, KeyPath } from '../config/config.ts';
import { formatProblem, InvalidConfig, type ConfigProblem } from '../config/problem.ts';

/** Collects the problems of a configuration, each once, so that all of them can be reported together. */
export class Findings {
  readonly #config: Config;
  readonly #problems = new Map<string, ConfigProblem>();

  constructor(config: Config) {
    this.#config = config;
  }

  /** Returns the problems, sorted by file and line. */
  list(): ConfigProblem[] {
    return [...this.#problems.values()].toSorted((a, b) => a.file.localeCompare(b.file) || a.line - b.line);
  }

  add(path: KeyPath, message: string): void {
    const problem = { ...this.#config.positionOf(path), message };
    this.#problems.set(formatProblem(problem), problem);
  }

  /** Adds a problem whose message begins with the path of the keyword, such as `jobs:test:rules:if`. */
  invalid(path: KeyPath, message: string): void {
    const keys = path.filter((key) => typeof key === 'string');
    this.add(path, `${this.#config.jobs.has(String(path[0])) ? 'jobs:' : ''}${keys.join(':')} ${message}`);
  }

  /** Records a rejection, and throws any other error again. */
  caught(path: KeyPath, error: unknown): void {
    if (!(error instanceof Rejection)) throw error;
    this.invalid(path, error.message);
  }

  /** Returns the result of `read`. If that throws a rejection, records it and returns null. */
  attempt<T>(path: KeyPath, read: () => T): T | null {
    try {
      return read();
    } catch (error) {
      this.caught(path, error);
      return null;
    }
  }

  /** Throws an `InvalidConfig` if any problem was recorded. */
  throwIfAny(): void {
    if (this.#problems.size > 0) throw new InvalidConfig(this.list());
  }
}

/** Formats the position of a keyword as `FILE:LINE`, for explanations. */
export function formatFileAndLine(config: Config, path: KeyPath): string {
  const { file, line } = config.positionOf(path);
  return `${file}:${line}`;
}
