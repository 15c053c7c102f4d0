import { Rejection } from '../../../../src/base/errors.ts';
import { parseDuration, quoted } from '../../../../src/base/units.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import type { Sources } from './ci-job.ts';
import { SIZE_VARIABLE } from './declared-size.ts';
import { READ_VARIABLES, supportOf } from './support.ts';
import type { CiVariable, Variables } from './variables.ts';

type Table = typeof READ_VARIABLES;
/** The names of the supported variables. No others can be read, so that the table stays true. */
type Name = { [Key in keyof Table]: Table[Key]['state'] extends 'supported' ? Key : never }[keyof Table];

/** What the variables of a job ask of its runner. */
export interface CiJobSettings {
  readonly needsSources: boolean;
  readonly checksOut: boolean;
  /** The project's folder relative to `CI_BUILDS_DIR`, or null for the default folder. */
  readonly clonePath: string | null;
  /** Whether every user of the job may change the checkout. */
  readonly opensCheckout: boolean;
  readonly sourcesAttempts: number;
  readonly fetchFlags: readonly string[];
  readonly cleanFlags: readonly string[];
  readonly skipsLfs: boolean;
  readonly submodules: SubmoduleSettings | null;
  /** Whether git uses HTTP for SSH URLs of the server. */
  readonly forcesHttps: boolean;
  readonly scriptTimeoutMs: number | null;
  readonly afterScriptTimeoutMs: number;
  readonly ignoresAfterScriptErrors: boolean;
  readonly checksEachExitCode: boolean;
  readonly traces: boolean;
  readonly cacheFallbackKey: string;
  /** The warnings about variables that are ignored or invalid. */
  readonly warnings: readonly string[];
}

export interface SubmoduleSettings {
  readonly isRecursive: boolean;
  readonly paths: readonly string[];
  /** The number of commits, or null for the depth of the repository. */
  readonly depth: number | null;
  readonly updateFlags: readonly string[];
}

const AFTER_SCRIPT_TIMEOUT_MS = 5 * 60_000;
const ATTEMPTS_MAX = 10;
const TRUE = /^(?:1|t|T|true|True|TRUE)$/;
const FALSE = /^(?:0|f|F|false|False|FALSE)$/;

/**
 * Reads the settings from the variables of a job. As in gitlab-runner, most invalid values are replaced by their
 * default with a warning.
 * @throws Rejection `invalidRequest` for the other invalid values
 */
export function readSettings(variables: Variables, sources: Sources['kind'], usesDeclaredSize = false): CiJobSettings {
  const read = new Reader(variables);
  const strategy = read.choice('GIT_STRATEGY', ['fetch', 'clone', 'none', 'empty']);
  const needsSources = sources !== 'none' && strategy !== 'none' && strategy !== 'empty';
  const settings = {
    needsSources,
    checksOut: read.flag('GIT_CHECKOUT') ?? true,
    clonePath: clonePathOf(read.text('GIT_CLONE_PATH')),
    opensCheckout: read.flag('FF_DISABLE_UMASK_FOR_DOCKER_EXECUTOR') === false,
    sourcesAttempts: Math.min(Math.max(read.integer('GET_SOURCES_ATTEMPTS') ?? 1, 1), ATTEMPTS_MAX),
    fetchFlags: read.words('GIT_FETCH_EXTRA_FLAGS') ?? ['--prune', '--quiet'],
    cleanFlags: read.words('GIT_CLEAN_FLAGS') ?? ['-ffdx'],
    skipsLfs: read.flag('GIT_LFS_SKIP_SMUDGE') ?? false,
    submodules: needsSources ? submodulesOf(read) : null,
    forcesHttps: read.flag('GIT_SUBMODULE_FORCE_HTTPS') ?? false,
    scriptTimeoutMs: read.duration('RUNNER_SCRIPT_TIMEOUT'),
    afterScriptTimeoutMs: read.duration('RUNNER_AFTER_SCRIPT_TIMEOUT') ?? AFTER_SCRIPT_TIMEOUT_MS,
    ignoresAfterScriptErrors: read.flag('AFTER_SCRIPT_IGNORE_ERRORS') ?? true,
    checksEachExitCode: read.flag('FF_ENABLE_BASH_EXIT_CODE_CHECK') ?? false,
    traces: read.flag('CI_DEBUG_TRACE') ?? false,
    cacheFallbackKey: read.text('CACHE_FALLBACK_KEY'),
  };
  const others = [...variables].filter(({ key }) => !usesDeclaredSize || !SIZE_VARIABLE.test(key));
  return { ...settings, warnings: [...read.warnings, ...ignoredOf(others, sources)] };
}

