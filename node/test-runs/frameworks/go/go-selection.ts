import { RE2JS, RE2JSException } from 're2js';
import { Rejection } from '../../../../src/base/errors.ts';

/** A pattern such as `A/x|B` has the alternatives `A/x` and `B`. */
interface Alternative {
  readonly test: RE2JS;
  /** One expression for each level. */
  readonly subtests: readonly string[];
}

/** The tests that the flags `-run` and `-skip` select. */
export class GoSelection {
  readonly #run: readonly Alternative[];
  readonly #skip: readonly Alternative[];

  /** @param flags of a test binary @throws Rejection for an invalid pattern */
  constructor(flags: readonly string[]) {
    const valueOf = (prefix: string): string =>
      flags.findLast((flag) => flag.startsWith(prefix))?.slice(prefix.length) ?? '';
    const skip = valueOf('-test.skip=');
    this.#run = alternativesOf(valueOf('-test.run='));
    this.#skip = skip === '' ? [] : alternativesOf(skip);
  }

  has(name: string): boolean {
    return firstMatch(this.#run, name) !== undefined && firstMatch(this.#skip, name)?.subtests.length !== 0;
  }

  /** A value for `-run` that selects exactly these tests, and those of their subtests that the user has selected. */
  narrowTo(names: readonly string[]): string {
    const patterns = this.#run.flatMap(({ test, subtests }) => {
      const matching = names.filter((name) => test.test(name));
      return matching.length === 0 ? [] : [`^(${matching.join('|')})$`, ...subtests].join('/');
    });
    return patterns.join('|');
  }
}

function firstMatch(alternatives: readonly Alternative[], name: string): Alternative | undefined {
  return alternatives.find(({ test }) => test.test(name));
}

function alternativesOf(pattern: string): readonly Alternative[] {
  try {
    return splitOutsideOfBrackets(pattern, '|').map((alternative) => {
      const [test = '', ...subtests] = splitOutsideOfBrackets(alternative, '/');
      return { test: RE2JS.compile(test.replaceAll(/\s/g, '_')), subtests };
    });
  } catch (error) {
    throw error instanceof RE2JSException ? new Rejection('invalidRequest', `-run or -skip: ${error.message}`) : error;
  }
}

function splitOutsideOfBrackets(pattern: string, separator: string): readonly string[] {
  const parts: string[] = [];
  let [start, depth] = [0, 0];
  for (const { 0: token, index } of pattern.matchAll(/\\.|\[(?:\[:\w+:\]|\\.|[^\]\\])*\]?|./g)) {
    if (token === '(') depth += 1;
    if (token === ')') depth -= 1;
    if (token !== separator || depth > 0) continue;
    parts.push(pattern.slice(start, index));
    start = index + 1;
  }
  return [...parts, pattern.slice(start)];
}
