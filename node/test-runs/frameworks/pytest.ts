import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { quote } from '../../../src/base/quote.ts';
import type { Test } from '../../../src/testing/test.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { Framework, FrameworkRequest, Step } from './common/framework.ts';
import { findProgram } from './common/invocation.ts';
import { readList, readResults, requestFile } from './common/plugin-events.ts';

const PYTEST_PLUGIN = readFileSync(new URL('./plugins/quorate_plugin.py', import.meta.url), 'utf8');

const HASH_SEEDS = 2 ** 32;
/** Rewriting the assertions would take two thirds of the time of a listing, during which all other workers wait. */
const PLAIN_ASSERTS = 'export PYTEST_ADDOPTS="$PYTEST_ADDOPTS --assert=plain"';

/** The plugin is loaded through the environment, which also reaches a pytest that `make` or a script starts. */
const LOAD_PLUGIN = [
  'export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$QUORATE_TEST_IN"',
  'export PYTEST_PLUGINS="${PYTEST_PLUGINS:+$PYTEST_PLUGINS,}quorate_plugin"',
].join('\n');

/**
 * The first lines of a step that runs a command whole, and its files. Any number of pytest runs in the command behave
 * as usual, and append each of their cases to `events.jsonl` as an `end` event of this test. `readResults` of
 * plugin-events.ts joins them; whether the command has reached its end shows only in its exit code.
 *
 * A wrapper that filters the environment must pass on PYTHONPATH, PYTEST_PLUGINS and `QUORATE_TEST_*`.
 */
export function observePytest(test: string): Required<Step> {
  const request = JSON.stringify({ split: null, tests: [], observed: test });
  return { script: LOAD_PLUGIN, files: { 'quorate_plugin.py': PYTEST_PLUGIN, 'request.json': request } };
}

export async function detectPytest({ command, name, split }: FrameworkRequest): Promise<Framework | null> {
  const found = findProgram(command, /^(-m)?py\.?test(-3)?$/);
  if (found === null && name !== 'pytest') return null;
  if (found !== null && findProgram(found.program, /^coverage$/) !== null)
    throw new UsageError('the results of `coverage run` cannot be merged', 'use `pytest --cov` of pytest-cov');
  const script = [
    LOAD_PLUGIN,
    // Parameters that come from a set must have the same order in all batches.
    `export PYTHONHASHSEED="\${PYTHONHASHSEED:-${randomInt(HASH_SEEDS)}}"`,
    command.map((word) => quote(word) + (word.startsWith('PYTHONPATH=') ? ':"$QUORATE_TEST_IN"' : '')).join(' '),
  ].join('\n');
  const step = (tests: readonly Test[] | null): Step => ({
    script: tests === null ? `${PLAIN_ASSERTS}\n${script}` : script,
    files: { 'quorate_plugin.py': PYTEST_PLUGIN, ...requestFile(tests, split) },
  });
  const installed = (found?.program ?? []).flatMap((word) => /^(?:\.\/)?(\.?\w[\w.-]*)\/bin\//.exec(word)?.[1] ?? []);
  return {
    name: 'pytest',
    startupMs: 500,
    sharesProcess: true,
    installed,
    list: step(null),
    readList,
    run: step,
    readResults,
  };
}
