import type { Test } from '../../../../../src/testing/test.ts';
import type { TestPatterns } from '../../settings/settings.ts';

/** Finds the execution in the source of a regular expression, as in `\(module@execution\)` or `\(:task\)`. */
const NAMED_EXECUTION = /(?<=\\\()[\w.\\-]*[@:][\w.:\\-]+(?=\\\))/g;
/**
 * Finds a character in the source of a regular expression that only an execution can match, because no class name has
 * it.
 */
const ABOUT_EXECUTION = /\\\(|\[\(\]|@|(?<!\(\?):/;
/** An expression that is plain up to the parenthesis, so that this first part must match the class. */
const CLASS_BEFORE_EXECUTION = /^(\^?(?:[\w.]|\\\.)+) \\\([^|]*$/;

/** An outer class, and the part of the build that has run it: `module@execution` in Maven, or `:task` in Gradle. */
interface Execution {
  readonly className: string;
  readonly execution: string;
}

/**
 * Applies `--filter` and `--exclude` to the executions of classes. A class that a build runs several times, as in two
 * modules, also has the ids `CLASS (EXECUTION)`. These are known only after the build has run.
 */
export class ExecutionFilter {
  readonly #filters: readonly RegExp[];
  readonly #exclusions: readonly RegExp[];

  constructor({ filter, exclude }: TestPatterns = { filter: [], exclude: [] }) {
    this.#filters = filter.map((source) => new RegExp(source));
    this.#exclusions = exclude.map((source) => new RegExp(source));
  }

  /**
   * Returns whether a filter may select the class only by one of its executions. The class has to run to find that out.
   */
  isUndecided(className: string): boolean {
    if (this.#filters.some((filter) => filter.test(className))) return false;
    return this.#filters.some(({ source }) => {
      const classPart = CLASS_BEFORE_EXECUTION.exec(source)?.[1];
      return classPart === undefined ? ABOUT_EXECUTION.test(source) : new RegExp(`${classPart}$`).test(className);
    });
  }

  /** Returns the ids that need not run at all, because an exclusion matches them and names their execution in full. */
  excludedIds(tests: readonly Test[]): readonly string[] {
    return this.#exclusions.flatMap((pattern) => {
      const executions = pattern.source.match(NAMED_EXECUTION)?.map((name) => name.replaceAll('\\', '')) ?? [];
      const ids = executions.flatMap((execution) => tests.map(({ id }) => idOf({ className: id, execution })));
      return ids.filter((id) => pattern.test(id));
    });
  }

  /** Returns Java's regular expressions for the ids of the executions that may run although they do not count. */
  uncountedIds(): readonly string[] {
    if (this.#filters.some(({ source }) => ABOUT_EXECUTION.test(source))) return ['.*'];
    return this.#exclusions.map(({ source }) => String.raw`(?=\S+ \(\S+\)$).*(?:${source}).*`);
  }

  /**
   * Returns whether the results of an execution count.
   * @param all the executions of its batch
   */
  counts(candidate: Execution, all: readonly Execution[]): boolean {
    const matches = (pattern: RegExp): boolean => pattern.test(idOf(candidate));
    const isRepeated = (): boolean =>
      all.some(({ className, execution }) => className === candidate.className && execution !== candidate.execution);
    if (this.isUndecided(candidate.className) && !this.#filters.some(matches)) {
      // A filter for classes may have selected a suite class, whose members are reported under their own names.
      return this.#filters.some(({ source }) => !ABOUT_EXECUTION.test(source)) && !isRepeated();
    }
    // Only a class with several executions has them in its ids. Otherwise `test` would exclude all in `a@default-test`.
    return !(this.#exclusions.some(matches) && isRepeated());
  }
}

function idOf({ className, execution }: Execution): string {
  return `${className} (${execution})`;
}
