// This file decides which texts in Bazel's events are harmless, which means known to contain no credentials. Everything
// else is left out or replaced with `HIDDEN`.

/** The placeholder for a text that may contain credentials. */
export const HIDDEN = '***';

/**
 * Longer texts are hidden without being examined, which limits the time that the regular expressions below can take.
 */
const TEXT_LENGTH_MAX = 4096;

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

const COMMANDS = wordsOf('aquery build clean coverage cquery fetch info mobile-install mod query run sync test vendor');

/** Options whose values are names, labels or amounts. */
const PLAIN_OPTIONS = wordsOf(`aspects bes_instance_name bes_timeout bes_upload_mode build_request_id build_tag_filters
  color compilation_mode config cpu curses digest_function dynamic_mode extra_execution_platforms extra_toolchains
  flaky_test_attempts genrule_strategy host_compilation_mode host_cpu host_platform invocation_id java_language_version
  java_runtime_version jobs lockfile_mode output_groups platforms project_id remote_download_outputs
  remote_instance_name remote_timeout runs_per_test spawn_strategy strategy strip test_filter test_lang_filters
  test_output test_size_filters test_strategy test_summary test_tag_filters test_timeout test_timeout_filters tool_tag`);

const ADDRESS_OPTIONS = wordsOf(`bes_backend bes_results_url experimental_remote_downloader registry remote_cache
  remote_downloader remote_executor`);

/** Options with values of the form `NAME=VALUE`. */
const NAMING_OPTIONS = wordsOf(`action_env bes_header build_metadata client_env define host_action_env
  remote_cache_header remote_default_exec_properties remote_downloader_header remote_exec_header remote_header repo_env
  run_env test_env`);

/** The entries of the workspace status, the build's metadata and a configuration's variables that are always kept. */
const PLAIN_ENTRIES = wordsOf(`BINDIR BRANCH_NAME BUILD_HOST BUILD_SCM_BRANCH BUILD_SCM_REVISION BUILD_SCM_STATUS
  BUILD_TIMESTAMP BUILD_USER COMMIT_SHA COMPILATION_MODE FORMATTED_DATE GENDIR GIT_BRANCH GIT_TREE_STATUS ROLE
  STABLE_GIT_COMMIT TARGET_CPU`);

const LABEL = String.raw`(?:@{1,2}[\w.+~-]*)?//[\w./+-]*(?::[\w./+*-]+)?`;
/**
 * Matches an absolute target pattern. One without `:` or `...` must be in lower case, because nothing else
 * distinguishes it from base64 that begins with two slashes.
 */
