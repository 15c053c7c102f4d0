import { RE2JS, RE2JSException } from 're2js';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { wholeProgram } from '../common/compiled-once.ts';
import type { FrameworkRequest, Step } from '../common/framework.ts';

/** No binary runs for this, so `TestMain` runs as often as with `go test`. */
export const LIST_PACKAGES: Step = {
  script: `set -e
cd "$QUORATE_TEST_BUILD/kept"
sed 's/^/broken /' broken >"$QUORATE_TEST_OUT/list"
sort packages | sed 's|.*|./&@/declared|' | xargs cat /dev/null >>"$QUORATE_TEST_OUT/list"
[ ! -s packages ] || cp "./$(head -n 1 packages)@/flags" "$QUORATE_TEST_OUT"`,
};

/** A pattern such as `A/x|B` has the alternatives `A/x` and `B`. */
interface Alternative {
  readonly test: RE2JS;
  /** One expression for each level. */
  readonly subtests: readonly string[];
}

export interface GoPackage {
  readonly isBroken: boolean;
  /** The selected tests, in the order in which they run. */
  readonly names: string[];
  /** By the name of a test. */
  readonly files: Map<string, string>;
}

/** @returns the packages by their import paths */
export function packagesIn(lines: readonly string[], selection: GoSelection): ReadonlyMap<string, GoPackage> {
  const packages = new Map<string, GoPackage>();
  let current: GoPackage | undefined;
  let folder = '';
  for (const line of lines) {
    const [, kind, value = ''] = /^(\w+) (.*)/.exec(line) ?? [];
    if (kind === 'package' || kind === 'broken') {
      current = packages.getOrInsert(value, { isBroken: kind === 'broken', names: [], files: new Map() });
    } else if (kind === 'folder') folder = value;
    else if (kind === 'test' && !value.startsWith('Benchmark') && selection.has(value)) current?.names.push(value);
    else if (kind === 'source') {
      const [, file, name] = /^([^:]+):func ([^\s(]+)/.exec(value) ?? [];
      if (name !== undefined) current?.files.set(name, folder + file);
    }
  }
  return packages;
}

/** A package without selected tests runs too, because its `init` or `TestMain` can fail. */
export function listTests(packages: ReadonlyMap<string, GoPackage>, split: FrameworkRequest['split']): readonly Test[] {
  return [...packages].flatMap(([suite, { names, isBroken }]) => {
    if (isBroken || names.length === 0) return [wholeProgram(suite)];
    const unit = split === 'test' ? {} : { unit: suite };
    return names.map((name) => ({ id: `${suite}.${name}`, suite, name, group: suite, ...unit }));
  });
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
    this.#run = compileAlternatives(valueOf('-test.run='));
    this.#skip = skip === '' ? [] : compileAlternatives(skip);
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

function compileAlternatives(pattern: string): readonly Alternative[] {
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
