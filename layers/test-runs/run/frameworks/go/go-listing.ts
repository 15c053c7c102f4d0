import { RE2JS, RE2JSException } from 're2js';
import type { Test } from '../../../../../src/testing/test.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { NotDivided } from '../common/not-divided.ts';
import type { GoCommand } from './go-command.ts';

const FILES = ['TestGoFiles', 'XTestGoFiles'].map((field) => `{{range .${field}}}\nfile {{$.Dir}}/{{.}}{{end}}`);
const DECLARATION = /\bfunc\s+((?:Test|Fuzz|Example)(?!\p{Ll})[\p{L}\p{N}_]*)\s*\((?![\w ]*\*[\w.]*M\))/gu;

/** An alternative in the value of `-run` or `-skip`. A pattern such as `A/x|B` has the alternatives `A/x` and `B`. */
interface Alternative {
  readonly test: RE2JS;
  /** One expression for each level of subtests. */
  readonly subtests: readonly string[];
}

/** For each import path, the files of the selected tests by their names. */
export type GoPackages = ReadonlyMap<string, ReadonlyMap<string, string>>;

/**
 * Returns the script that lists the packages and their tests. It compiles nothing, so `TestMain` runs as often as with
 * `go test`. The script fails for a package outside of modules, which has no portable name.
 */
export function listPackages(go: GoCommand): string {
  const list = go.list('-e -find', `package {{.ImportPath}}${FILES.join('')}`);
  return `${go.prelude}\nquorate_list_tests "$start" ${list}`;
}

/** Parses the output of `listPackages`. */
export async function packagesIn(lines: AsyncIterable<string>, selection: GoSelection): Promise<GoPackages> {
  const packages = new Map<string, Map<string, string>>();
  let tests = new Map<string, string>();
  let file = '';
  let example = '';
  for await (const line of lines) {
    if (line.startsWith('package ')) {
      tests = new Map();
      packages.set(line.slice('package '.length), tests);
    }
    if (line.startsWith('file ')) {
      file = line.slice('file '.length);
      example = '';
    }
    for (const [, name = ''] of line.matchAll(DECLARATION))
      if (name.startsWith('Example')) example = name;
      else if (selection.has(name)) tests.set(name, file);
    if (example !== '' && /output:/i.test(line) && selection.has(example)) tests.set(example, file);
  }
  return packages;
}

/**
 * Returns the tests of the packages. A package without selected tests is a test itself, because its compilation, its
 * `init` or its `TestMain` can fail.
 */
export function listTests(packages: GoPackages, split: FrameworkRequest['split']): readonly Test[] {
  return [...packages].flatMap(([suite, files]): readonly Test[] => {
    if (files.size === 0) return [{ id: suite, suite, name: null, group: suite }];
    const unit = split === 'test' ? {} : { unit: suite };
    return Array.from(files.keys(), (name) => ({ id: `${suite}.${name}`, suite, name, group: suite, ...unit }));
  });
}

/** The tests that the flags `-run` and `-skip` select. */
export class GoSelection {
  readonly #run: readonly Alternative[];
  readonly #skip: readonly Alternative[];

  /** @throws NotDivided if a pattern is invalid */
  constructor(run = '', skip = '') {
    this.#run = compileAlternatives(run);
    this.#skip = skip === '' ? [] : compileAlternatives(skip);
  }

  has(name: string): boolean {
    return firstMatch(this.#run, name) !== undefined && firstMatch(this.#skip, name)?.subtests.length !== 0;
  }

  /**
   * Returns a value for `-run` that selects exactly these tests, and those of their subtests that the user has
   * selected.
   */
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
    throw error instanceof RE2JSException ? new NotDivided('its -run or -skip is invalid') : error;
  }
}

function splitOutsideOfBrackets(pattern: string, separator: string): readonly string[] {
  const parts: string[] = [];
  let start = 0;
  let depth = 0;
  for (const { 0: token, index } of pattern.matchAll(/\\.|\[(?:\[:\w+:\]|\\.|[^\]\\])*\]?|./g)) {
    if (token === '(') depth += 1;
    if (token === ')') depth -= 1;
    if (token !== separator || depth > 0) continue;
    parts.push(pattern.slice(start, index));
    start = index + 1;
  }
  return [...parts, pattern.slice(start)];
}
