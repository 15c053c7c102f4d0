import { existsSync, globSync } from 'node:fs';
import { basename } from 'node:path';
import { UsageError } from '../../../client/usage-error.ts';
import type { Detect, FrameworkRequest } from '../common/framework.ts';
import type { Plan } from './composite.ts';
import { readMake } from './make.ts';
import { managerOf } from './package-call.ts';
import { readPackageScript, readScriptRunner } from './package-scripts.ts';
import { type Divide, dividedOrKept, inFolder, pathOf, type Piece, type Reader, type Scope } from './piece.ts';
import { NotDivided } from '../common/not-divided.ts';
import { literalWords, readChain, textOf, type Word } from './shell-chain.ts';
import { wholeCommand } from './whole-command.ts';

const ASSIGNMENT = /^[A-Za-z_]\w*=/;
/** Programs before a package manager that may as well stand before each command of its script. */
const WRAPPER = /^(dotenv|nice|time|timeout|xvfb-run)$/;
const SHELL_STATE =
  /^(\.|source|set|unset|export|cd|pushd|popd|eval|exec|exit|trap|umask|ulimit|alias|!|\[\[|if|for|while|case)$/;
const LAUNCHED = String.raw`^((npx|pnpm( exec)?|yarn( exec)?|(uv|poetry|pdm) run|\S*python[\d.]* -m) )?(\S*/)?`;
const program = (names: string): RegExp => new RegExp(`${LAUNCHED}(${names})( |$)`);

const CHECK = program(
  'eslint|oxlint|oxfmt|biome|prettier|standard|xo|stylelint|markdownlint(-cli2)?|tsc|tsgo|vue-tsc|tsd|tstyche|attw|publint|knip|' +
    'ruff|flake8|pylint|black|isort|mypy|pyright|shellcheck|go vet|golangci-lint|staticcheck|cargo (fmt|clippy)|echo|true',
);
const WRITES = /--(fix|write)\b|\bts(c|go)\b(?!.*--noEmit)/;
const BUILDER = program(
  'tsup|tsdown|unbuild|obuild|rollup|rolldown|esbuild|webpack|babel|swc|vite build|rimraf|del|rm|mkdir|cp|go (build|generate)|cargo build',
);
/** Frameworks that run whole, and leave nothing for later commands. */
const UNDIVIDED_TESTS = program('mocha|ava|tape|uvu|jasmine');
const SERVICE = /\b(docker(-compose)?|podman|pm2|forever|pg_ctl|systemctl|redis-server|mongod|Xvfb|supabase)\b/;
const USES_EARLIER_RUN = /--(merge-?[rR]eports|cov-append|lf|last-failed|onlyFailures)\b/;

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
  #wrapper: readonly Word[] = [];
  /** The folders in which patterns for test files were expanded. */
  readonly #searched: string[] = [];
  /** The scripts that were read. */
  readonly sources: string[] = [];
  /** The files that make builds, also if the command cannot be divided. */
  readonly generated = new Set<string>();

  constructor(detect: Detect, request: FrameworkRequest) {
    this.#detect = detect;
    this.#request = request;
  }

  /** Null: the command is none of those that run others. @throws NotDivided */
  async plan(): Promise<Plan | null> {
    const { command, folder: root, env = {} } = this.#request;
    const start = { root, folder: '.', env, prelude: [], callers: [], generated: this.generated };
    const [words, scope] = withoutAssignments(literalWords(command), start);
    const call = WRAPPER.test(words[0]?.value ?? '') ? words.findIndex((word) => managerOf([word])) : 0;
    this.#wrapper = words.slice(0, Math.max(call, 0));
    const pieces = await this.#read(words.slice(this.#wrapper.length), scope);
    if (pieces === null) return null;
    const wrapped = (piece: Piece): Piece => ({ ...piece, text: `${textOf(this.#wrapper)} ${piece.text}` });
    const plan = planOf(this.#wrapper.length === 0 ? pieces : pieces.map(wrapped));
    if (
      this.#wrapper.length > 0 &&
      plan.parts.some((part) => part.scope.folder !== '.' || part.framework.name === 'command')
    )
      throw new NotDivided(`${textOf(this.#wrapper)} must run around all of it`);
    const service = SERVICE.exec(this.sources.join('\n'))?.[0];
    if (service !== undefined && plan.before.some(({ role }) => role === 'other'))
      throw new NotDivided(
        `its tests may need what ${service} starts; start that with --setup, and pass only the command of the tests`,
      );
    const isSearched = ({ scope: { folder } }: Piece): boolean =>
      this.#searched.some((other) => [folder, other].includes('.') || `${other}/`.startsWith(`${folder}/`));
    if (plan.before.some((piece) => piece.role !== 'check' && isSearched(piece)))
      throw new NotDivided(
        'a shell looks for its test files after a build; quote the pattern to leave it to the framework',
      );
    return plan;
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
    const commands = readChain(script);
    for (const command of commands) {
      const [first, second, ...rest] = command;
      const [words, inner] = withoutAssignments(first?.text === 'export' ? command.slice(1) : command, scope);
      if (first?.text === 'export' && words.length === 0) scope = inner;
      // Only the commands after it show whether it fails.
      else if (
        first?.text === 'cd' &&
        second?.expands === 'nothing' &&
        rest.length === 0 &&
        command !== commands.at(-1)
      )
        scope = inFolder(scope, second.value);
      else if (first?.text === 'export' || words.length === 0 || SHELL_STATE.test(words[0]?.value ?? ''))
        throw new NotDivided(`\`${textOf(command)}\` affects the shell`);
      else pieces.push(...(await dividedOrKept(inner, textOf(words), () => this.#command(words, inner))));
    }
    return pieces;
  }

  async #command(words: readonly Word[], scope: Scope): Promise<readonly Piece[]> {
    const text = textOf(words);
    const pieces = await this.#read(words, scope);
    if (pieces !== null) return pieces.some(({ role }) => role === 'tests') ? pieces : [collapsed(pieces, scope, text)];
    if (CHECK.test(text) && !WRITES.test(text)) return [{ scope, text, role: 'check' }];
    if (CHECK.test(text) || BUILDER.test(text)) return [{ scope, text, role: 'build' }];
    if (UNDIVIDED_TESTS.test(text)) {
      const framework = wholeCommand(
        { id: text, script: text, source: text, folder: pathOf(scope) },
        'its framework is unknown',
      );
      return [{ scope, text, role: 'tests', framework }];
    }
    if (words.some(({ expands }) => expands === 'variable')) throw new NotDivided(`\`${text}\` depends on variables`);
    const command = [...this.#wrapper, ...words].flatMap((word) => expanded(word, scope));
    const framework = await this.#detect({ ...this.#request, command, folder: pathOf(scope), env: scope.env }).catch(
      (error: unknown) => {
        throw error instanceof UsageError ? new NotDivided(`${error.message}; ${error.next}`) : error;
      },
    );
    if (framework === null)
      return [{ scope, text, role: 'other', reason: `\`${text}\` is no framework that can be divided` }];
    if (words.some(({ expands }) => expands === 'pattern')) this.#searched.push(scope.folder);
    return [{ scope, text, role: 'tests', framework }];
  }
}

/** For commands before the tests that may have effects which workers do not get. */
export function noticesOf({ before }: Plan): readonly string[] {
  const unknown = before.filter((piece) => piece.role === 'other');
  return [...new Set(unknown.map(({ text }) => text))].map(
    (text) =>
      `\`${text}\` runs once before the tests: workers get the files that it leaves in the project, but no process that it starts`,
  );
}

/** A call without tests stays with the program that interprets it. */
function collapsed(pieces: readonly Piece[], scope: Scope, text: string): Piece {
  const others = pieces.filter((piece) => piece.role === 'other');
  if (others.length > 0) return { scope, text, role: 'other', reason: reasonOf(others) };
  return { scope, text, role: pieces.every(({ role }) => role === 'check') ? 'check' : 'build' };
}

function reasonOf(pieces: readonly Piece[]): string {
  const others = pieces.filter((piece) => piece.role === 'other');
  return others.at(-1)?.reason ?? 'it runs no tests of a known framework';
}

function planOf(pieces: readonly Piece[]): Plan {
  const parts = pieces.filter((piece) => piece.role === 'tests');
  const first = pieces.findIndex(({ role }) => role === 'tests');
  if (first < 0) throw new NotDivided(reasonOf(pieces));
  const isBefore = ({ role, isHoisted }: Piece, at: number): boolean =>
    role !== 'tests' && (at < first || isHoisted === true);
  const after = pieces.filter((piece, at) => piece.role !== 'tests' && !isBefore(piece, at));
  const last = pieces.findLastIndex(({ role }) => role === 'tests');
  const dependent =
    after.find((piece) => piece.role === 'other' || (piece.role === 'build' && pieces.indexOf(piece) < last)) ??
    parts.slice(1).find(({ text }) => USES_EARLIER_RUN.test(text));
  if (dependent !== undefined)
    throw new NotDivided(
      `\`${dependent.text}\` must keep its place after tests; pass only the command of the tests to divide them`,
    );
  return { before: pieces.filter(isBefore), parts, after };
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
  if (text !== value || existsSync(pathOf(scope, '.yarnrc.yml')))
    throw new NotDivided(`shells differ in what ${text} matches`);
  const matches = globSync(value.replace(/\*+/g, '*'), { cwd: pathOf(scope) }).toSorted();
  return matches.length === 0 ? [value] : matches.map((path) => (value.startsWith('./') ? `./${path}` : path));
}
