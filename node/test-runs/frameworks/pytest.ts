import { readFileSync } from 'node:fs';
import { UsageError } from '../../client/usage-error.ts';
import type { Framework, FrameworkRequest, Step } from './common/framework.ts';
import { findProgram } from './common/invocation.ts';
import { FIND_MODULES, pythonFramework, STEP_MODULE } from './common/python-plugin.ts';

const MODULES = {
  'quorate_plugin.py': readFileSync(new URL('./plugins/python/quorate_plugin.py', import.meta.url), 'utf8'),
  'quorate_cases.py': readFileSync(new URL('./plugins/python/quorate_cases.py', import.meta.url), 'utf8'),
  'quorate_listing.py': readFileSync(new URL('./plugins/python/quorate_listing.py', import.meta.url), 'utf8'),
  'quorate_batch.py': readFileSync(new URL('./plugins/python/quorate_batch.py', import.meta.url), 'utf8'),
  'quorate_checks.py': readFileSync(new URL('./plugins/python/quorate_checks.py', import.meta.url), 'utf8'),
};

/** The plugin is loaded through the environment, which also reaches a pytest that `make` or a script starts. */
const LOAD_PLUGIN = 'export PYTEST_PLUGINS="${PYTEST_PLUGINS:+$PYTEST_PLUGINS,}quorate_plugin"';
/** Rewriting the assertions would take two thirds of the time of a listing, during which all other workers wait. */
const PLAIN_ASSERTS = 'export PYTEST_ADDOPTS="$PYTEST_ADDOPTS --assert=plain"';

/** The flags of syrupy, inline-snapshot, pytest-regressions, pytest-golden, pytest-regtest and similar plugins. */
const UPDATES =
  /^--([\w-]*(update|regen)[\w-]*$|regtest-reset$|inline-snapshot=.*(create|fix|update)|record-mode=(?!none))/;
const READS_CACHE = /^--(lf|last-failed|ff|failed-first|nf|new-first|randomly-seed=last)$/;
const NOTICES: readonly (readonly [RegExp, string])[] = [
  [/^(-[qvsl]*x[qvsl]*|--exitfirst|--maxfail(=.*)?|--sw|--stepwise)$/, 'all tests run, also after the first failure'],
  [/^--(lf|last-failed)$/, '--lf selects the failures of the last run of pytest alone; this run does not update them'],
  [/^--snapshot-update$/, 'snapshot files that no test uses any more are kept; pytest alone removes them'],
  [/^--cov-append$/, '--cov-append has no effect: the coverage is that of this run only'],
];

/**
 * The first lines of a step that runs a command whole, and its files. Any number of pytest runs in the command behave
 * as usual, and append each of their cases to `events.jsonl` as an `end` event of this test. `readResults` of
 * plugin-events.ts joins them; whether the command has reached its end shows only in its exit code.
 *
 * A wrapper that filters the environment must pass on PYTHONPATH, PYTEST_PLUGINS and `QUORATE_TEST_*`.
 */
export function observePytest(test: string): Required<Step> {
  const request = JSON.stringify({ step: 'observe', observed: test });
  return { script: `${FIND_MODULES}\n${LOAD_PLUGIN}`, files: { ...STEP_MODULE, ...MODULES, 'request.json': request } };
}

export async function detectPytest({ command, name, split, env }: FrameworkRequest): Promise<Framework | null> {
  const found = findProgram(command, /^(-m)?py\.?test(-3)?$/);
  if (found === null && name !== 'pytest') return null;
  const flags = flagsIn([...(found?.args ?? []), ...(env?.['PYTEST_ADDOPTS']?.split(/\s+/) ?? [])]);
  const has = (pattern: RegExp): boolean => flags.some((flag) => pattern.test(flag));
  if (has(/^--inline-snapshot=.*(trim|review)/))
    throw new UsageError('`trim` and `review` of inline-snapshot need all tests in one process', 'run pytest alone');
  const updates = has(UPDATES);
  const plugin = {
    program: found?.program ?? [],
    command,
    setup: [LOAD_PLUGIN],
    modules: MODULES,
    request: { updates },
  };
  const { concludeWith, list, installed, notices, ...python } = pythonFramework(plugin, split);
  return {
    ...python,
    name: 'pytest',
    startupMs: 500,
    ...(updates && { updatesFiles: true }),
    installed: has(READS_CACHE) ? [...installed, '.pytest_cache'] : installed,
    notices: [...notices, ...NOTICES.flatMap(([pattern, text]) => (has(pattern) ? text : []))],
    list: { ...list, script: `${PLAIN_ASSERTS}\n${list.script}` },
    conclude(parts) {
      const files = parts.flatMap((part, at) =>
        Object.entries(part).map(([file, text]) => [`${at}-${file}`, text] as const),
      );
      return files.every(([file]) => file.endsWith('-outcomes.json')) ? null : concludeWith(Object.fromEntries(files));
    },
  };
}

/** Each word, and each that may be a flag with the next one as its value. */
function flagsIn(words: readonly string[]): readonly string[] {
  return words.flatMap((word, at) => (/^--[^=]*$/.test(word) ? [word, `${word}=${words[at + 1]}`] : word));
}
