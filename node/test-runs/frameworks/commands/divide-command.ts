import { existsSync, globSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Detect, FrameworkRequest } from '../common/framework.ts';
import type { Plan } from './composite.ts';
import { readMake } from './make.ts';
import { readPackageScript, readScriptRunner } from './package-scripts.ts';
import type { Divide, Piece, Reader, Scope } from './piece.ts';
import { NotDivided } from '../common/not-divided.ts';
import { literalWords, readChain, textOf, type Word } from './shell-chain.ts';

export const ASSIGNMENT = /^[A-Za-z_]\w*=/;
const LAUNCHED = String.raw`^((npx|pnpm( exec)?|yarn( exec)?|(uv|poetry|pdm) run|\S*python[\d.]* -m) )?(\S*/)?`;
const program = (names: string): RegExp => new RegExp(`${LAUNCHED}(${names})( |$)`);

const CHECK = program(
  'eslint|oxlint|oxfmt|biome|prettier|(semi|ts-)?standard|xo|jshint|tslint|stylelint|markdownlint(-cli2)?|tsc|tsgo|vue-tsc|tsd|tstyche|attw|publint|knip|' +
    'ruff|flake8|pylint|black|isort|mypy|pyright|shellcheck|go vet|golangci-lint|staticcheck|cargo (fmt|clippy)|echo|true',
);
const WRITES = /--(fix|write)\b|\bts(c|go)\b(?!.*--noEmit)/;
const BUILDER = program(
  'tsup|tsdown|unbuild|obuild|rollup|rolldown|esbuild|webpack|babel|swc|vite build|rimraf|del|rm|mkdir|cp|go (build|generate)|cargo build',
);

const readShell: Reader = async ([shell, flag, script, ...rest], scope, divide) =>
  /^(ba)?sh$/.test(basename(shell?.value ?? '')) &&
  flag?.value === '-c' &&
  script?.expands === 'nothing' &&
  rest.length === 0
    ? await divide(script.value, scope)
    : null;

const READERS: readonly Reader[] = [readPackageScript, readScriptRunner, readMake, readShell];

/** Finds the commands that package scripts, Makefiles and shells run. It runs none of them. */
export class CommandDivider {
  readonly #detect: Detect;
  readonly #request: FrameworkRequest;
  readonly #divide: Divide = (script, scope) => this.#chain(script, scope);
  /** The scripts that were read. */
  readonly sources: string[] = [];

  constructor(detect: Detect, request: FrameworkRequest) {
    this.#detect = detect;
    this.#request = request;
  }

  /** Null: the command is none of those that run others. @throws NotDivided */
  async plan(): Promise<Plan | null> {
    const { command, folder, env = {} } = this.#request;
    const pieces = await this.#read(
      ...withoutAssignments(literalWords(command), { folder, env, prelude: [], callers: [] }),
    );
    return pieces && planOf(pieces);
  }

  async #read(words: readonly Word[], scope: Scope): Promise<readonly Piece[] | null> {
    for (const read of READERS) {
      const pieces = await read(words, scope, this.#divide);
      if (pieces !== null) return pieces;
    }
    return null;
  }

  async #chain(script: string, start: Scope): Promise<readonly Piece[]> {
    this.sources.push(script);
    const pieces: Piece[] = [];
    let scope = start;
    for (const command of readChain(script)) {
      const isExport = command[0]?.text === 'export';
      const [words, inner] = withoutAssignments(isExport ? command.slice(1) : command, scope);
      if (isExport !== (words.length === 0)) throw new NotDivided(`\`${textOf(command)}\` affects the shell`);
      if (isExport) scope = inner;
      else pieces.push(...((await this.#read(words, inner)) ?? [await this.#command(words, inner)]));
    }
    return pieces;
  }

  /** An unknown command may start a service, or need the files of the tests. */
  async #command(words: readonly Word[], scope: Scope): Promise<Piece> {
    const text = textOf(words);
    if (CHECK.test(text) && !WRITES.test(text)) return { scope, text, role: 'check' };
    if (CHECK.test(text) || BUILDER.test(text)) return { scope, text, role: 'build' };
    if (words.some(({ expands }) => expands === 'variable')) throw new NotDivided(`\`${text}\` depends on variables`);
    const command = words.flatMap((word) => expanded(word, scope));
    const framework = await this.#detect({ ...this.#request, command, env: scope.env });
    if (framework === null) throw new NotDivided(`\`${text}\` is no known framework, linter or build tool`);
    return { scope, text, role: 'tests', framework, hasPatterns: words.some(({ expands }) => expands === 'pattern') };
  }
}

function planOf(pieces: readonly Piece[]): Plan {
  const [tests, other] = pieces.filter((piece) => piece.role === 'tests');
  if (tests === undefined) throw new NotDivided('it runs no tests of a known framework');
  if (other !== undefined) throw new NotDivided('it has several test commands; pass one of them to divide it');
  const [before, after] = [pieces.slice(0, pieces.indexOf(tests)), pieces.slice(pieces.indexOf(tests) + 1)];
  const dependent = after.find(({ role, text }) => role === 'build' && !CHECK.test(text));
  if (dependent !== undefined) throw new NotDivided(`\`${dependent.text}\` may need the files of the tests`);
  if (tests.hasPatterns && before.some(({ role }) => role === 'build'))
    throw new NotDivided('a shell looks for its test files after a build; quote the pattern to divide it');
  return { before, tests, after };
}

/** Moves the variables of `A=b`, `env A=b` and `cross-env A=b` into the scope. */
function withoutAssignments(words: readonly Word[], scope: Scope): readonly [readonly Word[], Scope] {
  const [first, second] = words;
  if (first === undefined) return [words, scope];
  if (/^(cross-)?env$/.test(first.value) && second?.value.startsWith('-') === false) {
    // These programs also accept an assignment that is quoted as a whole.
    const rest = words
      .slice(1)
      .map((word) => (word.expands === 'nothing' && ASSIGNMENT.test(word.value) ? unquotedName(word) : word));
    return withoutAssignments(rest, scope);
  }
  if (!ASSIGNMENT.test(first.text)) return [words, scope];
  const [name = '', value] = first.value.split(/=(.*)/s);
  const env = {
    ...scope.env,
    [name]: value?.replace(/\$\{?(\w+)\}?/g, (all, used: string) =>
      first.expands === 'variable' ? (scope.env[used] ?? '') : all,
    ),
  };
  return withoutAssignments(words.slice(1), { ...scope, env, prelude: [...scope.prelude, `export ${first.text}`] });
}

function unquotedName(word: Word): Word {
  const [name = '', value = ''] = word.value.split(/=(.*)/s);
  return { ...word, text: `${name}=${textOf(literalWords([value]))}` };
}

/** As in `sh`, two stars mean the same as one, and a pattern without a match stays. */
function expanded({ text, value, expands }: Word, scope: Scope): readonly string[] {
  if (expands !== 'pattern') return [value];
  if (text !== value || existsSync(join(scope.folder, '.yarnrc.yml')))
    throw new NotDivided(`shells differ in what ${text} matches`);
  const matches = globSync(value.replace(/\*+/g, '*'), { cwd: scope.folder }).toSorted();
  return matches.length === 0 ? [value] : matches.map((path) => (value.startsWith('./') ? `./${path}` : path));
}