const ABSOLUTE_PATTERN = new RegExp(String.raw`^(?=.*(?::|\.\.\.$)|-?[@/a-z\d_.-]+$)-?${LABEL}$`);
const RELATIVE_PATTERN = /^-?(?:[\w./+-]*:[\w./+*-]+|(?:[\w./+-]*\/)?\.\.\.)$/;
const OPTION = new RegExp(String.raw`^--([a-z][a-z\d_]*|(?:no)?${LABEL})(?:=(.*))?$`, 's');
const SHORT_OPTION = /^-[a-z]$/;
const SWITCH_OR_COUNT = /^(?:|true|false|yes|no|auto|\d{1,4})$/;
const NAME_AND_VALUE = /^([\w.-]+)=(?!=*$)/;
/** Bazel's client passes each word of an rc file as `--default_override=FILE:COMMAND=WORD`. */
const RC_WORD = /^(\d+:[\w:-]+=)(?!--default_override)(.*)$/s;
const ADDRESS = /^([a-z][a-z\d+]*:\/\/)?(?:[^/]*@)?((?:[\w.-]+|\[[\da-f:]+\])(?::\d+)?)([/?#][^@]*)?$/i;
const BLOB_PATH = /^[\w./-]*\/[\da-f]{32,128}\/\d+$/;

/** The lines in which Bazel sums up a build. They consist of its own words, numbers and labels. */
const SUMMARY_LINE = new RegExp(
  `^(?:${[
    String.raw`INFO: Analyzed (?:\d+ targets|target ${LABEL}) \([a-z\d, ]+\)\.`,
    String.raw`INFO: Found \d+ [a-z\d ]*targets?\.\.\.`,
    String.raw`INFO: Elapsed time: [\d.]+s(?:, Critical Path: [\d.]+s)?`,
    String.raw`INFO: [\d,]+ process(?:es)?(?:: [a-z\d, -]+)?\.`,
    String.raw`INFO: Build completed(?: successfully|, \d+ tests? FAILED), [\d,]+ total actions?`,
    String.raw`(?:ERROR|FAILED): Build did NOT complete successfully`,
    String.raw`Target ${LABEL} (?:up-to-date:|up-to-date \(nothing to build\)|failed to build)`,
    String.raw`${LABEL} +(?:\(cached\) )?(?:PASSED|FAILED|TIMEOUT) in [\d.]+s`,
    String.raw`Executed \d+ out of \d+ tests?: [a-z\d, ]+\.`,
  ].join('|')})$`,
);
// oxlint-disable-next-line no-control-regex -- Terminal codes begin with the escape character.
const TERMINAL_CODES = /\u001B\[[\d;]*[A-Za-z]|\r/g;

/**
 * Returns whether the value of the variable or entry with this name may be kept.
 * @param allowed the names of variables and entries whose values the operator declared harmless
 */
export function isHarmlessEntry(name: string, allowed: readonly string[]): boolean {
  return PLAIN_ENTRIES.has(name) || allowed.includes(name);
}

/**
 * Returns the harmless form of one word of a command line. A word that is not an option may be the value of the option
 * before it, or an argument of a program. Returns null to leave the word out, for the many variables that Bazel's
 * client adds by itself.
 */
export function harmlessWord(word: string, allowed: readonly string[]): string | null {
  const [, name, value] = OPTION.exec(word) ?? [];
  if (name === undefined) {
    return COMMANDS.has(word) || word === '--' || matches(word, SHORT_OPTION, ABSOLUTE_PATTERN) ? word : HIDDEN;
  }
  if (value === undefined) return word;
  const kept = harmlessValue(name, value, allowed);
  return kept === null ? null : `--${name}=${kept}`;
}

/** Returns the harmless form of an option's value, or null if the whole option is to be left out. */
export function harmlessValue(option: string, value: string, allowed: readonly string[]): string | null {
  if (NAMING_OPTIONS.has(option)) {
    if (allowed.includes(value.split('=', 1)[0] ?? '')) return value;
    return option === 'client_env' ? null : `${NAME_AND_VALUE.exec(value)?.[0] ?? ''}${HIDDEN}`;
  }
  if (option === 'default_override') {
    const [, place, word = ''] = RC_WORD.exec(value) ?? [];
    return place === undefined ? HIDDEN : `${place}${harmlessWord(word, allowed) ?? HIDDEN}`;
  }
  if (PLAIN_OPTIONS.has(option) || SWITCH_OR_COUNT.test(value)) return value;
  return ADDRESS_OPTIONS.has(option) ? harmlessAddress(value) : HIDDEN;
}

/**
 * Returns the harmless form of options that are written as in a shell, without their quotes. If a value has several
 * words, those after the first are treated like any other words.
 */
export function harmlessWords(line: string, allowed: readonly string[]): string {
  const words = line.replaceAll(/['"\\]/g, '').match(/\S+/g) ?? [];
  return words.flatMap((word) => harmlessWord(word, allowed) ?? []).join(' ');
}

/**
 * Returns a target pattern unchanged, and hides any other text. A bare name is hidden too, because Bazel mistakes the
 * rest of a value with an unquoted blank for a pattern, as in `Bearer TOKEN`.
 */
export function harmlessPattern(pattern: string): string {
  return matches(pattern, ABSOLUTE_PATTERN, RELATIVE_PATTERN) ? pattern : HIDDEN;
}

/**
 * Returns the scheme, host and port of an address. Paths can contain credentials too, so only those of files and blobs
 * are kept.
 */
export function harmlessAddress(address: string): string {
  if (address.length > TEXT_LENGTH_MAX) return HIDDEN;
  if (address.startsWith('file:///')) return address;
  const [, scheme = '', host, path = ''] = ADDRESS.exec(address) ?? [];
  if (host === undefined) return HIDDEN;
  const isPlain = path === '' || path === '/' || (scheme === 'bytestream://' && BLOB_PATH.test(path));
  return `${scheme}${host}${isPlain ? path : `/${HIDDEN}`}`;
}

/**
 * Returns only the summary lines of what Bazel printed. The other lines repeat options, the environments of actions,
 * and anything that rules print.
 */
export function harmlessOutput(output: string): string {
  const lines = output.replaceAll(TERMINAL_CODES, '').split('\n');
  return lines.flatMap((line) => (matches(line, SUMMARY_LINE) ? `${line}\n` : [])).join('');
}

function matches(text: string, ...forms: readonly RegExp[]): boolean {
  return text.length <= TEXT_LENGTH_MAX && forms.some((form) => form.test(text));
}