function submodulesOf(read: Reader): SubmoduleSettings | null {
  const strategy = read.text('GIT_SUBMODULE_STRATEGY') || 'none';
  if (strategy === 'none') return null;
  if (strategy !== 'normal' && strategy !== 'recursive') {
    throw new Rejection('invalidRequest', `GIT_SUBMODULE_STRATEGY is ${strategy}, not none, normal or recursive`);
  }
  return {
    isRecursive: strategy === 'recursive',
    paths: read.text('GIT_SUBMODULE_PATHS').match(/\S+/g) ?? [],
    depth: read.integer('GIT_SUBMODULE_DEPTH'),
    updateFlags: read.words('GIT_SUBMODULE_UPDATE_FLAGS') ?? [],
  };
}

function clonePathOf(written: string): string | null {
  if (written === '') return null;
  const [first, ...names] = namesOfPath(written);
  if (first === '${CI_BUILDS_DIR}' && !names.some((name) => name === '..' || name.includes('${'))) {
    return names.join('/');
  }
  throw new Rejection(
    'invalidRequest',
    `GIT_CLONE_PATH is ${quoted(written)}, which is not a folder in $CI_BUILDS_DIR`,
  );
}

function ignoredOf(variables: readonly CiVariable[], sources: Sources['kind']): readonly string[] {
  return variables.flatMap(({ key, value }) => {
    const support = supportOf(READ_VARIABLES, key);
    const state = (sources === 'uploaded' && support?.inPipelines) || support?.state;
    return state === 'warning' && value !== '' && !FALSE.test(value) ? `${key} is ignored: ${support?.note}` : [];
  });
}

/** Reads typed values from variables. Except for `text`, the methods return null for an empty or invalid variable. */
class Reader {
  readonly warnings: string[] = [];
  readonly #variables: Variables;

  constructor(variables: Variables) {
    this.#variables = variables;
  }

  text(name: Name): string {
    return this.#variables.expand(`$${name}`);
  }

  flag(name: Name): boolean | null {
    return this.#read(name, 'true or false', flagOrNull);
  }

  integer(name: Name): number | null {
    return this.#read(name, 'a number', (text) => (/^[-+]?\d{1,9}$/.test(text) ? Number(text) : null));
  }

  choice(name: Name, choices: readonly string[]): string | null {
    return this.#read(name, `one of ${choices.join(', ')}`, (text) => (choices.includes(text) ? text : null));
  }

  words(name: Name): readonly string[] | null {
    return this.#read(name, '', (text) => (text === 'none' ? [] : (text.match(/\S+/g) ?? [])));
  }

  /** Reads a duration in milliseconds. Zero means the default, so it also yields null. */
  duration(name: Name): number | null {
    return this.#read(name, 'a duration such as 1h30m', durationOrNull) || null;
  }

  #read<Value>(name: Name, expected: string, parse: (text: string) => Value | null): Value | null {
    const text = this.text(name);
    if (text === '') return null;
    const value = parse(text);
    if (value === null) this.warnings.push(`${name} is ignored: it is ${quoted(text)}, not ${expected}`);
    return value;
  }
}

function flagOrNull(text: string): boolean | null {
  if (TRUE.test(text)) return true;
  return FALSE.test(text) ? false : null;
}

function durationOrNull(text: string): number | null {
  try {
    return text === '0' ? 0 : parseDuration(text);
  } catch {
    // The caller turns null into a warning about the invalid value.
    return null;
  }
}
