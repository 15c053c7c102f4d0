import { basename } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';

/** Programs that start the program named in their arguments. */
const LAUNCHER =
  /^(env|cross-env|dotenv|nice|time|timeout|xvfb-run|(python|pypy)[\d.]*|coverage|uvx?|poetry|pipenv|pdm|hatch|pixi|conda|node|np[mx]|pnp[mx]|yarn|bunx?)$/;

/** The other words that a launcher can have before its program: its commands, durations and further tools. */
const OF_LAUNCHER = /^(run|exec|x|dlx|tool|workspaces?|bundle|c8|nyc|tsx|[\d.]+[smhd]?)$/;
/** The words that take a value, although that may look like a script or is not marked as an option's. */
const TAKES_NAME = /^(-r|--require|--import|--(experimental-)?loader|workspace)$/;
/** The options of launchers that have a value. After any other one, a word may be a wrapper. */
const TAKES_VALUE = new RegExp(
  [
    '^-[CFPcefknopsuwx]$',
    '^--(python|with(-.+)?|from|(no-)?extra|(only-|no-)?group|(.+-)?package|project|directory)$',
    '^--(index(-url)?|env(-file|ironment)?)$',
    '^--(name|prefix|filter|dir|cwd|workspace|chdir|unset|signal|kill-after|conditions|server-(args|num))$',
    '^--(source|rcfile|data-file|context|concurrency|include|exclude|omit|reporter|config)$',
  ].join('|'),
);
/** The launchers for which one of those options is a switch instead. */
const SWITCH = /^((time|coverage) -p|(yarn|p?npm) -s|pnpm -w|uvx? -[ns])$/;
/** Matches the options with which a launcher drops or replaces the variables that load our plugins. */
const HIDES_PLUGINS =
  /(?:^| )(?:--node-options\b|(?:-u ?|--unset[= ])(?:PYTHONPATH|NODE_OPTIONS)\b|env (?:-i?|--ignore-environment)(?: |$))/;
const PYTHON = /^(python|pypy)[\d.]*$/;
const SCRIPT = /\.((ba)?sh|py|[cm]?[jt]s|rb)$/;

/**
 * The programs of frameworks. `findProgram` matches no word after such a program, because that word is an argument,
 * such as a folder that is named like another framework.
 */
const FRAMEWORK = /(^|\/)(pytest|vitest|jest|_?mocha|playwright)(\.[cm]?js)?$/;

/** A command, divided after the name of the framework. */
export interface ProgramInvocation {
  readonly program: readonly string[];
  readonly args: readonly string[];
}

/**
 * The number of words that each flag consumes, unless it is written as `--flag=value`. A flag never consumes another
 * flag.
 */
export type FlagArities = Readonly<Record<string, number>>;

/** Divides a command after the program with a matching name, or returns null if the command starts no such program. */
export function findProgram(command: readonly string[], name: RegExp): ProgramInvocation | null {
  // In `uv run --with pytest ./ci.sh`, the name of the framework is that of a package.
  const isProgram = (word: string, at: number): boolean => !word.includes('=') && !mayBeValue(command.slice(0, at));
  const index = command.findIndex((word, at) => name.test(basename(word)) && isProgram(word, at));
  if (index < 0 || (index > 0 && !LAUNCHER.test(basename(command[0] ?? '')))) return null;
  if (command.slice(0, index).some((word, at) => FRAMEWORK.test(word) && isProgram(word, at))) return null;
  return { program: command.slice(0, index + 1), args: command.slice(index + 1) };
}

/** As `findProgram`, but a framework behind a wrapper counts only if the user has named it. */
export function findFramework(
  { command, name }: { readonly command: readonly string[]; readonly name: string | null },
  program: RegExp,
): ProgramInvocation | null {
  const found = findProgram(command, program);
  if (found === null || name !== null) return found;
  const launchers = found.program.slice(0, -1);
  return hasWrapper(launchers) || HIDES_PLUGINS.test(launchers.join(' ')) ? null : found;
}

/** Returns whether launchers start another program, which may have steps of its own around the framework. */
function hasWrapper(words: readonly string[]): boolean {
  return words.some((word, at) => {
    const previous = words[at - 1] ?? '';
    if (/^-|=/.test(word) || TAKES_NAME.test(previous)) return false;
    const name = basename(word).replace(/\.[cm]?js$/, (ending) => (word.includes('node_modules/') ? '' : ending));
    if (LAUNCHER.test(name) || OF_LAUNCHER.test(name)) return false;
    return SCRIPT.test(word) || !mayBeValue(words.slice(0, at));
  });
}

/** Returns whether the word that follows these words may be the value of an option, and not a program or a module. */
export function mayBeValue(before: readonly string[]): boolean {
  const previous = before.at(-1) ?? '';
  const launcher = basename(before.findLast((word) => LAUNCHER.test(basename(word))) ?? '');
  if (SWITCH.test(`${launcher} ${previous}`)) return false;
  return PYTHON.test(launcher) && /^-\w+$/.test(previous) ? /[WX]$/.test(previous) : TAKES_VALUE.test(previous);
}

/** Returns the arguments without these flags and their values. */
export function withoutFlags(args: readonly string[], flags: FlagArities): string[] {
  let valuesToDrop = 0;
  return args.flatMap((word, at) => {
    if (!word.startsWith('-')) {
      valuesToDrop -= 1;
      return valuesToDrop < 0 ? word : [];
    }
    // The tools of JavaScript read `--a-b`, `--aB` and `--aB.c` as one flag, and let a switch have a value.
    const name = word.replace(/=.*/s, '').replace(/(?<=\w)-(\w)/g, (_, letter: string) => letter.toUpperCase());
    const count = flags[name] ?? flags[name.replace(/\..*/, '')];
    const least = /^(true|false|\d+)$/.test(args[at + 1] ?? '') ? 1 : 0;
    valuesToDrop = count === undefined || word.includes('=') ? 0 : Math.max(count, least);
    return count === undefined ? word : [];
  });
}

export function shellWords(words: readonly string[]): string {
  return words.map(quote).join(' ');
}

/** Returns the command as a user would type it, with quotes only where they are needed. */
export function commandText(words: readonly string[]): string {
  return words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quote(word))).join(' ');
}

/**
 * Returns the value of the last matching flag, or undefined if there is none. A switch at the end has an empty value.
 */
export function lastFlagValue(args: readonly string[], flag: RegExp): string | undefined {
  const index = args.findLastIndex((word) => flag.test(word.replace(/=.*/s, '')));
  if (index < 0) return undefined;
  const inlineValue = /=(.*)/s.exec(args[index] ?? '')?.[1];
  return inlineValue ?? args[index + 1] ?? '';
}
